# SPDX-License-Identifier: Apache-2.0
"""The differences to the last release that the changelog announces. Any other difference is a fault."""
import collections
import json
import pathlib
import re

# A run of this build that is unlike one of the last release. `kind` is "exit code", "rows" or "topics". `text` has what
# differs, and the logs are those of both runs. `topology` is the job, if it is in JSON. `has_new_meanings` says that
# the file has run unedited, although its upgrade lists places that change their meaning.
Difference = collections.namedtuple("Difference", "kind text old_log new_log topology has_new_meanings", defaults=[False])
# `quote` is from the changelog's entry. `explains` says whether a Difference of this kind is what that entry announces.
Correction = collections.namedtuple("Correction", "quote kind explains")


def says(pattern):
    """This build has refused the job, or has stopped it, with such a message."""
    return lambda difference: re.search(pattern, difference.text)


def only_lines(pattern):
    """Each row or topic that differs has this pattern."""
    return lambda difference: all(re.search(pattern, line) for line in difference.text.splitlines())


def was_passed(difference):
    """The last release went on without the results of an idle partition, and said so. This build has no such trouble."""
    trouble = "late record|out of order|an earlier timestamp than|came too late for|had fired"
    return re.search(trouble, difference.old_log) and not re.search(trouble, difference.new_log)


def left_out(pattern):
    """Records have failed with such a message in this build only, and `on_error` has let the job go on."""
    return lambda difference: re.search(pattern, difference.new_log) and not re.search(pattern, difference.old_log)


def was_mismatch(difference):
    """A value does not fit, and the last release has warned of the same problem. A refusal needs no record that shows it."""
    problem = r"(?:is not a (?:whole )?number|is neither true nor false|is added to another text|the result does not fit 64 bits)"
    said = difference.text if difference.kind == "exit code" else difference.new_log
    return (any(re.search(rf"level=warn.* {found}", difference.old_log) for found in re.findall(problem, said))
            or re.search(rf"exit code 2, not 0\n.* {problem}, at line", difference.text))


def has_two_durations(difference):
    """A node with a duration in `order` lies downstream of another."""
    nodes = difference.topology["operators"] | difference.topology["repartitions"] if difference.topology else {}

    def durations(name):
        node = nodes.get(name, {})
        feeds = [other for other in nodes if re.search(rf'"{other}[".]', json.dumps(node.get("from")))]
        return node.get("order", "time")[0].isdigit() + max(map(durations, feeds), default=0)
    return any(durations(name) > 1 for name in nodes)


def has_two_spellings(difference):
    """The job groups by a list with a whole number that may end in .0, and the last release has shown such a key."""
    has_shown = "21 and 21.0 are two keys" in difference.old_log or ".0]" in difference.text
    return re.search(r'"by": \[[^]]* \* 1\.0\)"\]', json.dumps(difference.topology)) and has_shown


def expires_at_the_end(difference):
    """The table of a node with `ttl` and `order` only lacks rows."""
    nodes = difference.topology["operators"] if difference.topology else {}
    names = [name for name, node in nodes.items() if "ttl" in node["params"] and "order" in node]
    return names and only_lines(rf"^from_({'|'.join(names)}): \d+ missing: ")(difference)


def joins_in_second_of_deletion(difference):
    """Records at a whole second had missed the row of a change event, and now find it."""
    lines = r"(missing: .*right: None}|too many: .*right: {.*) at \d+000$"
    return '"unwrap": "debezium"' in json.dumps(difference.topology) and only_lines(lines)(difference)


def lacks_repeats(difference):
    """A job in SQL only lacks rows, and each of them is one that the last release has written more than once."""
    lines = difference.text.splitlines()
    return difference.topology is None and all(line.startswith("repeated less often: ") for line in lines)


CORRECTIONS = [
    Correction("a group gives no result if its row is what it was", "rows", lacks_repeats),
    Correction("A record fails if an item of `by` is NULL", "rows", left_out(r"by: .* is NULL")),
    Correction("Behind a duration in `order`, the next duration", "rows", has_two_durations),
    Correction("a row with `ttl` after a sorter expires", "rows", expires_at_the_end),
    Correction("A deletion of Debezium whose `source.ts_ms` is a whole second", "rows", joins_in_second_of_deletion),
    Correction("run it once with `--accept-loss`", "exit code", says(r"--accept-loss")),
    Correction("more than 15 minutes ahead of the clock", "exit code", says(r"ahead of the clock")),
    Correction("A node waits for the open windows of", "rows", was_passed),
    Correction("A record fails if an item of `by` is NULL", "exit code", says(r"by: .* is NULL")),
    Correction("fails unless its node states `grace`", "exit code", says("the record is late")),
    Correction("A record without a key fails in a join", "exit code", says("so the record can match nothing")),
    Correction("Update a test case that quotes it", "exit code", says(r"cases/bad\.jsonl")),
    Correction("says that this is not a number", "rows", only_lines(r"bad_payments.*sum needs a number")),
    Correction("`21` and `21.0` were two groups", "rows", has_two_spellings),
    Correction("is now written otherwise", "exit code", says(r"has stored the key")),
    Correction("A field without a function differs within its group", "exit code", says(r"differs within a group")),
    Correction("an operation of SQL fails its record", "exit code", was_mismatch),
    Correction("an operation of SQL fails its record", "rows", was_mismatch),
    Correction("There is one SQL", "rows", lambda difference: difference.has_new_meanings),
    Correction("must state `history`", "exit code", says(r'expected "history" in "params"')),
    Correction("must set `time_zone` before it uses a calendar", "exit code", says(r"but has no time_zone")),
    Correction("Windows that are aligned to UTC are refused", "exit code", says(r"are aligned to UTC|counts 24 hours")),
]


def check_quotes():
    """Each correction stands among the changes of the coming release that users are told to read."""
    changelog = (pathlib.Path(__file__).resolve().parents[2] / "CHANGELOG.md").read_text(encoding="utf-8")
    groups = re.findall(r"^### (?:Changes that can stop a run|Corrected results)\n(.*?)(?=^### )", changelog.split("\n## ")[1],
                        re.S | re.M)
    missing = [correction.quote for correction in CORRECTIONS if correction.quote not in "".join(groups)]
    assert not missing, f"the changelog lacks {missing}"


def explanation(difference):
    """The quote of the correction that explains the difference, or None."""
    return next((correction.quote for correction in CORRECTIONS
                 if correction.kind == difference.kind and correction.explains(difference)), None)


def report(counts, faults):
    """Prints the faults and the counts, and returns the exit code."""
    for fault in faults:
        print("FAILED", fault)
    for name, count in sorted(counts.items()):
        print(f"{count:6} {name}")
    print(f"{len(faults)} differences have no correction in the changelog")
    return 1 if faults else 0
