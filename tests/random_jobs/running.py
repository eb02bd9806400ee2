# SPDX-License-Identifier: Apache-2.0
"""Runs a job with the program, in one of the ways of ways.py, and reads what it wrote."""
import collections
import json
import re
import shutil
import signal
import subprocess
import threading
import time
import uuid

import connector
import harness
import stated
import user_formats
import user_plugins
from data import START_MS
from draw_plugins import timers_give_results
from expressions import parse
from results import FAILED, Record

KILLED = -signal.SIGKILL


def slices(job, after, until):
    """The records of each source that arrive in this span. None leaves that end open."""
    return {name: [record for record in records if (after is None or record["arrival"] > after)
                   and (until is None or record["arrival"] <= until)] for name, records in job["records"].items()}


def from_the_future(record, ahead_ms):
    time_ms = int(time.time() * 1000) + ahead_ms
    return record | {"timestamp_ms": time_ms, "value": json.dumps({"t": time_ms})}


def stops_readers(name, topology):
    """Timers make a hold even if they give no results, unless their plugin declares that."""
    params = topology["operators"][name]["params"]
    feeds = json.dumps([node["from"] for kind in ("operators", "repartitions") for node in topology[kind].values()])
    return "timeout" in params and params.get("time") != "expires" and f'"{name}"' in feeds


def holds_results(topology):
    """Other jobs must give all their results with `--until-end` alone."""
    return any(node["params"].keys() & {"window", "until", "wait", "after"} or node.get("order", "time") != "time"
               or timers_give_results(node["params"]) or node["use"] in user_plugins.KEYED or "x-closes" in node
               or stops_readers(name, topology) for name, node in topology["operators"].items())


def needs_first_run(topology):
    """A node with "x-started" must not load its table to the end, as it does in a first run and in `topology try`."""
    return any("x-started" in node for node in topology["operators"].values())


