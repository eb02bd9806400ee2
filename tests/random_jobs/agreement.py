# SPDX-License-Identifier: Apache-2.0
"""Checks the promise of repeatable results without an oracle: every way of running a job must agree with one backlog."""
import ways
from draw import prune
from results import Table
from running import Trial
from verdict import Judge


class Agreement(Judge):
    def __init__(self, kafka=None):
        super().__init__(kafka)
        self.reference = None, None  # the last job, and its results

    def expected(self, job):
        if self.reference[0] is not job:
            with Trial(job, self.kafka) as trial:
                written = trial.run(ways.backlog(1))
            for topic in written.keys() & {f"from_{name}" for name in job["tables"]}:
                rows = {record.key: record for record in written[topic]}
                written[topic] = Table(row for row in rows.values() if row.value is not None)
            self.events["results"] += sum(map(len, written.values()))
            self.reference = job, written
        return self.reference[1]

    def unfinished_plugins(self, _):
        return set()

    def try_job(self, job, seed):
        self.events["jobs"] += 1
        one, other = (1, 4) if seed % 2 else (4, 1)
        chosen = [ways.TRY, ways.backlog(4), ways.several_runs(job, one, seed), ways.live(other, seed)]
        times = [record["timestamp_ms"] for records in job["records"].values() for record in records]
        if len(set(times)) == len(times):  # A test case breaks ties between sources by the order of its lines.
            chosen.insert(0, ways.TEST)
        return next(filter(None, (self.try_way(job, way) for way in chosen)), None)

    def shrink(self, failure):
        """Finds the first node whose results differ."""
        jobs = (failure.job | prune(failure.job, [name]) for name in failure.job["topology"]["operators"])
        return next(filter(None, (self.try_way(job, failure.way) for job in jobs)), failure)
