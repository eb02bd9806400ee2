# SPDX-License-Identifier: Apache-2.0
"""A job with the one topic `in`, which the tests of files write and read as bytes."""
import harness


class Broker(harness.Job):
    def __init__(self, *options, partitions=1):
        super().__init__({"application": "files", "broker": {"directory": "log"},
                          "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.create_topics("in", *options, partitions=partitions)
        self.seen = 0

    def load(self, *words, stdin=b""):
        return self.call("produce", "in", *words, given=stdin, code=None)

    def dump(self, *words):
        return self.call("consume", "in", "--until-end", *words, given=b"")

    def records(self):
        """The records that are new since the last call, if the topic has one partition."""
        records = self.consume("in", "--from", self.seen)
        self.seen = records[-1]["offset"] + 1 if records else self.seen
        return records

    def values(self):
        return [record["value"] for record in self.records()]
