#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A marked secret stands in every place where a topology file can hold one. No command, log line, page of the status port or
stored file may show it."""
import base64
import http.server
import json
import pathlib
import re
import subprocess
import sys
import threading
import unittest
import urllib.parse
import urllib.request

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import harness
from run import free_port
from state_port import Instance

MARK = "Zq81vLw"
BASIC = [base64.b64encode(f"ann:{place}{MARK}".encode()).decode() for place in ("user", "basic")]
ESCAPES = {
    "php": lambda text: json.dumps(text).replace("/", "\\/"),
    "gson": lambda text: json.dumps(text).replace("=", "\\u003d").replace("+", "\\u002B"),
    "url": lambda text: urllib.parse.quote(urllib.parse.unquote(text), safe=""),
    "html": lambda text: text.replace("&", "&amp;").replace("/", "&#x2F;").replace("+", "&#43;"),
    "decoded": urllib.parse.unquote,
}


class Echo(http.server.BaseHTTPRequestHandler):
    """A careless service: each refusal quotes the credentials that came with the request."""

    def do_POST(self):
        value = self.rfile.read(int(self.headers["Content-Length"]))
        text = " ".join([self.path, *(self.headers.get(name, "") for name in ("Authorization", "X-Key"))])
        text = ESCAPES.get(self.headers["X-Escape"], str)(text).encode()
        self.send_response(int(value))
        self.send_header("Location", f"{self.path}/moved")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


def sink(use, **params):
    return {"from": "in", "use": use, "params": params, **({"delivery": "at_least_once"} if use == "http" else {})}


def topology(sinks, **more):
    return {"application": "shop", "sources": {"in": {"topic": "in"}}, "sinks": sinks, **more}


class Secrets(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.environment.update(SECRET="variable" + MARK, TOKEN="token-of-queries" + MARK, no_proxy="*")
        (self.job.folder / self.job.write_file("secret", "file" + MARK)).chmod(0o600)

    def expect_hidden(self, text):
        self.assertEqual([line for line in text.split("\n") if any(secret in line for secret in [MARK, *BASIC])], [])

    def shown(self, *commands, code=None):
        done = [self.job.call(*command.split(), "--log-level", "debug", code=code) for command in commands]
        text = "".join(one.stdout + one.stderr for one in done)
        self.expect_hidden(text)
        return text

    def serve(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def test_an_answer_that_escapes_the_secret(self):
        host, secret = self.serve(), f"a/b+c&d={MARK}=="
        self.job.write(topology({
            name: sink("http", url=f"http://{host}/in?token={urllib.parse.quote('q' + secret, safe='')}", password="p" + secret,
                       headers=[f"X-Escape: {name}", f"X-Key: h{secret}"]) for name in ESCAPES
        }, on_error="dead_letter", dead_letter="failed"))
        self.shown("topics create")
        self.job.produce("in", [{"key": "a", "value": "422"}])
        text = self.shown("run --until-end", "consume failed --until-end --format json", code=0)
        self.assertEqual(len(re.findall("HTTP status 422: .*token.*Bearer", text)), 2 * len(ESCAPES), text)

    def test_the_target_of_a_redirect(self):
        self.job.write(topology({"hook": sink("http", url=f"http://{self.serve()}/hooks/path{MARK}")}))
        self.shown("topics create")
        self.job.produce("in", [{"key": "a", "value": "308"}])
        self.assertRegex(self.shown("run --until-end"), r"308 to http://[\d.:]+/\*+/moved")

    def test_a_path_that_looks_like_words(self):
        self.job.environment["HOOK"] = token = "correcthorsebatterystaplex"
        self.job.write(topology({"hook": sink("http", url=f"http://{self.serve()}/hook/${{HOOK}}")}))
        self.shown("topics create")
        self.job.produce("in", [{"key": "a", "value": "422"}])
        text = self.shown("describe", "describe --json", "check", "check --online", "run --until-end")
        self.assertIn("HTTP status 422", text)
        self.assertNotIn(token, text)

    def test_a_running_job_and_every_command(self):
        host, closed = self.serve(), free_port()
        self.job.write(topology({
            "address": sink("http", url=f"http://{host}/in?token=query{MARK}&${{SECRET}}"),
            "header": sink("http", url=f"http://{host}/in", headers=["Authorization: ApiKey ${SECRET}", f"X-Key: header{MARK}"]),
            "bearer": sink("http", url=f"http://{host}/v1/hooks/path{MARK}/orders-2024", password=f"bearer{MARK}"),
            "basic": sink("http", url=f"http://{host}/in", user="ann", password=f"basic{MARK}"),
            "named": sink("http", url=f"http://{host}/in", secret_header="X-Key:", password={"file": "secret"}),
            "postgresql": sink("postgresql", connection=f"host=127.0.0.1 port={closed}", password={"env": "SECRET"}, upsert="t"),
            "mysql": sink("mysql", connection=f"host=127.0.0.1 port={closed} dbname=d", password=f"mysql{MARK}", upsert="t"),
            "counts": {"from": "count", "topic": "counts"},
            "redis": sink("redis", connection=f"redis://127.0.0.1:{closed}", password=f"redis{MARK}", write="return"),
        }, on_error="dead_letter", dead_letter="failed", queries={"nodes": ["count"], "token": {"env": "TOKEN"}},
            operators={"count": {"use": "aggregate", "from": "in", "params": {"function": "count"}}},
            registry={"url": f"http://{host}", "user": "ann", "password": {"env": "SECRET"}}))
        self.shown("topics create")
        self.job.produce("in", [{"key": "a", "value": "422"}, {"key": "a", "value": "503"}])

        port = free_port()
        with open(self.job.folder / "log", "w", encoding="utf-8") as log:
            process = self.job.start("run", "--http", port, "--debug", "all", stdout=log, stderr=subprocess.STDOUT)

        def log_text():
            return (self.job.folder / "log").read_text(encoding="utf-8")

        harness.wait_until(lambda: len(set(re.findall(r"tried again: sink \"(\w+)\"", log_text()))) == 8, log_text)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        paths = "/status.json", "/metrics", "/"
        pages = "".join(opener.open(f"http://127.0.0.1:{port}{path}").read().decode() for path in paths)
        self.assertIn("HTTP status 503", pages)
        self.expect_hidden(pages)
        process.terminate()
        process.wait()
        self.expect_hidden(log_text())

        text = self.shown("describe", "describe --json", code=0)
        self.assertIn(f'url = "http://{host}/(secret)?token=(secret)&(secret)"', text)
        self.assertIn(f'url = "http://{host}/(secret)"', text)
        self.assertIn('headers = ["Authorization: (secret)", "X-Key: (secret)"]', text)
        self.assertIn("HTTP status 422", self.shown("consume failed --until-end --format json"))
        self.job.write_file("case.jsonl", harness.json_lines([harness.to("in", "a", "1")]))
        self.shown("check", "check --json", "topics list", "lag", "state list", "verify", "reset", "test case.jsonl")
        for path in self.job.folder.rglob("*"):
            if path.is_file() and path.name not in (self.job.file, "secret") and path.stat().st_size < 1 << 24:
                self.assertNotIn(MARK.encode(), path.read_bytes(), path)

    def test_the_token_of_queries(self):
        token = self.job.environment["TOKEN"] = "long-enough-" + MARK
        self.job.write(topology({"out": {"from": "count", "topic": "out"}}, http=8080,
                                operators={"count": {"use": "aggregate", "from": "in"}},
                                queries={"nodes": ["count"], "token": {"env": "TOKEN"}}))
        self.shown("topics create", "check", "describe", "describe --json", code=0)
        instance = Instance(self.job)
        instance.wait(lambda: instance.ask("/state/count", token=token)[0] == 200)
        for path, sent in (("/state", token + "x"), ("/state/none", token), ("/status.json", token), ("/metrics", token)):
            instance.ask(path, token=sent)
            self.expect_hidden(instance.text)
        instance.stop()
        self.expect_hidden(instance.log())
        self.job.environment["TOKEN"] = MARK
        self.shown("check", code=2)

    def test_the_settings_of_kafka(self):
        self.job.write(topology({"out": {"from": "in", "topic": "out"}},
                                registry={"url": "https://localhost", "token": {"file": "secret"}},
                                broker={"kind": "kafka", "token_command": f"fetch-token --secret command{MARK}", "properties": {
                                    "bootstrap.servers": "127.0.0.1:1", "sasl.password": f"sasl{MARK}",
                                    "ssl.key.password": "${SECRET}", "ssl.key.pem": {"file": "secret"},
                                    "sasl.oauthbearer.client.secret": f"oauth{MARK}"}}))
        self.assertIn("token_command = fetch-token (secret)", self.shown("describe", "describe --json", code=0))
        self.shown("check")

    def test_secrets_in_places_where_they_are_refused(self):
        for wrong in (
            sink("postgresql", connection=f"host=localhost password=a{MARK}", upsert="t"),
            sink("postgresql", connection=f"sslpassword = 'b \\' {MARK}' host=localhost", upsert="t"),
            sink("postgresql", connection=f"postgresql://ann:c{MARK}@[::1/shop", upsert="t"),
            sink("postgresql", connection=f"postgresql://localhost/shop?password=d{MARK}&port=1", upsert="t"),
            sink("mysql", connection=f"mysql://ann:e{MARK}@localhost/shop", upsert="t"),
            sink("mysql", connection=f"ann:f{MARK}@tcp(localhost)/shop", upsert="t"),
            sink("redis", connection=f"redis://:g{MARK}@localhost", write="return"),
            sink("redis", connection=f"redis://localhost/0?password=h{MARK}", write="return"),
            sink("http", url=f"https://ann:i/{MARK}@localhost/"),
            sink("http", url=f"https://ann:user{MARK}@localhost/"),
            sink("http", url="https://localhost/", headers=[f"X-Key j{MARK}"]),
            sink("http", url="https://localhost/", headers=[f"X-Key=k{MARK}\n"]),
            sink("http", url="https://localhost/", user=f"ann:l{MARK}"),
        ):
            self.job.write(topology({"out": wrong}))
            self.shown("describe", "topics create")
            self.assertRegex(self.shown("run --until-end"), 'sink "out": .*"(connection|url|headers|user)"')
        out = {"out": {"from": "in", "topic": "out"}}
        for wrong in (topology(out, registry={"url": f"https://localhost/?token={MARK}"}),
                      topology(out, registry={"url": f"https://ann:{MARK}@localhost"}),
                      topology(out, registry={"url": "https://localhost", "token": MARK}),
                      topology(out, broker={"kind": "kafka", "properties": {"sasl.jaas.config": f'x password="{MARK}";'}}),
                      topology({"out": sink("http", url="https://localhost/", headers={"X-Key": MARK})}),
                      topology({"out": sink("http", url="https://localhost/", password={"text": MARK}, token=MARK)})):
            self.job.write(wrong)
            self.shown("check")


if __name__ == "__main__":
    unittest.main()
