#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows the examples of the last release on its build, on this one, and with an upgrade before their windows close.

Their plugins are built with that release. Arguments choose examples by name.
"""
import collections
import concurrent.futures
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import corrections
import harness
from corrections import Difference
from upgrade_case import OLD_BUILD

PREFIX = OLD_BUILD / "prefix"
# The first block with one of these ends an example. It races with a kill, or needs a server or a download.
UNREPEATABLE = r"kill|KILL|restart\.py|PGPASSWORD|psql|curl|venv"
# This takes the place of `topology`. $FIRST runs the commands up to the first run, which it leaves open, and $SECOND the rest.
WRAPPER = r"""#!/usr/bin/env bash
program=$FIRST
if [ "$1" = run ] && [ ! -e "$KEPT/ran" ]; then
    touch "$KEPT/ran"
    "$FIRST" run "$2" --until-end 2>> "$KEPT/log"
fi
[ ! -e "$KEPT/ran" ] || program=$SECOND
# Of the expressions that change their meaning, only LIKE needs an edit in an example.
if [ "$1" = run ] && [ "$FIRST" != "$SECOND" ] && "$program" check "$2" --online 2>&1 | grep -q -e --keep-state; then
    sed -i 's/ LIKE / ILIKE /g' "$2"
    set -- "$@" --keep-state
fi
"$program" "$@" > "$KEPT/out" 2> "$KEPT/err"
code=$?
cat "$KEPT/err" >> "$KEPT/log"
[ $code -eq 0 ] || { echo "topology $*: exit code $code"; cat "$KEPT/out" "$KEPT/err"; } >> "$KEPT/failures"
# Which of these updates comes first depends on timing, so only the last of each key counts.
[ "$1 ${3:-}" != 'consume balances' ] || { tac "$KEPT/out" | sort -su -k 1,1 > "$KEPT/last"; mv "$KEPT/last" "$KEPT/out"; }
case $1 in consume | try | state) sort "$KEPT/out" | sed "s|^|$1 ${3:-}: |" >> "$KEPT/rows" ;; esac
[ "$1" != run ] || "$program" topics "$2" list | cut -d ' ' -f 1 >> "$KEPT/topics"
cat "$KEPT/out"
"""
Outcome = collections.namedtuple("Outcome", "failures rows topics log")


def commands_of(example):
    blocks = re.findall(r"^```sh\n(.*?)^```", (example / "README.md").read_text(encoding="utf-8"), re.S | re.M)
    count = next((index for index, block in enumerate(blocks) if re.search(UNREPEATABLE, block)), len(blocks))
    return "".join(blocks[:count])


def follow(example, first, second):
    with tempfile.TemporaryDirectory(prefix="leat-test.") as name:
        kept = pathlib.Path(name)
        shutil.copytree(example, kept / "example")
        for file in Outcome._fields:
            (kept / file).touch()
        (kept / "topology").write_text(WRAPPER, encoding="utf-8")
        (kept / "topology").chmod(0o755)
        environment = os.environ | {"PATH": f"{kept}:{os.environ['PATH']}", "KEPT": name, "CMAKE_PREFIX_PATH": str(PREFIX),
                                    "PKG_CONFIG_PATH": str(next(PREFIX.rglob("leat.pc")).parent),
                                    "FIRST": str(first / "topology"), "SECOND": str(second / "topology")}
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", commands_of(example)], cwd=kept / "example", env=environment,
                              capture_output=True, text=True, timeout=4 * harness.HANG_SECONDS, check=False)
        outcome = Outcome(*((kept / file).read_text(encoding="utf-8") for file in Outcome._fields))
    if done.returncode != 0 and not outcome.failures:
        return outcome._replace(failures=done.stdout[-2000:] + done.stderr[-2000:])
    return outcome


def differences(old, new):
    """After a run has stopped, rows and topics are missing for that reason alone."""
    found = functools.partial(Difference, old_log=old.log, new_log=new.log, topology=None)
    failures = re.split(r"^(?=topology .*: exit code \d+$)", new.failures, flags=re.M)
    yield from (found("exit code", failure) for failure in failures if failure)
    if not re.search(r"^topology (run|topics|try) .*: exit code", new.failures, re.M):
        for kind in ("rows", "topics"):
            before, after = (collections.Counter(getattr(outcome, kind).splitlines()) for outcome in (old, new))
            lines = [f"{'repeated less often' if after[line] else 'missing'}: {line}" for line in before - after]
            lines += [f"new: {line}" for line in after - before]
            if lines:
                yield found(kind, "\n".join(lines))


def compare(example):
    """Returns the counts and the faults of one example."""
    old = follow(example, OLD_BUILD, OLD_BUILD)
    assert not old.failures, f"{example.name} fails with its own release:\n{old.failures}"
    counts, faults = collections.Counter(examples=1, rows=old.rows.count("\n")), []
    for name, first in (("this build", harness.BUILD), ("an upgrade", OLD_BUILD))[:2 if old.topics else 1]:
        for difference in differences(old, follow(example, first, harness.BUILD)):
            if quote := corrections.explanation(difference):
                counts[f"differences in {difference.kind}, in {example.name}: {quote}"] += 1
            else:
                faults.append(f"{example.name}, with {name}: other {difference.kind}\n{difference.text[:3000]}")
    return counts, faults


def main():
    corrections.check_quotes()
    examples = [file.parent for file in sorted((OLD_BUILD / "source" / "examples").glob("*/README.md"))
                if "topology " in commands_of(file.parent) and file.parent.name in (sys.argv[1:] or [file.parent.name])]
    counts, faults = collections.Counter(), []
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for more, found in pool.map(compare, examples):
            counts += more
            faults += found
    assert counts["rows"] > 0, "no example has given a row"
    return corrections.report(counts, faults)


if __name__ == "__main__":
    sys.exit(main())
