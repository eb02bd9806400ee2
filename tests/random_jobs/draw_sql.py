# SPDX-License-Identifier: Apache-2.0
"""Draws SQL over the fields of a flow. It keeps to what expressions.py reads: keywords in upper case, names in lower case."""
import re

LITERALS = {"number": ("0", "1", "2", "5", "-1", "2.5", "NULL", "1e3"), "text": ("'7'", "'oak'", "''", "NULL")}
# <kind> stands for an operand. Most forms have no brackets, so that precedence counts. A field may be a number in quotes.
FORMS = {
    "number": ("<number> + 1", "<number> - <number>", "<number> * 3", "(<number>) % 2.5", "(<number>) % 4", "<field> / 4",
               "(<number>)", "coalesce(<number>, <number>)", "CASE WHEN <truth> THEN <number> ELSE 1 END", "<number> /* + 1 */"),
    "text": ("<text> || <text>", "<text> || 2 * 3 + 1", "coalesce(<text>, <text>)"),
    "truth": ("<number> = <number>", "<number> <> '7'", "<number> < <number>", "<number> >= <number>", "<number> IS <number>",
              "<number> < 9223372036854775807", "<number> IS NOT NULL", "<number> IN (1, 2, 'oak')", "<number> NOT IN ()",
              "(<number> BETWEEN 0 AND <number>)", "<text> < <text>", "<text> LIKE 'A%'", "<text> LIKE 'a%'",
              "<truth> AND <truth>", "<truth> OR <truth>", "(NOT <truth>)"),
}


def field(drawing, flow, *kinds):
    """None: the flow has no field of these kinds."""
    names = [name for name, kind in flow.fields.items() if kind in kinds]
    return drawing.random.choice(names) if names else None


def expression(drawing, flow, kind, depth):
    """No value of the data is a mismatch in it."""
    if kind == "field":
        return field(drawing, flow, "integer", "number") or "2.5"
    if depth == 0 and kind != "truth":
        kinds = ("integer", "number") if kind == "number" else ("text",)
        return (drawing.chance(0.7) and field(drawing, flow, *kinds)) or drawing.random.choice(LITERALS[kind])
    return re.sub(r"<([a-z]+)>", lambda found: expression(drawing, flow, found[1], drawing.random.randrange(max(depth, 1))),
                  drawing.random.choice(FORMS[kind]))


def condition(drawing, flow):
    if drawing.chance(0.4):
        return f"{expression(drawing, flow, 'truth', 3)} OR {expression(drawing, flow, 'truth', 2)}"
    number, text = field(drawing, flow, "integer") or "1", field(drawing, flow, "text", "group") or "key"
    return drawing.random.choice((f"{number} % 4 <> 1", f"{number} > 1", f"{text} IS NOT NULL", f"{text} < 'p'"))


def integer(drawing, flow):
    one, other = field(drawing, flow, "integer") or "1", field(drawing, flow, "integer") or "2"
    return drawing.random.choice((one, one, f"{one} % 7 + {other} % 5", f"coalesce({one}, 0) % 100 * 3"))


def grouping(drawing, flow):
    """A `by` that gives few keys. In the list, a number has two spellings."""
    group, number = field(drawing, flow, "group") or "key", f"{field(drawing, flow, 'integer') or 1} % 3"
    spelled = f"iif(timestamp % 2 = 0, {number}, {number} * 1.0)"
    return drawing.random.choice((group, group, group, "key", number, [group, spelled], "'all'"))
