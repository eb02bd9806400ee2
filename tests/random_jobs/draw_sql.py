# SPDX-License-Identifier: Apache-2.0
"""Draws SQL over the fields of a flow. It keeps to what expressions.py reads: keywords in upper case, names in lower case."""

LITERALS = ("0", "1", "2", "5", "-1", "2.5", "'7'", "'oak'", "''", "NULL", "9223372036854775807", "1e3")
# Most have no brackets, so that precedence counts. Leat evaluates some by itself, and leaves the others to SQLite.
FORMS = ("{} + {}", "{} - {}", "{} * {}", "{} % {}", "{} = {}", "{} <> {}", "{} < {}", "{} >= {}", "{} AND {}", "{} OR {}",
         "{} IS {}", "{} IS NOT NULL", "(NOT {})", "({})", "{} IN (1, 2, 'oak')", "{} NOT IN ()", "({} BETWEEN 0 AND {})",
         "coalesce({}, {})", "CASE WHEN {} THEN {} ELSE 1 END", "{} /* AND 0 */", "{} LIKE 'A%'")


def field(drawing, flow, *kinds):
    """None: the flow has no field of these kinds."""
    names = [name for name, kind in flow.fields.items() if kind in kinds]
    return drawing.random.choice(names) if names else None


def anything(drawing, flow, depth):
    """Its value may have any type."""
    if depth == 0:
        return (drawing.chance(0.7) and field(drawing, flow, "integer", "number", "text")) or drawing.random.choice(LITERALS)
    form = drawing.random.choice(FORMS)
    return form.format(*(anything(drawing, flow, drawing.random.randrange(depth)) for _ in range(form.count("{}"))))


def condition(drawing, flow):
    if drawing.chance(0.4):
        return f"{anything(drawing, flow, 3)} OR {anything(drawing, flow, 2)}"
    number, text = field(drawing, flow, "integer") or "1", field(drawing, flow, "text", "group") or "key"
    return drawing.random.choice((f"{number} % 4 <> 1", f"{number} > 1", f"{text} IS NOT NULL", f"{text} < 'p'"))


def integer(drawing, flow):
    one, other = field(drawing, flow, "integer") or "1", field(drawing, flow, "integer") or "2"
    return drawing.random.choice((one, one, f"{one} % 7 + {other} % 5", f"coalesce({one}, 0) % 100 * 3"))


def grouping(drawing, flow):
    """A `by` that gives few keys."""
    group, number = field(drawing, flow, "group") or "key", f"{field(drawing, flow, 'integer') or 1} % 3"
    return drawing.random.choice((group, group, group, "key", number, [group, number], "'all'"))
