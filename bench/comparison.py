# SPDX-License-Identifier: Apache-2.0
"""What the benchmarks share in which several systems take turns on the same jobs: comparing their rows and their figures."""

import collections
import json
import statistics
from typing import Any

from measure import command

Figures = dict[str, float]
Runs = dict[str, list[Figures]]  # The figures of each run, by system.
Rows = collections.Counter[str]

TITLES = {"total_cpu": "CPU with the broker's", "cpu": "CPU an event", "broker_cpu": "CPU of the broker", "rate": "events/s",
          "peak_mib": "peak memory"}


def median(runs: list[Figures], name: str) -> float:
    return statistics.median(run[name] for run in runs)


def in_turn(systems: list[str], repetition: int) -> list[str]:
    """Reverses the order in every second repetition, so that no system always follows the clean-up of the same other one."""
    return systems[::-1] if repetition % 2 else systems


def print_ratio(results: dict[str, Runs], system: str, other: str, name: str) -> None:
    """Prints the ratio of one figure for each job that both systems ran, and the geometric mean of these ratios."""
    ratios = {job: median(runs[system], name) / median(runs[other], name)
              for job, runs in results.items() if system in runs and other in runs and median(runs[other], name) > 0}
    if ratios and all(ratios.values()):
        print(f"{system} / {other}, {TITLES[name]}: geometric mean {statistics.geometric_mean(ratios.values()):.2f}; " +
              ", ".join(f"{job} {ratio:.2f}" for job, ratio in ratios.items()))


def same_rows(job: str, system: str, found: Rows, reference: str, expected: Rows) -> bool:
    """Prints how the rows differ, if they do. An empty result proves nothing, so it counts as a difference."""
    if found and found == expected:
        return True
    print(f"NOT EXACT: {job}: {system} wrote {found.total()} rows, {reference} {expected.total()}; "
          f"only {system}: {list(found - expected)[:2]}; only {reference}: {list(expected - found)[:2]}", flush=True)
    return False


def delete_topics(bench: Any, broker: Any, job_file: object, output: str, application: str) -> None:
    """Deletes the output and the internal topics of a run."""
    listed = command(bench.programs / "topology", "topics", job_file, "list", "--json", "--broker", broker.place)
    for line in listed.splitlines():
        topic = json.loads(line)["topic"]
        if topic == output or topic.startswith(f"{application}-"):
            broker.call("delete", topic)
