# SPDX-License-Identifier: Apache-2.0
"""Runs a job before and after an upgrade, and compares all that it has written with a recomputation."""
import collections

from harness import NO_BYPASS
from stored import as_record, canonical


def produce(job, topic, records):
    job.produce(topic, [{"key": key, "value": value, "timestamp_ms": time} for key, value, time in records])


def stop_at(job, node, clause, condition):
    """Runs until a record meets the condition in a clause of the node, and fails. All before it is committed."""
    brake = f"CAST(CASE WHEN {condition} THEN 'stop' ELSE '1' END AS INTEGER) > 0"
    log = job.run("--set", f"operators.{node}.{clause}={brake}", *NO_BYPASS, code=1)
    assert "stop" in log.splitlines()[-1], f"the run has another failure:\n{log}"


def finish(job, way, *words):
    warnings = [line for line in job.run(*words).splitlines() if " level=info " not in line]
    assert not warnings, f"{way}: the upgrade warns: {warnings}"


def read(job, topic):
    return [as_record(record)[:2] for record in job.consume(topic)]


def final_rows(results):
    return {key: row for key, row in {result[0]: result[1] for result in results}.items() if row is not None}


def compare(label, found, wanted):
    """The order of the results is open."""
    found, wanted = canonical(found), canonical(wanted)
    assert wanted and found == wanted, f"{label} lacks {list(wanted - found)}\nand has too many: {list(found - wanted)}"


def compare_by_key(label, found, wanted):
    """The results of each key must have the same order."""
    def numbered(results):
        counts = collections.Counter()
        for key, value in results:
            counts[key] += 1
            yield key, counts[key], value

    compare(label, numbered(found), numbered(wanted))
