#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kafka as people run it: topics made beforehand, a damaged segment, OAuth, a quota, a node with default replication.

    tests/kafka/operations.py [NAME...]

Every case starts from a broker of this test. Without a NAME all of them run.
"""
import base64
import contextlib
import json
import pathlib
import socket
import ssl
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True  # the clone stays as it is
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "crash"))
from application import ROOT, Application, Failure, Kafka, expect, wait_until  # noqa: E402

COPY = {"sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}
COUNT = {"sources": {"in": {"topic": "in"}}, "repartitions": {"by": {"from": "in"}},
         "operators": {"count": {"use": "aggregate", "from": "by"}}, "sinks": {"out": {"topic": "out", "from": "count"}}}
TOKEN_SECONDS = 6
LOGIN_SECONDS = 60  # For so long Leat tries a refused login again.
OPENED = []  # The applications of the present case.
# Kafka's built-in validator takes unsigned tokens, and checks their expiry.
MAKE_TOKEN = f"""
import base64, json, time
def part(value): return base64.urlsafe_b64encode(json.dumps(value).encode()).decode().rstrip("=")
print(part({{"alg": "none"}}) + "." + part({{"sub": "leat", "exp": time.time() + {TOKEN_SECONDS}}}) + ".")
"""


class OauthKafka(Kafka):
    """Has a second listener, two ports up, that wants OAUTHBEARER and closes a connection when its token expires."""

    def up(self):
        listeners = f"PLAINTEXT://{self.host}:{self.port},OAUTH://{self.host}:{self.port + 2}"
        settings = [f"listeners={listeners},CONTROLLER://{self.host}:{self.port + 1}", f"advertised.listeners={listeners}",
                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OAUTH:SASL_PLAINTEXT",
                    "listener.name.oauth.sasl.enabled.mechanisms=OAUTHBEARER",
                    "listener.name.oauth.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer."
                    'OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";',
                    "listener.name.oauth.oauthbearer.connections.max.reauth.ms=3600000"]
        self.script("up", *self.options, *[word for setting in settings for word in ("--set", setting)])


def application_on(kafka, config, name):
    application = Application(json.loads(json.dumps(config).replace('"topic": "', f'"topic": "{name}-')), kafka.spec, name)
    OPENED.append(application)
    application.create_topic(f"{name}-in", 1)
    application.create_topic(f"{name}-out", 1)
    return application


def expect_words(text, *words):
    expect(all(word in text for word in words), f"expected {words} in:\n{text}")


def premade(kafka):
    application = application_on(kafka, COUNT, "premade")
    topic = f"{application.name}-by-repartition"
    application.produce("premade-in", ["k\t1"])
    for wrong, needed in (("message.timestamp.type=LogAppendTime", "message.timestamp.type=CreateTime"),
                          ("retention.ms=3600000", "retention.ms=-1"), ("retention.bytes=1000000", "retention.bytes=-1"),
                          ("message.timestamp.before.max.ms=3600000", "message.timestamp.before.max.ms=")):
        application.create_topic(topic, 1, wrong)
        for command in (["check", "--online"], ["run", "--until-end"], ["verify"]):
            expect_words(application.run_command(*command, code=1), topic, needed)
        application.run_command("topics", "delete", topic)
        wait_until(lambda: topic not in application.run_command("topics", "list"), 30, "the topic is gone")
    application.create_topic(topic, 1)  # Kafka 4 limits timestamps in the future by default.
    expect_words(application.run_command("check", "--online", "--json"), topic, "message.timestamp.after.max.ms")
    application.drain()
    application.run_command("verify")


def damaged(kafka):
    application = application_on(kafka, COPY, "damaged")
    for lines in (["k\tgood-1", "k\tgood-2"], ["k\tflipped"], ["k\tbehind"]):
        application.produce("damaged-in", lines)
    segment = next(pathlib.Path(kafka.directory, "data", "damaged-in-0").glob("*.log"))
    at = segment.read_bytes().index(b"flipped")

    def write(byte):
        with open(segment, "r+b") as file:
            file.seek(at)
            file.write(byte)
    write(b"F")
    expect_words(application.run_to_failure(1), "damaged-in partition 0", "is damaged", "CRC")
    values = [value for *_, value in application.consume("damaged-out")]
    expect(values == ["good-1", "good-2"], f"before the damage: {values}")
    write(b"f")
    application.drain()
    values = [value for *_, value in application.consume("damaged-out")]
    expect(values == ["good-1", "good-2", "flipped", "behind"], f"after the repair: {values}")


def oauth(kafka, source):
    """Counts for three lives of a token. New connections need a new token by then, since the broker ends old ones."""
    name = source.replace("_", "")
    application = application_on(kafka, COUNT, name)
    (application.directory / "make_token.py").write_text(MAKE_TOKEN)
    tokens = []

    def write_token():
        tokens.append(subprocess.check_output([sys.executable, "-c", MAKE_TOKEN], text=True))
        (application.directory / "token.new").write_text(tokens[-1])
        (application.directory / "token.new").replace(application.directory / "token")
    write_token()
    secured = {**application.config, "broker": {
        "kind": "kafka", source: "token" if source == "token_file" else f"{sys.executable} make_token.py",
        "properties": {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                       "sasl.oauthbearer.extensions": "logicalCluster=one,identityPoolId=two"}}}
    user = Application({}, f"kafka:{kafka.host}:{kafka.port + 2}", name)
    OPENED.append(user)
    user.file = application.directory / "secured.json"
    user.file.write_text(json.dumps(secured))
    instance, reader, sent = user.start("a", "--debug", "all"), application.read(f"{name}-out"), 0
    until = time.monotonic() + 3 * TOKEN_SECONDS
    while time.monotonic() < until:
        write_token()
        application.produce(f"{name}-in", ["k\t1"])
        sent += 1
        time.sleep(1)
    wait_until(lambda: write_token() or len(reader.records) >= sent or not instance.alive(), 60, "all is counted")
    instance.terminate()
    expect([value for *_, value in reader.records] == [str(n + 1) for n in range(sent)], f"counts: {reader.records}")
    expect(not any(token.split(".")[1] in instance.text() for token in tokens), "a token is in the log")
    if source == "token_file":
        claims = base64.urlsafe_b64encode(json.dumps({"exp": time.time() + 60}).encode()).decode().rstrip("=")
        (application.directory / "token").write_text(f"{tokens[0].split('.')[0]}.{claims}.")  # It names no subject.
        expect_words(user.run_command("check", "--online", code=1), "refuses the connection", "invalid_token")


class Login:
    """A run whose token lives for a few seconds. The broker refuses a token without the claim "sub"."""

    def __init__(self, kafka, name):
        self.name, self.application = name, application_on(kafka, COUNT, name)
        self.user = Application({}, f"kafka:{kafka.host}:{kafka.port + 2}", name)
        OPENED.append(self.user)
        self.user.file = self.application.directory / "secured.json"
        self.user.file.write_text(json.dumps({**self.application.config, "broker": {
            "kind": "kafka", "token_file": "token",
            "properties": {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"}}}))
        self.reader = self.application.read(f"{name}-out")
        self.start()

    def start(self):
        self.wait("sub", lambda: True, "the token is written")
        self.instance = self.user.start("a")

    def wait(self, claim, condition, what):
        def renew():
            time.sleep(0.5)
            token = subprocess.check_output([sys.executable, "-c", MAKE_TOKEN.replace('"sub"', f'"{claim}"')], text=True)
            (self.application.directory / "token.new").write_text(token)
            (self.application.directory / "token.new").replace(self.application.directory / "token")
        wait_until(lambda: renew() or condition(), 150, what)

    def keep(self, claim, seconds):
        until = time.monotonic() + seconds
        self.wait(claim, lambda: time.monotonic() > until, "the time has passed")

    def refuse(self):
        """Sends a record once a login is refused."""
        seen = len(self.instance.text())
        self.wait("other", lambda: "invalid_token" in self.instance.text()[seen:], "a login is refused")
        self.application.produce(f"{self.name}-in", ["k\t1"])

    def count(self, number):
        self.application.produce(f"{self.name}-in", ["k\t1"])
        self.wait("sub", lambda: len(self.reader.records) >= number or not self.instance.alive(), "it is counted")
        expect([int(value) for *_, value in self.reader.records] == list(range(1, number + 1)),
               f"counts: {self.reader.records}\n{self.instance.text()}")


def refused_login(kafka):
    """Refusals that pass do not end the run, also if they come back for more than a minute."""
    login, number = Login(kafka, "refused"), 1
    login.count(number)
    until = time.monotonic() + LOGIN_SECONDS + 15
    while time.monotonic() < until:
        login.refuse()
        login.keep("other", TOKEN_SECONDS)
        number += 2
        login.count(number)
    login.instance.terminate()


def lasting_refusal(kafka):
    """The run ends after a minute, and the next one loses nothing."""
    login = Login(kafka, "lasting")
    login.count(1)
    began = time.monotonic()
    login.refuse()
    login.wait("other", lambda: not login.instance.alive(), "the run ends")
    took = time.monotonic() - began
    print(f"the run ended {took:.0f} s after the first bad token", flush=True)
    expect(took >= LOGIN_SECONDS and login.instance.process.returncode == 1, login.instance.text())
    expect_words(login.instance.text(), "has refused the login for 60 s")
    login.start()
    login.count(3)
    login.instance.terminate()


def token_file(kafka):
    oauth(kafka, "token_file")


def token_command(kafka):
    oauth(kafka, "token_command")


def quota(kafka):
    libraries = max((ROOT / ".kafka").glob("libs-*"))
    subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{libraries}/*", "kafka.admin.ConfigCommand", "--alter",
                    "--bootstrap-server", kafka.spec[len("kafka:"):], "--entity-type", "clients", "--entity-name", "slow",
                    "--add-config", "producer_byte_rate=100000"], check=True, capture_output=True)
    application = application_on(kafka, COPY, "quota")
    application.produce("quota-in", ["k\t" + "x" * 1000] * 1300)
    application.drain(("a",), 90, "--set", 'broker.properties."client.id"=slow')
    expect_words(application.instances[-1].text(), "quota", "producer_byte_rate")
    expect(len(application.consume("quota-out")) == 1300, "records are missing")


def until_end(kafka):
    """A worker that is done must not leave its sibling waiting in the group for the session timeout."""
    application = Application({**COPY, "workers": 2, "broker": {"session_timeout": "50s"}}, kafka.spec, "end")
    OPENED.append(application)
    application.create_topic("in", 2)
    application.create_topic("out", 2)
    application.produce("in", [f"{n}\t1" for n in range(100)])
    for n in range(24):
        application.drain(("a",), 40, "--set", f"application=end-{n}")


def certificate(_):
    """An unknown authority and a wrong name are refused without waiting for broker.connect_timeout."""
    listener = socket.create_server(("127.0.0.1", 0))
    application = Application({**COPY, "broker": {"connect_timeout": "10m", "properties": {"security.protocol": "ssl"}}},
                              f"kafka:127.0.0.1:{listener.getsockname()[1]}", "certificate")
    OPENED.append(application)
    pem, key = application.directory / "certificate.pem", application.directory / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    "/CN=another.example", "-keyout", key, "-out", pem], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem, key)

    def serve():
        while True:
            with contextlib.suppress(OSError):
                context.wrap_socket(listener.accept()[0], server_side=True).recv(1)
    threading.Thread(target=serve, daemon=True).start()
    for trust in ([], ["--set", f'broker.properties."ssl.ca.location"={pem}']):
        expect_words(application.run_command("run", *trust, code=1), "refuses the connection", "certificate")


def one_node(_):
    kafka = Kafka(["transaction.state.log.replication.factor=3"])
    try:
        application = application_on(kafka, COPY, "one")
        for command in (["check", "--online"], ["run"]):
            expect_words(application.run_command(*command, "--set", "broker.connect_timeout=2s", code=1),
                         "has 1 broker", "transaction.state.log.replication.factor=3")
    finally:
        kafka.close()


def main():
    cases = {case.__name__: case for case in (premade, damaged, token_file, token_command, refused_login, lasting_refusal,
                                              quota, until_end, certificate, one_node)}
    names = sys.argv[1:] or list(cases)
    if not set(names) <= set(cases):
        print(__doc__, "NAME:", *cases, file=sys.stderr)
        return 2
    kafka, failed = OauthKafka(), 0
    try:
        for name in names:
            try:
                cases[name](kafka)
                print(f"passed  {name}", flush=True)
            except Failure as failure:
                failed += 1
                print(f"FAILED  {name}: {failure}", flush=True)
            finally:
                while OPENED:
                    OPENED.pop().close(failed > 0)
    finally:
        kafka.close()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
