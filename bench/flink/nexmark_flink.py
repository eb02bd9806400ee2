# SPDX-License-Identifier: Apache-2.0
"""Runs the Nexmark queries in Flink SQL, and measures them."""

import json
import select
import string
import subprocess
from collections.abc import Mapping
from pathlib import Path

import nexmark
from comparison import Figures
from measure import ROOT, Failure, memory_mib

SCRIPTS = ROOT / "bench/flink/queries"
STEADY_FROM = 0.3  # of the input
OPENED = ("lang", "net", "nio", "time", "util", "util.concurrent", "util.concurrent.atomic")
# These are the values of Nexmark's own configuration. A checkpoint also ends a mini-batch.
MINI_BATCHES = {"table.exec.mini-batch.enabled": "true", "table.exec.mini-batch.allow-latency": "2s",
                "table.exec.mini-batch.size": "50000", "table.optimizer.distinct-agg.split.enabled": "true"}


def with_options(options: Mapping[str, object]) -> str:
    return ", ".join(f"'{name}' = '{value}'" for name, value in options.items())


class Flink:
    """One JVM for all jobs."""

    def __init__(self, work: Path, address: str, events: int) -> None:
        self.work, self.address, self.events, self.log = work, address, events, work / "flink.log"
        jars = ROOT / "build/flink"
        with open(self.log, "w") as log:
            self.jvm = subprocess.Popen(
                ["java", "-Xmx2g", *(f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in OPENED),
                 "-XX:-UseDynamicNumberOfCompilerThreads",  # The CPU time of a thread that has ended cannot be read.
                 "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", f"-Djava.io.tmpdir={work}",
                 "-cp", f"{jars}/classes:{jars}/dependency/*", "Jobs", str(work / "checkpoints"), str(events)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def close(self) -> None:
        self.jvm.kill()
        self.jvm.wait()

    def script(self, query: str, name: str) -> str:
        kafka = {"properties.bootstrap.servers": self.address}
        source = {**kafka, "connector": "kafka", "topic": "events", "format": "json",
                  "scan.startup.mode": "earliest-offset", "properties.group.id": name,
                  "properties.isolation.level": "read_committed", "properties.max.poll.records": 5000}
        sink = {**kafka, "topic": name, "sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": name,
                "properties.transaction.timeout.ms": 600000, "properties.linger.ms": 20, "properties.batch.size": 131072}
        side_input = {**kafka, "connector": "upsert-kafka", "topic": "side_input", "key.format": "raw", "value.format": "raw",
                      "value.fields-include": "EXCEPT_KEY", "scan.bounded.mode": "latest-offset"}
        return string.Template((SCRIPTS / f"{query}.sql").read_text()).substitute(
            time="ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' VIRTUAL, WATERMARK FOR ts AS ts - INTERVAL '0.001' SECOND",
            source=with_options(source), side_input=with_options(side_input),
            sink=with_options({**sink, "connector": "kafka", "format": "json", "json.encode.decimal-as-plain-number": "true"}),
            table_sink=with_options({**sink, "connector": "upsert-kafka", "key.format": "json", "value.format": "json"}))

    def run(self, query: str, name: str, merged: bool) -> Figures:
        """Returns the figures of the steady part. Its CPU time leaves out that of the JIT compilers."""
        assert self.jvm.stdin is not None and self.jvm.stdout is not None
        file = self.work / f"{name}.sql"
        file.write_text(self.script(query, name))
        Path(f"/proc/{self.jvm.pid}/clear_refs").write_text("5")  # This resets the peak.
        settings = [f"{key}={value}" for key, value in MINI_BATCHES.items() if merged]
        print(file, *settings, sep="\t", file=self.jvm.stdin, flush=True)
        answered = select.select([self.jvm.stdout], [], [], nexmark.RUN_LIMIT_S)[0]
        line = self.jvm.stdout.readline() if answered else ""
        if not line.startswith("[["):
            causes = [line[:400] for line in self.log.read_text().splitlines() if not line.startswith("\t")]
            raise Failure("\n".join([f"Flink did not finish {query}:", *causes[-10:]]))
        samples = json.loads(line)
        steady = [sample for sample in samples if STEADY_FROM * self.events <= sample[2] < self.events]
        if len(steady) < 3 or steady[0][2] == steady[-1][2]:
            print(f"# {query} is too short for a steady part in Flink; its whole run counts", flush=True)
            steady = samples
        seconds, cpu, records, compilers, _ = (last - first for first, last in zip(steady[0], steady[-1], strict=True))
        return {"rate": records / seconds, "cpu": (cpu - compilers) / records * 1e6, "jit_percent": 100 * compilers / cpu,
                "interval": (samples[-1][0] - samples[0][0]) / max(1, samples[-1][4]),
                "peak_mib": memory_mib(self.jvm.pid, "VmHWM")}
