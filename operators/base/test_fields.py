#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_fields.py PROBE: seeded paths and numbers against Python's json and decimal."""
import decimal
import json
import random
import subprocess
import sys
from decimal import Decimal

decimal.setcontext(decimal.Context(prec=2000))
rng = random.Random(1)
NAMES = ["a", "b", "a.b", "a[0]", "unit price", "km/h", "größe", "😀", 'x"y', "$", "", "0", "\\"]


def ask(questions):
    text = "".join("\t".join(map(str, question)) + "\n" for question in questions)
    done = subprocess.run([sys.argv[1]], input=text, capture_output=True, encoding="utf-8", check=True)
    return zip(questions, done.stdout.splitlines(), strict=True)


def digits():
    alphabet = rng.choice(["0123456789", "05", "09", "9", "0"])
    return "".join(rng.choices(alphabet, k=rng.choice([1, 1, 2, 3, 6, 10, 19, 29, 40])))


def number():
    exponent = rng.choice("eE") + rng.choice(["", "+", "-", "-0"]) + str(rng.randrange(rng.choice([4, 45, 400])))
    return rng.choice(["", "-"]) + str(int(digits())) + rng.choice(["", "." + digits()]) + rng.choice(["", exponent])


def check_scaling():
    for (_, text, places), answer in ask([("scale", number(), rng.randrange(19)) for _ in range(5000)]):
        result, rounded, fits, integer = answer.split()
        exact = Decimal(text).scaleb(places)
        near = exact.to_integral_value(decimal.ROUND_HALF_EVEN)
        floor = exact.to_integral_value(decimal.ROUND_FLOOR)
        kind = 3 if abs(near) >= 10**38 else (near != exact) + (abs(near - exact) * 10**6 > abs(exact))
        assert int(result) == kind, (text, places, answer)
        assert kind == 3 or Decimal(rounded) == near.scaleb(-places), (text, places, answer)
        assert int(fits) == (-2**63 <= floor < 2**63), (text, places, answer)
        assert fits == "0" or int(integer) == floor, (text, places, answer)


def check_order():
    pairs = [(number(), number()) for _ in range(2000)]
    pairs += [(a, format(Decimal(a), rng.choice("ef"))) for a, _ in pairs]
    for (_, a, b), answer in ask([("compare", a, b) for a, b in pairs]):
        assert int(answer) == Decimal(a).compare(Decimal(b)), (a, b, answer)
    huge = 10**30  # Python's decimal takes no such exponent.
    beyond = [("compare", f"10e{huge - 1}", f"1e{huge + step}") for step in (-1, 0, 1)]
    assert [answer for _, answer in ask(beyond)] == ["1", "0", "-1"]


def value(depth):
    kind = rng.randrange(4) if depth > 0 else 0
    if kind == 0:
        return rng.choice([None, True, rng.randrange(10**6), rng.choice(NAMES)])
    if kind == 1:
        return [value(depth - 1) for _ in range(rng.randrange(3))]
    return {name: value(depth - 1) for name in rng.sample(NAMES, 6)}


def follow(at, steps):
    """The value in a list, or an empty list."""
    for step in steps:
        if isinstance(step, int) and not (isinstance(at, list) and step < len(at)):
            return []
        if isinstance(step, str) and not (isinstance(at, dict) and step in at):
            return []
        at = at[step]
    return [at]


def spell(step):
    if isinstance(step, int):
        return f"[{step}]"
    bare = step not in ("", "$") and not set(step) & set('.["') and rng.random() < 0.7
    return "." + (step if bare else json.dumps(step, ensure_ascii=rng.random() < 0.5))


def check_paths():
    questions, wanted = [], []
    for _ in range(2000):
        record = {name: value(2) for name in rng.sample(NAMES, 9)}
        steps = [rng.choice(NAMES), *rng.choices([*NAMES, 0, 0, 0, 1], k=rng.randrange(3))]
        name = rng.choice(["", "$."]) + "".join(map(spell, steps))[1:]
        if rng.random() < 0.2:
            record[name] = "member"
        member, path = follow(record, [name]), follow(record, steps)
        text = json.dumps(record, ensure_ascii=rng.random() < 0.5)
        questions.append(("member", name, text))
        wanted.append(member or path)
        if not set(name) & set('["$'):  # With these, what the releases read comes first.
            questions.append(("path", name, text))
            wanted.append(path or member)
    assert sum(map(len, wanted)) > len(wanted) / 4
    for (question, answer), right in zip(ask(questions), wanted, strict=True):
        assert ([] if answer == "none" else [json.loads(answer)]) == right, (question, answer)


check_scaling()
check_order()
check_paths()
