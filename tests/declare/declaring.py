# SPDX-License-Identifier: Apache-2.0
"""Reads what `topology declare` prints, and runs SELECT * with it."""
import decimal
import json
import re


def columns_of(statement):
    """Maps the name of each column to its type on one line, and to its comments."""
    types, comments, name = {}, {}, None
    for line in statement.split("\n"):
        if match := re.fullmatch(r'  ("(?:[^"]|"")*"|\w+) (?!KEY )(.*)', line):
            name, line = match[1].removeprefix('"').removesuffix('"').replace('""', '"'), match[2]
            types[name], comments[name] = "", ""
        elif not re.match(r"    |  >", line):
            continue
        code, _, comment = line.partition(" -- ")
        types[name] += code.strip() if types[name].endswith("<") or code.strip().startswith(">") else " " + code.strip()
        comments[name] += comment
    return {name: text.strip().removesuffix(",") for name, text in types.items()}, comments


def select_all(job, statement, *words, settings=""):
    """Returns the rows, whose fractions are exact, and the log."""
    name = re.search(r"(?m)^CREATE SOURCE (\S+)", statement)[1]
    done = job.execute("try", job.write_file("selected.sql", f"{settings}{statement}SELECT * FROM {name};"), *words)
    return [json.loads(line, parse_float=decimal.Decimal)["value"] for line in done.stdout.split("\n") if line], done.stderr
