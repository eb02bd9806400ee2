# SPDX-License-Identifier: Apache-2.0
"""Runs a job with SET emit = 'commit' in one of the other ways. A quarter of its runs switches back to 'update'."""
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
            self.program.environment["EMIT"] = "update" if self.chance.random() < 0.25 else "commit"
        return getattr(self.program, name)


def with_emit(job, program, chance):
    way = chance.choice([*ways.WAYS.values(), ways.WAYS["kills"], splits.with_split])
    return way(job, Switching(program, chance), chance)
