# SPDX-License-Identifier: Apache-2.0
"""Runs a job with SET emit = 'commit' in one of the other ways. Two runs in five switch to 'update' or 'change'."""
import splits
import ways


class Switching:
    """Stands for a harness.Job, and draws the setting before each run."""

    def __init__(self, program, chance):
        self.program, self.chance = program, chance
        program.write_file("job.sql", "SET emit = '${EMIT}';\n" + (program.folder / "job.sql").read_text())
        program.environment["EMIT"] = "commit"

    def __getattr__(self, name):
        if name in ("run", "start"):
            self.program.environment["EMIT"] = self.chance.choices(("commit", "update", "change"), (3, 1, 1))[0]
        return getattr(self.program, name)


def with_emit(job, program, chance):
    way = chance.choice([*ways.WAYS.values(), ways.WAYS["kills"], splits.with_split])
    return way(job, Switching(program, chance), chance)
