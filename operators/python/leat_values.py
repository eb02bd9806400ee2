# SPDX-License-Identifier: Apache-2.0
"""What value_write.c does with the types of the standard library that JSON lacks."""
import sys
from typing import Any

# Beyond this exponent a Decimal is not written out.
MOST_ZEROS = 100


def is_a(value: object, module: str, name: str) -> bool:
    """No value has a type of a module that was never imported."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def to_plain(value: Any) -> object:
    """Returns what stands for the value, bytes for the text of a number, or NotImplemented."""
    if is_a(value, "decimal", "Decimal"):
        if not value.is_finite():
            raise ValueError(f"JSON cannot hold {value}; give None in its place")
        return (format(value, "f") if abs(value.adjusted()) <= MOST_ZEROS else str(value)).encode()
    if is_a(value, "datetime", "date") or is_a(value, "datetime", "time"):
        if (text := value.isoformat()) == "NaT":
            raise ValueError("JSON cannot hold NaT; give None in its place")
        return text
    if is_a(value, "uuid", "UUID"):
        return str(value)
    if is_a(value, "enum", "Enum") and not isinstance(value.value, bytes):
        return value.value
    if hasattr(type(value), "__dataclass_fields__"):
        return {field.name: getattr(value, field.name) for field in sys.modules["dataclasses"].fields(value)}
    return NotImplemented


def has_labels(value: Any) -> bool:
    """Whether it is a Series of pandas whose index says more than the position."""
    index = getattr(value, "index", None)
    return hasattr(index, "tolist") and type(index).__name__ != "RangeIndex"