class Trial:
    """One job in a folder of its own. A command with a wrong exit code, or one that hangs, raises AssertionError."""

    stop_codes = (0,)  # A run may end with these after SIGTERM.
    has_formats_in_c = True  # The last release has none.

    def __init__(self, job, kafka=None):
        self.job, self.kafka = job, kafka
        self.topology = job["topology"]
        self.prefix = f"random_{uuid.uuid4().hex[:12]}_" if kafka else ""
        self.events = collections.Counter()
        self.log = ""
        self.copies = []  # These are further results that must be right, as `run` returns them.
        self.last_run_begins = 0  # in the log
        self.outputs = [sink["topic"] for sink in self.topology["sinks"].values()]
        self.outputs += [self.topology["dead_letter"]] if "dead_letter" in self.topology else []
        self.program = self.create_program()

    def create_program(self):
        return harness.Job(self.file())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.program.close()

    def file(self):
        # A short session lets the group go on soon after a kill. A session that ends by mistake changes no result.
        broker = {"kind": "local", "directory": "data", "session_timeout": "300ms"}
        if self.kafka:
            broker = {"kind": "kafka", "session_timeout": "3s", "properties": {"bootstrap.servers": self.kafka}}
        topics = {section: {name: (user_formats.as_run(name, node, self.topology) if self.has_formats_in_c else node)
                            | {"topic": self.prefix + node["topic"]}
                            for name, node in self.topology[section].items()} for section in ("sources", "sinks")}
        if "dead_letter" in self.topology:
            topics["dead_letter"] = self.prefix + self.topology["dead_letter"]
        operators = {name: user_plugins.as_run(name, node, self.topology)
                     for name, node in stated.operators(self.topology).items()}
        return {"application": self.prefix + "job", "instance": "a", "broker": broker, "state": {"directory": "state"},
                **self.topology, **topics, "operators": operators, **user_plugins.functions_of(operators)}

    def check(self):
        """The report of `topology check`, also of a file that it refuses."""
        return json.loads(self.program.call("check", "--json", code=None).stdout)

    def demands_history(self):
        """Whether the file is refused without each `history` that the job leaves out."""
        file = self.file()
        names = [name for name, node in self.topology["operators"].items() if stated.lacks_history(self.topology, node)]
        for name in names:
            del file["operators"][name]["params"]["history"]
        with harness.Job(file) as bare:
            return not names or bare.check(code=None).count('expected "history"') == len(names)

    def line(self, source, record):
        # A source that takes its time from the value must not be able to lean on the broker's timestamp.
        has_field = "timestamp" in self.topology["sources"][source]
        timestamp_ms = record.get("sent_ms", START_MS) if has_field else record["timestamp_ms"]
        return {"key": record["key"], "value": connector.value_on_topic(record), "timestamp_ms": timestamp_ms}

    def record(self, topic, fields):
        """The record that `consume` or a test case shows."""
        if topic == self.topology.get("dead_letter"):
            return FAILED
        try:
            value = parse(fields["value"]) if isinstance(fields["value"], str) else fields["value"]
        except (KeyError, ValueError):
            raise AssertionError(f"{topic} has a value that is not JSON: {fields}") from None
        return Record(fields.get("key"), value, fields.get("timestamp_ms"))

    # ---- Without a broker ----

    def step(self, source, record):
        """A test case has decoded records, so a change event is its row, or a tombstone with the time of the deletion."""
        step = {"to": self.prefix + source} | self.line(source, record)
        if "event" in record:
            step |= {"value": record["value"], "timestamp_ms": record["timestamp_ms"],
                     "headers": [{"name": "leat.op", "value": record["event"]["op"]}]}
        return step

    def test(self):
        """The results of `topology test`, which have no timestamps. Of equal times, the rows for a `history` come first."""
        tables = [node["from"]["right"] for node in self.topology["operators"].values() if "history" in node["params"]]
        lines = sorted(((record["arrival"], name not in tables, self.step(name, record))
                        for name, records in self.job["records"].items() for record in records), key=lambda item: item[:2])
        self.log += self.program.test([line for _, _, line in lines] + [{"close": True}], "--bless").stderr
        written = {topic: [] for topic in self.outputs}
        for step in map(parse, (self.program.folder / "case.jsonl").read_text().splitlines()):
            if "from" in step:
                topic = step["from"].removeprefix(self.prefix)
                written[topic].append(self.record(topic, step))
        return written

    def try_files(self):
        """The results of `topology try`. It sorts the files, unless their order decides which records are late."""
        words = ["--keep-order"] * any(node.get("x-late") for node in self.topology["operators"].values())
        for name, records in self.job["records"].items():
            self.program.write_file(name, harness.json_lines(self.line(name, record) for record in records))
            words += ["--input", f"{name}={name}"]
        done = self.program.call("try", "--format", "json", "--updates", *words)
        self.log += "".join(line for line in done.stderr.splitlines(keepends=True) if "level=warn" in line)
        written = {topic: [] for topic in self.outputs}
        for fields in map(parse, done.stdout.split("\n")[:-1]):
            written[self.topology["sinks"][fields["node"]]["topic"]].append(
                Record(fields.get("key"), fields.get("value"), fields["timestamp_ms"]))
        for count in re.findall(r"(\d+) dead letters? in all", done.stderr):
            written[self.topology["dead_letter"]] = [FAILED] * int(count)
        return written

    # ---- On a broker ----

    def run(self, way):
        """The records of each sink's topic after all rounds."""
        self.program.create_topics("--set", "retention.ms=-1", partitions=way["partitions"])
        self.move_to_clusters(way)
        self.events["runs with a format in C"] += user_formats.ROTATED in str(self.file())
        settings = [word for name, value in way["settings"].items() for word in ("--set", f"{name}={value}")]
        after = None
        if way.get("started") or needs_first_run(self.topology):
            self.produce(way, None, after := START_MS - 1)
            self.log += self.program.run(*settings)
        for round_ in way["rounds"]:
            self.before_round(round_)
            options = [*settings, "--set", f"workers={round_['workers']}", *self.upgrade_options()]
            if round_["live"]:
                self.feed_live(way, after, round_, options)
            else:
                self.produce(way, after, round_["until"])
            options += ["--close-windows"] * (round_["until"] is None and holds_results(self.topology))
            for disturbance in round_["disturbances"]:
                self.disturb(disturbance, options)
            self.before_last_run(round_)
            self.last_run_begins = len(self.log)
            self.log += self.program.run(*options)
            self.after_last_run(round_)
            after = round_["until"]
        return {topic: self.written(topic) for topic in self.outputs}

    def written(self, topic):
        return [self.record(topic, fields) for fields in self.program.consume(self.prefix + topic)]

    def before_round(self, round_):
        """This method is for versions.py."""

    def upgrade_options(self):
        """This method is for chains.py."""
        return []

    def before_last_run(self, round_):
        """This and the next method are for splitting.py."""

    def after_last_run(self, round_):
        pass

    def cluster_options(self, way, source):
        """The options that lead a command to the cluster of a source. On Kafka, one cluster has all roles."""
        cluster = way.get("clusters", {}).get(source)
        return ["--broker", f"local:{cluster}"] if cluster and not self.kafka else []

    def move_to_clusters(self, way):
        topology = self.file()
        for source in topology["sources"].keys() & way.get("clusters", {}).keys():
            cluster = way["clusters"][source]
            entry = {"kind": "kafka", "properties": topology["broker"]["properties"]} if self.kafka else {"directory": cluster}
            topology.setdefault("clusters", {})[cluster] = entry
            topology["sources"][source]["cluster"] = cluster
            self.program.create_topics("--set", "retention.ms=-1", *self.cluster_options(way, source),
                                       partitions=way["partitions"])
            self.events["remote sources"] += 1
        if "clusters" in topology:
            self.program.write(topology)

    def produce(self, way, after, until):
        for name, records in slices(self.job, after, until).items():
            if records and name in way.get("future", {}):
                records.insert(len(records) // 2, from_the_future(records[len(records) // 2], way["future"][name]))
                self.events["records from the future"] += 1
            lines = [self.line(name, record) | ({"partition": record["slot"] % way["partitions"]} if "slot" in record else {})
                     for record in records]
            if lines:
                # To its own cluster, the topic is that of a source without `cluster`, whose format must apply.
                file = self.program.write_file("writer.json", json.dumps(self.file())) if name in way.get("clusters", {}) \
                    else self.program.file
                self.program.execute("produce", file, self.prefix + name, "--format", "json", "--transactional",
                                     *self.cluster_options(way, name), given=harness.json_lines(lines))

    def feed_live(self, way, after, round_, options):
        """Produces the round's records in parts while the job runs."""
        arrivals = sorted(record["arrival"] for records in slices(self.job, after, round_["until"]).values()
                          for record in records if record["arrival"] >= START_MS)
        count = len(round_["live"])
        cuts = [arrivals[len(arrivals) * i // count] for i in range(1, count) if arrivals] + [round_["until"]]
        if after is None:
            self.produce(way, None, after := START_MS - 1)
        # One topic is written after the other. However long that takes, the second must not count as idle.
        if len(self.job["records"]) > 1:
            options = [*options, *(word for name in self.job["records"] for word in ("--set", f"sources.{name}.idle=1h"))]
        with Run(self, options) as run:
            run.read_until("component=runtime starting")
            run.read_in_background()
            for cut, pause in zip(cuts, round_["live"], strict=False):
                self.produce(way, after, after := cut)
                time.sleep(pause)
            run.end(signal.SIGTERM, *self.stop_codes)
        self.events["live runs"] += 1

    def disturb(self, disturbance, options):
        options = [*options, "--until-end"]
        suspends = ["--set", "broker.transaction_timeout=1s"] * (disturbance["kind"] == "suspend")
        with Run(self, [*options, *suspends, "--debug", "transaction"]) as run:
            if run.read_until("component=transaction", disturbance["after_steps"]):
                getattr(self, disturbance["kind"])(run, options)
                self.events[disturbance["kind"].replace("_", " ")] += 1
            else:
                run.end(None, 0)

    # ---- Disturbances. The run may just have ended by itself. ----

    def kill(self, run, _):
        run.end(signal.SIGKILL, KILLED, 0)

    def kill_and_delete_state(self, run, options):
        self.kill(run, options)
        shutil.rmtree(self.program.folder / "state")

    def terminate(self, run, _):
        run.end(signal.SIGTERM, *self.stop_codes)

    def suspend(self, run, _):
        run.process.send_signal(signal.SIGSTOP)
        time.sleep(1.2)
        run.end(signal.SIGCONT, 0)

    def kill_beside_second_instance(self, run, options):
        run.read_in_background()  # On a full pipe it could stop while it holds the broker's lock.
        with Run(self, [*options, "--set", "instance=b"]) as second:
            second.read_until("component=runtime starting")
            self.kill(run, options)
            second.end(None, 0)


class Run:
    """A process of `topology run`. Its log goes through a small pipe, so that it cannot get far ahead of the reader."""

    def __init__(self, trial, options):
        self.trial, self.lines, self.reader = trial, [], None
        self.process = trial.program.start("run", *options, stderr=subprocess.PIPE, pipesize=4096, text=True, errors="replace")
        self.watchdog = threading.Timer(harness.HANG_SECONDS, self.process.send_signal, [signal.SIGABRT])
        self.watchdog.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.watchdog.cancel()

    def read_until(self, text, count=1):
        """False: the run has ended before."""
        for line in self.process.stderr:
            self.lines.append(line)
            count -= text in line
            if count == 0:
                return True
        return False

    def read_in_background(self):
        self.reader = threading.Thread(target=self.lines.extend, args=[self.process.stderr], daemon=True)
        self.reader.start()

    def end(self, sent, *codes):
        if sent is not None:
            self.process.send_signal(sent)
        if self.reader is None:
            self.read_in_background()
        self.reader.join()
        log = "".join(line for line in self.lines if "level=debug" not in line)
        self.trial.log += log
        assert self.process.wait() in codes, f"run: exit code {self.process.returncode}; a hang gives -6\n{log}"
