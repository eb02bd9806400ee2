# SPDX-License-Identifier: Apache-2.0
"""What the crash and fault tests share: an application under test, its instances, a reader.

Everything goes through the real `topology` binary, as a user would do it; on Kafka the output is read by
kcat, which shares no code with Leat but librdkafka. An Application owns a temporary directory, and every process
it started ends with it. Nothing here decides what is right; that is for the tests.
"""
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
# Java's second compiler would take a core for most of the life of a test's Kafka.
# A single node of Kafka 4.3 loses transaction markers when it is killed (docs/operate/kafka.md); 4.2 does not.
SINGLE_NODE = {"KAFKA_HEAP_OPTS": "-Xms128m -Xmx512m -XX:TieredStopAtLevel=1", "LEAT_KAFKA_VERSION": "4.2.0"}
SANITIZER_REPORT = re.compile(r"(ERROR|WARNING): \w+Sanitizer|: runtime error: ")


class Failure(Exception):
    """The system under test did something wrong."""


class Stuck(Failure):
    """Something did not happen in time: there was no progress."""


def build_directory():
    return pathlib.Path(os.environ.get("LEAT_BUILD", ROOT / "build" / "dev")).resolve()


def expect(condition, text):
    if not condition:
        raise Failure(text)


def wait_until(condition, seconds, what):
    """Polls; a Failure that says what did not happen."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() >= deadline:
            raise Stuck(f"not within {seconds} s: {what}")
        time.sleep(0.02)


def wait_while_moving(condition, position, seconds, what):
    """The same, but the seconds begin anew whenever position() has changed: slow is not stuck."""
    last, deadline = None, 0
    while not condition():
        now = position()
        if now != last:
            last, deadline = now, time.monotonic() + seconds
        if time.monotonic() >= deadline:
            raise Stuck(f"for {seconds} s no step towards: {what}")
        time.sleep(0.02)


class Kafka:
    """A Kafka of this test alone, on free ports, in a directory of its own: one node, or as a `cluster` three, with
    TLS, passwords and ACLs. `host` is where it listens; who has another network needs one that can be reached."""

    def __init__(self, settings=(), host="127.0.0.1", cluster=False, secure=False, port=None):
        self.secure = secure or cluster
        self.directory = tempfile.mkdtemp(prefix="leat-kafka.")
        self.nodes = [1, 2, 3] if cluster else [1]
        self.turns = itertools.cycle(self.nodes)
        self.host, self.port = host, port or self.free_port(host)
        self.options = ["--host", host, *(["--nodes", "3"] if cluster else []), *(["--secure"] if self.secure else [])]
        self.options += [word for setting in settings for word in ("--set", setting)]
        self.up()

    @staticmethod
    def fetch(cluster):
        """What needs a network of the outside: its jars, once."""
        subprocess.run([str(ROOT / "scripts" / "kafka"), "fetch"], check=True, stdout=subprocess.DEVNULL,
                       env={**({} if cluster else SINGLE_NODE), **os.environ})

    @staticmethod
    def free_port(host):
        """A port below the ephemeral range, so that no client's socket takes it, with the next five free."""
        for port in range(21000 + os.getpid() * 8 % 8000, 30000, 8):
            try:
                for offset in range(6):
                    with socket.socket() as probe:
                        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                        probe.bind((host, port + offset))
                return port
            except OSError:
                continue
        raise Failure("no free port")

    def script(self, *arguments):
        subprocess.run([str(ROOT / "scripts" / "kafka"), *arguments, "--port", str(self.port),
                        "--directory", self.directory], check=True, stdout=subprocess.DEVNULL,
                       timeout=180, env={**(SINGLE_NODE if len(self.nodes) == 1 else {}), **os.environ})

    def up(self):
        """Starts what does not run; returns when every replica is in sync again."""
        self.script("up", *self.options)
        if len(self.nodes) > 1:
            wait_until(self.in_sync, 60, "every replica is in sync")

    def in_sync(self):
        words = [word for name, value in self.properties("admin").items() for word in ("-X", f"{name}={value}")]
        done = subprocess.run(["kcat", "-L", "-J", "-m", "5", *words], capture_output=True, check=False)
        cluster = json.loads(done.stdout) if done.returncode == 0 else {"brokers": [], "topics": []}
        time.sleep(0.3)  # a question costs some CPU
        return len(cluster["brokers"]) == len(self.nodes) and all(
            len(partition["isrs"]) == len(partition["replicas"])
            for topic in cluster["topics"] for partition in topic["partitions"])

    def down(self, node):
        self.script("down", "--node", str(node))

    def kill(self, node=1):
        self.script("kill", "--node", str(node))

    def pid(self, node=1):
        folder = f"node-{node}" if len(self.nodes) > 1 else "."
        return int(pathlib.Path(self.directory, folder, "pid").read_text())

    def close(self):
        self.script("down", "--remove")

    def properties(self, user):
        """What a topology file's broker.properties need: of the `application` or of the `admin`."""
        if not self.secure:
            return {"security.protocol": "PLAINTEXT"}
        return json.loads(pathlib.Path(self.directory, f"{user}.json").read_text(encoding="utf-8"))

    def allow(self, application, source, sinks):
        """Gives it the rights that docs/operate/kafka.md names, and no other."""
        if len(self.nodes) > 1:
            self.script("allow", "--application", application, "--source", source,
                        *[word for sink in sinks for word in ("--sink", sink)])

    @property
    def spec(self):
        return "kafka:" + ",".join(f"{self.host}:{self.port + 2 * node - 2}" for node in self.nodes)


