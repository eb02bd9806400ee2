# SPDX-License-Identifier: Apache-2.0
"""Draws typed expressions and aggregates. They are few, since tests/sql_functions/ compares the functions themselves."""
import re

from relations import BOOLEAN, DECIMAL, DOUBLE, FINE, INEXACT, INT, LONG, NUMBERS, SCALARS, TEXT, TIMESTAMP, Column, either

LITERALS = {INT: ("0", "1", "2", "7"), TEXT: ("''", "'7'", "'null'", "'ann'", "'it''s'"), DECIMAL: ("1.1", "2.50"),
            DOUBLE: ("2.5::DOUBLE", "1::DOUBLE"), BOOLEAN: ("true", "false"), TIMESTAMP: ("TIMESTAMP '2024-05-01 09:02:00'",)}
TYPES = {"int": INT, "text": TEXT, "decimal": DECIMAL, "double": DOUBLE, "bool": BOOLEAN, "time": TIMESTAMP}
# <type> stands for an operand of that type, and <any> for operands of one type.
FORMS = {
    INT: ("<int> + <int>", "<int> * 2", "<int> % 3", f"<int> {either('/', '//')} 2", "length(<text>)", "abs(<int>)",
          "EXTRACT(MINUTE FROM <time>)", "EXTRACT(SECOND FROM <time>)", "CAST(ARRAY[<int>, 5, <int>][3] AS INT)"),
    TEXT: ("<text> || <text>", "lower(<text>)", "CAST(<int> AS TEXT)", "substr(<text>, 1, 1)",
           "upper(<text> || 'ö')", "substring(<text> || 'end' FROM -2)", "split(<text>, 'n')[2]", "hex(abs(<int>) + 9)",
           "'is ' || <bool>", "'n' || <int> + 1", "left(CAST(<time> AS TEXT), 19)"),
    DECIMAL: ("<decimal> + <int>", "<decimal> * <int>", "<decimal> - <decimal>", "<decimal> % 2"),
    DOUBLE: ("<double> + <int>", "<double> * 2", "<double> / 2", "CAST(<int> AS DOUBLE)"),
    INEXACT: ("<double> / 3", "<decimal> / 3", "<int> / 3.0", "100.0 * <int> / nullif(<int>, 0)"),
    TIMESTAMP: ("<time> + INTERVAL '1' MINUTE", "date_trunc('minute', <time>)"),
    BOOLEAN: ("<any> <> <any>", "<any> <= <any>", "<any> > <any>", "<any> IS NOT NULL", "<any> IS DISTINCT FROM <any>",
              "<any> = <any>", "<int> BETWEEN 0 AND 7", "<text> NOT IN ('7', '')", "<text> LIKE '%n%'", "<int> < <decimal>",
              "<bool> OR <bool>", "<bool> AND <bool>", "NOT <bool>", "<any> IS NULL", "<text> NOT LIKE 'A%'"),
}
# {0} and {1} stand for columns of a type of fine.py. Each form has the type of its result.
FINE_FORMS = {
    LONG: {"{0} + {1}": LONG, "{0} * 3": LONG, "1.5 - {0}": LONG, "abs({0})": LONG, "round({0}, 11)": LONG,
           "coalesce({0}, 0)": LONG, "greatest({0}, {1})": LONG, "{0} > 12345678901.000000000001": BOOLEAN, "{0} = {1}": BOOLEAN},
    FINE: {"abs({0})": FINE, "{0} <= {1}": BOOLEAN, "{0} > 0.3": BOOLEAN},
}
FOR_ALL_TYPES = ("coalesce(<same>, <same>)", "CASE WHEN <bool> THEN <same> ELSE <same> END", "nullif(<same>, <same>)")


def of_types(columns, *types):
    return [column for column in columns if column.type in types]


def operand(chance, columns, type_, depth):
    if depth > 0 and chance.random() < 0.3:
        return f"({expression(chance, columns, type_, depth - 1)})"
    fitting = of_types(columns, type_)
    return chance.choice(fitting).sql if fitting and chance.random() < 0.8 else chance.choice(LITERALS[type_])


def expression(chance, columns, type_, depth=1):
    """An expression that reads a column, if the tries find one."""
    for _ in range(10):
        form = chance.choice(FORMS[type_] if type_ == INEXACT or chance.random() < 0.8 else FOR_ALL_TYPES)
        types = TYPES | {"same": type_, "any": chance.choice([column.type for column in of_types(columns, *SCALARS)] or [INT])}
        sql = re.sub(r"<([a-z]+)>", lambda found, types=types: operand(chance, columns, types[found[1]], depth), form)
        if any(column.sql in sql for column in columns):
            break
    return sql


def computed(chance, columns, types=(*SCALARS, INEXACT)):
    present = [column.type for column in of_types(columns, *types)]
    type_ = chance.choice(present if present and chance.random() < 0.6 else types)
    return Column(None, type_, expression(chance, columns, type_))


def fine_value(chance, columns):
    """An expression over long decimals or doubles, of which there is a column."""
    one = chance.choice(of_types(columns, LONG, FINE))
    form, type_ = chance.choice(list(FINE_FORMS[one.type].items()))
    return Column(None, type_, form.format(one.sql, chance.choice(of_types(columns, one.type)).sql))


def condition(chance, columns):
    return expression(chance, columns, BOOLEAN)


def value(chance, columns, types):
    """A column of one of these types, or sometimes an expression."""
    fitting = of_types(columns, *types)
    return chance.choice(fitting) if fitting and chance.random() < 0.8 else computed(chance, columns, types)


def call(chance, columns, function):
    """A call of count, sum, avg, min or max."""
    if function == "count":
        return Column(None, INT, "count(*)" if chance.random() < 0.5 else f"count({value(chance, columns, SCALARS).sql})")
    if (fine := of_types(columns, LONG, *[FINE] * (function in ("min", "max")))) and chance.random() < 0.6:
        argument = chance.choice(fine)
    else:
        argument = value(chance, columns, (*NUMBERS, INEXACT) + (TEXT, TIMESTAMP) * (function in ("min", "max")))
    return Column(None, INEXACT if function == "avg" else argument.type, f"{function}({argument.sql})")


def aggregate(chance, columns, more):
    """`more` lists further functions that the input allows. earliest and latest need a time column without ties."""
    function = chance.choice(("count", "count", "sum", "sum", "avg", "min", "max", "distinct", "stddev", *more))
    if function == "distinct":
        result = Column(None, INT, f"count(DISTINCT {value(chance, columns, SCALARS).sql})")
    elif function in ("stddev", "median"):
        result = Column(None, INEXACT, f"{function}(({value(chance, columns, NUMBERS).sql}){either('', '::DOUBLE')})")
    elif function in ("earliest", "latest"):
        argument, time = value(chance, columns, SCALARS), next(column for column in columns if column.role == "time")
        name = either(function, "arg_min" if function == "earliest" else "arg_max")
        result = Column(None, argument.type, f"{name}({argument.sql}{either('', ', ' + time.sql)})")
    else:
        result = call(chance, columns, function)
    return result._replace(sql=result.sql + f" FILTER (WHERE {condition(chance, columns)})") if chance.random() < 0.15 else result