class Instance:
    """One `topology run`, behind `prefix` (nsenter, say)."""

    def __init__(self, application, name, arguments, prefix=()):
        self.name = name
        self.log = application.directory / f"run-{name}.log"
        self.phase_now = "start"
        self.unread = b""
        with open(self.log, "ab") as log:
            self.log_start = self.log_read = log.tell()
            self.process = subprocess.Popen(
                [*prefix, *application.argv("run", str(application.file), "--set", f"instance={name}",
                                            *arguments)],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def alive(self):
        return self.process.poll() is None

    def phase(self):
        """What its log says it is doing (with --debug transaction): start, recovery, rebalance,
        spare (without a task), idle, or the state of a transaction: open, flushed, offered, decided."""
        with open(self.log, "rb") as log:
            log.seek(self.log_read)
            news = log.read()
        self.log_read += len(news)
        *lines, self.unread = (self.unread + news).split(b"\n")
        for line in lines:
            _, _, text = line.partition(b" component=")
            if text.startswith(b"group assigned partitions=0"):
                self.phase_now = "spare"
            elif text.startswith((b"group assigned", b"recovery recovering")):
                self.phase_now = "recovery"
            elif text.startswith((b"group revoked", b"group the assignment was lost")):
                self.phase_now = "rebalance"
            elif text.startswith((b"task running ms=", b"task resumed ms=")):
                self.phase_now = "idle"
            elif text.startswith(b"transaction ") and b" -> " in text:
                if self.phase_now not in ("start", "recovery", "rebalance"):  # there it is a claim
                    self.phase_now = text.rpartition(b" -> ")[2].split()[0].decode()
        return self.phase_now

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        """SIGSTOP: it is a zombie to the others from now on."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def terminate(self, seconds=30, meanwhile=lambda: None):
        """SIGTERM, which must end it with 0 (unless it came before main did)."""
        self.process.send_signal(signal.SIGTERM)
        code = self.wait(seconds, meanwhile)
        expect(code == 0 or (code == -signal.SIGTERM and not self.text()),
               f"SIGTERM of {self.name}: exit code {code}:\n{self.tail()}")

    def wait(self, seconds, meanwhile=lambda: None):
        try:
            wait_until(lambda: meanwhile() or not self.alive(), seconds, "its end")
        except Stuck:
            raise Stuck(f"instance {self.name} did not end within {seconds} s:\n{self.tail()}") from None
        return self.process.returncode

    def text(self):
        """What this process logged."""
        return self.log.read_bytes()[self.log_start:].decode(errors="replace")

    def tail(self, lines=15):
        return "\n".join(self.text().split("\n")[-lines:])


class Reader:
    """Follows a topic, committed records only, in a process and a thread of its own."""

    def __init__(self, application, topic):
        if application.broker.startswith("kafka:"):
            argv = ["kcat", "-C", "-E", "-q", "-u", "-b", application.broker[len("kafka:"):], "-t", topic,
                    "-o", "beginning", "-X", "isolation.level=read_committed", "-K", "\t",
                    "-X", "fetch.wait.max.ms=50", "-f", "%p\t%o\t%k\t%s\n",
                    *[word for name, value in application.outsider.items() for word in ("-X", f"{name}={value}")]]
        else:
            argv = application.argv("consume", str(application.file), topic, "--format", "json")
        self.argv, self.on_kafka = argv, application.broker.startswith("kafka:")
        self.records = []  # (partition, offset, key, value)
        self.log = open(application.directory / f"reader-{topic}.log", "ab")
        self.closed, self.lock = False, threading.Lock()
        self.start()
        self.thread = threading.Thread(target=self.follow, daemon=True)
        self.thread.start()

    def start(self):
        self.process = subprocess.Popen(self.argv, stdout=subprocess.PIPE, stderr=self.log, stdin=subprocess.DEVNULL)

    def follow(self):
        """kcat ends at some errors in spite of -E, as when the node that it asks first is stopped. Then another one reads
        from the beginning. What the first has seen counts, and the second only adds what lies behind that."""
        while True:
            seen = {partition: offset for partition, offset, *_ in self.records}
            for line in self.process.stdout:
                record = parse_kcat(line) if self.on_kafka else parse_json(line)
                if record[1] > seen.get(record[0], -1):
                    self.records.append(record)
            self.process.wait()
            time.sleep(0 if self.closed else 0.5)
            with self.lock:
                if self.closed or not self.on_kafka:
                    return
                self.start()

    def close(self):
        with self.lock:
            self.closed = True
            self.process.kill()
        self.thread.join()
        self.process.wait()
        self.log.close()


def parse_json(line):
    record = json.loads(line)
    return record["partition"], record["offset"], record["key"], record["value"]


def parse_kcat(line):
    partition, offset, key, value = line.decode().rstrip("\n").split("\t", 3)
    return int(partition), int(offset), key, value


class Application:
    """A topology file with its broker, topics and state, in a temporary directory."""

    def __init__(self, config, broker="local", name="crash"):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix=f"leat-{name}."))
        self.broker = f"local:{self.directory}/data" if broker == "local" else broker
        self.outsider = {}  # broker.properties of who makes its topics, feeds them and reads them
        self.file = self.directory / "topology.json"
        self.config = {
            "application": self.directory.name.replace("leat-", ""),
            "broker": {"kind": "local", "directory": "data"},
            "state": {"directory": "state"},
            "operator_directories": [str(build_directory() / "operators"),
                                     str(build_directory() / "tests" / "crash_operators")],
            **config,
        }
        self.write()
        self.instances = []
        self.readers = []

    def write(self):
        self.file.write_text(json.dumps(self.config, indent=2), encoding="utf-8")

    @property
    def name(self):
        return self.config["application"]

    def topic(self, node):
        """The topic of a source or sink: unique, so that tests may share a Kafka, and none of NAME-*, which are its own."""
        return f"{node}-{self.name}"

    def argv(self, command, *arguments):
        outside = self.outsider if command in ("topics", "produce", "consume") else {}
        return [str(build_directory() / "topology"), command, *arguments, "--broker", self.broker,
                *[word for name, value in outside.items() if name != "bootstrap.servers"
                  for word in ("--set", f'broker.properties."{name}"={value}')]]

    def run_command(self, command, *arguments, text=None, code=0, seconds=60):
        """Runs a command to its end; stdout, or with another `code` expected stderr."""
        done = subprocess.run(self.argv(command, str(self.file), *arguments), input=text,
                              capture_output=True, timeout=seconds, check=False, encoding="utf-8",
                              errors="surrogateescape")
        expect(done.returncode == code,
               f"topology {command} {' '.join(arguments)}: exit code {done.returncode}, not {code}: "
               f"{done.stderr[-2000:]}")
        return done.stdout if code == 0 else done.stderr

    def create_topic(self, topic, partitions, *settings):
        extra = [word for setting in settings for word in ("--set", setting)]
        self.run_command("topics", "create", topic, "--partitions", str(partitions), *extra)

    def produce(self, topic, lines, form="key-value"):
        self.run_command("produce", topic, "--format", form, text="".join(f"{x}\n" for x in lines))

    def consume(self, topic):
        """All committed records, as a list of (partition, offset, key, value)."""
        out = self.run_command("consume", topic, "--until-end", "--format", "json")
        return [parse_json(line) for line in out.splitlines()]

    def delete_unfinished_copies(self):
        """An instance that ended while it built a store, and never got that task again, leaves a copy for which
        `topology state` exits with 1. The copy of the task's last owner must hold the whole state."""
        done = subprocess.run(self.argv("state", str(self.file), "list"), capture_output=True, text=True, timeout=90, check=False)
        for copy in re.findall(f"not shown: ({re.escape(str(self.directory))}/.+) is being rebuilt", done.stderr):
            shutil.rmtree(copy)

    def scan(self, store):
        """The committed content of a store over all tasks, as a dict."""
        out = self.run_command("state", "scan", store, "--json")
        return {row["key"]: row["value"] for row in map(json.loads, out.splitlines())}

    def has_stores_of_killed_run(self):
        done = subprocess.run(self.argv("state", str(self.file), "list"), capture_output=True, text=True, timeout=60, check=False)
        return "did not stop in order" in done.stderr

    def start(self, name="a", *arguments, prefix=()):
        instance = Instance(self, name, arguments, prefix)
        self.instances.append(instance)
        return instance

    def drain(self, names=("a",), seconds=90, *arguments):
        """Runs instances until all input is processed; they must all end with 0."""
        for instance in [self.start(name, "--until-end", *arguments) for name in names]:
            code = instance.wait(seconds)
            expect(code == 0, f"run --until-end of {instance.name}: exit code {code}\n{instance.tail()}")

    def drain_killed(self, dice, kills, *arguments, names="abc"):
        """Drains the input like drain(). As long as there is work, up to `kills` instances are killed soon after they
        have begun it, and some lose their state. Returns the number of kills."""
        def start(name):
            return self.start(name, "--until-end", *arguments)
        running, done = {name: start(name) for name in names}, 0
        while done < kills and all(instance.alive() for instance in running.values()):
            victim = running[dice.choice(names)]
            wait_until(lambda: "task running" in victim.text() or not victim.alive(), 120, f"{victim.name} works")
            time.sleep(dice.uniform(0, 0.03))
            if victim.alive():
                victim.kill()
                if dice.random() < 0.3:
                    self.delete_state(victim.name)
                running[victim.name], done = start(victim.name), done + 1
        for instance in running.values():
            expect(instance.wait(300) == 0, f"{instance.name} did not end well:\n{instance.tail()}")
        return done

    def run_to_failure(self, code, *arguments, seconds=90, name="a"):
        """A run that must end by itself with `code`; what it wrote."""
        instance = self.start(name, *arguments)
        got = instance.wait(seconds)
        expect(got == code, f"exit code {got}, not {code}:\n{instance.tail()}")
        return instance.text()

    def check_sanitizers(self):
        """An instance that was killed after a sanitizer's report has no exit code to show for it."""
        for log in self.directory.glob("*.log"):
            text = log.read_text(errors="replace")
            report = SANITIZER_REPORT.search(text)
            expect(not report, report and f"{log.name}: {text[report.start():][:6000]}")

    def read(self, topic):
        reader = Reader(self, topic)
        self.readers.append(reader)
        return reader

    def state_directory(self, name):
        return self.directory / "state" / self.name / name

    def delete_state(self, name):
        shutil.rmtree(self.state_directory(name), ignore_errors=True)

    def close(self, keep):
        """Ends every process; removes the directory unless `keep`."""
        for instance in self.instances:
            if instance.alive():
                instance.kill()
        for reader in self.readers:
            reader.close()
        if not keep:
            shutil.rmtree(self.directory, ignore_errors=True)
