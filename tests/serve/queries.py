#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reading state over HTTP and with `topology state`: routes, pages, limits and each status."""
import base64
import socket
import unittest

import harness
from state_port import READABLE, TOKEN, Instance, Port, bytes_of, new_job, topology

LONG_KEY = b"long\xff" + b"\xfe" * (64 * 1024 - 5)
ROWS = {**{b"k%02d" % i: b'{"n": %d}' % i for i in range(40)},
        b"odd a+b&c=%": b'"},{"x', b"odd\0": b"1 2", b"odd\0\0": b"", b"odd\xff": b"\xff", b"\xff\xff": b'"\xc3"',
        LONG_KEY: b"null", **{b"page%d" % i: b"x" * 400_000 for i in range(5)},
        b"z-fails": b"!", b"z-large": b"*" + b"x" * 70_000, b"z-order": b"<", b"z-too-large": b"*" + b"x" * 90_000,
        b"z-two": b"2", b"z-writes": b"="}
SOUND = sorted(key for key in ROWS if key < b"z")


def encoded(key, value):
    return {"key_base64": base64.b64encode(key).decode(), "value_base64": base64.b64encode(value).decode()}


class OneInstance(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.job = cls.enterClassContext(new_job({"last": {"use": READABLE}}, partitions=3))
        cls.job.produce("in", [encoded(key, value) for key, value in ROWS.items()])
        cls.a = Instance(cls.job)
        cls.a.wait(lambda: len(cls.job.consume("out")) == len(ROWS))
        cls.a.wait(lambda: cls.a.rows("last", key="z-two") and len(cls.a.rows("last", prefix="k") or ()) == 40)

    @classmethod
    def tearDownClass(cls):
        cls.a.stop()
        log = cls.a.log()
        assert not any(word in log for word in (TOKEN, "k07", "z-fails", "this row is broken")), log

    def refusal(self, target, **options):
        status, body = self.a.ask(target, **options)
        self.assertTrue(body["text"])
        self.assertNotIn("rows", body)
        return status, body["error"]

    def test_a_key_has_its_row_and_says_how_current_it_is(self):
        self.assertEqual(self.a.ask("/state"), (200, {"nodes": ["last"]}))
        status, body = self.a.get("last", key="k07")
        partition = next(record["partition"] for record in self.job.consume("out") if record.get("key") == "k07")
        self.assertEqual((status, body["rows"], body["next"]),
                         (200, [{"key": "k07", "partition": partition, "value": {"n": 7}}], None))
        self.assertIn('"value":{"n": 7}', self.a.text)
        self.assertEqual([list(part) for part in body["partitions"]], [["partition", "owner", "sequence", "age_ms"]] * 3)
        self.a.wait(lambda: {part["owner"] for part in self.a.get("last", key="k07")[1]["partitions"]} == {"a"})
        for absent in ("k0", "k070", "", "x" * 70_000):
            self.assertEqual(self.a.rows("last", key=absent), [])
        self.assertEqual(self.a.rows("last", key="k07", partition=(partition + 1) % 3), [])

    def test_no_key_or_value_changes_the_structure(self):
        rows = self.a.get("last", prefix="odd")[1]["rows"] + self.a.get("last", prefix=b"\xff")[1]["rows"]
        self.assertEqual([{name: part for name, part in row.items() if name != "partition"} for row in rows],
                         [{"key": "odd\0", "value": "1 2"}, {"key": "odd\0\0", "value": ""},
                          {"key": "odd a+b&c=%", "value": '"},{"x'},
                          encoded(b"odd\xff", b"\xff"), encoded(b"\xff\xff", b'"\xc3"')])
        for key in (b"odd\0", b"odd a+b&c=%", LONG_KEY):
            self.assertEqual([found for found, _ in self.a.rows("last", key=key)], [key])

    def test_pages_have_each_key_once_in_byte_order(self):
        for limit in (1, 7, 1000):
            pages = list(self.a.pages("last", f"to=z&limit={limit}"))
            self.assertEqual([bytes_of(row, "key") for page in pages for row in page], SOUND)
            self.assertTrue(all(0 < len(page) <= limit for page in pages))
        self.assertEqual([len(page) for page in self.a.pages("last", "prefix=k&limit=20")], [20, 20])
        self.assertEqual([len(page) for page in self.a.pages("last", "prefix=page")], [3, 2])
        self.assertEqual([key for key, _ in self.a.rows("last", **{"prefix": "k1", "from": "k18", "to": "k3"})], [b"k18", b"k19"])
        self.assertEqual([key for key, _ in self.a.rows("last", **{"prefix": "k1", "from": "a", "to": "k11"})], [b"k10"])
        self.assertEqual(self.a.rows("last", **{"from": "k2", "to": "k1"}), [])
        self.assertEqual(self.a.rows("last", to=""), [])
        parts = [self.a.rows("last", prefix="k", partition=partition) for partition in range(3)]
        self.assertEqual(sorted(key for part in parts for key, _ in part), SOUND[:40])

    def test_a_page_has_whole_keys(self):
        status, body = self.a.get("last", prefix="z-large", limit=1)
        self.assertEqual((status, len(body["rows"]), body["next"]), (200, 100, None))
        self.assertEqual(self.refusal("/state/last?key=z-too-large"), (413, "too_large"))
        status, body = self.a.get("last", prefix="z-t")
        self.assertEqual((status, body["next"]), (413, "z-too-large%00"))
        self.assertEqual(self.a.ask(f"/state/last?prefix=z-t&from={body['next']}")[1]["rows"][0]["key"], "z-two")

    def test_the_token_is_checked_first(self):
        for token in (None, "wrong", TOKEN[:-1], TOKEN + "x", TOKEN * 2):
            for target in ("/state", "/state/last?key=k07", "/state/none", "/state/last?bad"):
                self.assertEqual(self.refusal(target, token=token), (401, "unauthorized"))
        self.assertEqual(self.a.headers["WWW-Authenticate"], "Bearer")
        self.assertEqual(self.refusal("/state", token=None, Authorization=f"Basic {TOKEN}"), (401, "unauthorized"))
        self.assertEqual([self.a.ask(path, token=None)[0] for path in ("/ready", "/metrics", "/states")], [200, 200, 404])
        self.assertEqual(self.a.ask("/state", Host="example.org")[0], 403)

    def test_wrong_requests(self):
        for path in ("/state/", "/state/in", "/state/last/", "/state/last%00"):
            self.assertEqual(self.refusal(path), (404, "no_node"), path)
        for query in ("kye=a", "key=a&key=a", "key", "key=a&to=b", "key=a&prefix=", "key=%zz", "key=%0", "limit=0", "limit=1001",
                      "limit=1%00", "limit=", "partition=-1", "partition=3", "max_age=soon", "max_age=-1s", "%ff%22=1"):
            self.assertEqual(self.refusal("/state/last?" + query), (400, "bad_request"), query)
        self.assertEqual(self.refusal("/state?key=a"), (400, "bad_request"))

    def test_a_failing_reader_harms_no_later_read(self):
        for key, text in (("z-fails", "this row is broken"), ("z-order", "within the bounds"), ("z-writes", "not allowed")):
            self.assertEqual(self.refusal("/state/last?key=" + key), (500, "failed"))
            self.assertIn(text, self.a.text)
            self.assertEqual(self.a.rows("last", key="z-two"), [(b"z-two", 2)])

    def test_max_age(self):
        self.assertEqual(self.refusal("/state/last?key=k07&max_age=0ms"), (503, "too_old"))
        self.assertEqual(self.a.headers["Retry-After"], "1")
        self.assertEqual(self.a.get("last", key="k07", max_age="1h")[0], 200)

    def test_the_request_line_may_have_256_kib(self):
        self.assertEqual(self.a.get("last", key="x" * (256 * 1024 - len("GET /state/last?key= HTTP/1.1")))[0], 200)
        self.assertIn(Port(self.a.port).get("last", key="x" * 400_000)[0], (414, None))

    def test_connections_stay_open(self):
        ports = [Port(self.a.port) for _ in range(40)]
        self.assertEqual({port.ask("/state")[0] for port in ports}, {200})
        sockets = [port.connection.sock for port in ports]
        self.assertEqual({port.ask("/live")[0] for port in ports}, {200})
        self.assertTrue(all(sockets) and sockets == [port.connection.sock for port in ports])
        for port in ports:
            port.connection.close()

    def test_clients_that_take_nothing_hold_neither_worker_nor_probes(self):
        request = f"GET /state/last?key=z-large HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n\r\n"
        slow = []
        for _ in range(10):  # Each answer has 7 MB.
            slow.append(self.enterContext(socket.socket()))
            slow[-1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            slow[-1].connect(("127.0.0.1", self.a.port))
            slow[-1].sendall(request.encode())
            self.assertEqual(slow[-1].recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.refusal("/state/last?key=k07"), (503, "busy"))
        self.assertEqual(self.a.ask("/ready")[0], 200)
        for client in slow:
            client.close()
        self.a.wait(lambda: self.a.rows("last", key="k07"))

    def test_the_state_command_uses_the_reader(self):
        def state(*words, code=0):
            return self.job.call("state", *words, *self.a.words, code=code)
        self.assertEqual(state("get", "last", "k07").stdout, 'k07\t{"n": 7}\n')
        self.assertEqual(state("get", "last", "k0", code=1).stdout, "")
        rows = harness.objects(state("scan", "last", "--to", "z", "--json").stdout)
        self.assertEqual([(bytes_of(row, "key"), bytes_of(row, "value")) for row in rows], [(key, ROWS[key]) for key in SOUND])
        self.assertTrue(all(row["task"] == f"in-{row['partition']}" for row in rows))
        self.assertEqual(state("scan", "last", "--prefix", "k1", "--count", 2).stdout, 'k10\t{"n": 10}\nk11\t{"n": 11}\n')
        self.assertEqual(state("get", "last", "z-too-large").stdout.count("\n"), 100)
        self.assertIn("this row is broken", state("get", "last", "z-fails", code=1).stderr)
        self.assertIn("no store in; there are: last/rows", state("scan", "in", code=2).stderr)


class ShippedOperators(unittest.TestCase):
    def test_open_windows_are_read_before_having_and_select(self):
        hourly = {"use": "aggregate", "by": "value->>'user'", "having": "value->>'total' > 100", "select": ["1 AS one"],
                  "params": {"window": "tumbling", "size": "1h", "grace": "1h", "columns": ["sum(value->>'n') AS total"]}}
        job = self.enterContext(new_job({"hourly": hourly}, partitions=1))
        hour = 3_600_000
        job.produce("in", [{"key": "k", "value": {"user": "ann", "n": n}, "timestamp_ms": ms}
                           for n, ms in ((1, 5), (5, hour), (7, hour + 1), (2, 2 * hour + 1))])
        a = Instance(job)
        a.wait(lambda: a.rows("hourly", key="ann") == [(b"ann", {"window_start": hour, "window_end": 2 * hour, "total": 12}),
                                                       (b"ann", {"window_start": 2 * hour, "window_end": 3 * hour, "total": 2})])
        a.stop()


class TwoInstances(unittest.TestCase):
    def test_with_standby_each_answers_for_all_keys_also_while_tasks_move(self):
        rows = [(b"k%d" % i, i) for i in range(8)]
        job = self.enterContext(new_job({"last": {"use": READABLE}}, partitions=2, state={"standby": "all"}))
        job.produce("in", [{"key": key.decode(), "value": value} for key, value in rows])
        a = Instance(job)
        a.wait(lambda: a.rows("last") == rows)
        b = Instance(job, "b")

        def owners(instance):
            self.assertEqual(instance.rows("last"), rows, instance.text)
            return {part["owner"] for part in instance.get("last")[1]["partitions"]}
        b.wait(lambda: owners(a) == {"a", "b"})
        a.stop()
        b.wait(lambda: owners(b) == {"b"})
        b.stop()

    def test_a_task_that_has_moved_is_not_read(self):
        keys = [f"k{i}" for i in range(8)]
        job = self.enterContext(new_job({"plain": {"use": READABLE}, "each": {"use": READABLE, "per_partition": True},
                                         "grouped": {"use": READABLE, "by": "key"}}, partitions=2))
        job.produce("in", [{"key": key, "value": 1} for key in keys])
        a = Instance(job)
        a.wait(lambda: all(len(a.rows(node) or ()) == 8 for node in ("plain", "grouped")))
        b = Instance(job, "b")
        job.produce("in", [{"key": key, "value": 2} for key in keys])

        def is_shared(node):
            status, body = a.get(node)
            return (status == b.get(node)[0] == 421 and body["partitions"][0]["owner"] == "b"
                    and all([a.rows(node, key=key), b.rows(node, key=key)].count([(key.encode(), 2)]) == 1 for key in keys))
        a.wait(lambda: is_shared("plain") and is_shared("grouped"))
        moved = a.get("plain")[1]["partitions"][0]["partition"]
        self.assertEqual(a.get("plain")[1], {"error": "elsewhere", "text": a.get("plain")[1]["text"],
                                             "partitions": [{"partition": moved, "owner": "b"}]})
        there = [key for key, _ in b.rows("plain", partition=moved)]
        here = [key for key, _ in a.rows("plain", partition=1 - moved)]
        self.assertEqual([a.get("plain", key=key)[0] for key in (here[0], there[0], "absent")], [200, 421, 421])
        self.assertEqual(a.get("each", key=here[0])[0], 421)
        self.assertEqual(sorted(port.get("grouped", key="absent")[0] for port in (a, b)), [200, 421])

        for name in ("plain", "plain/rows"):
            self.assertRegex(job.call("state", "get", name, there[0].decode(), *a.words).stderr,
                             f"old .* has moved .*: grouped_by-{moved}\n$")
        self.assertEqual(job.call("state", "get", "plain", here[0].decode(), *a.words).stderr, "")
        a.stop()
        b.stop()
        self.assertEqual(job.call("state", "scan", "plain", *a.words).stderr, "")


class TheFile(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.environment.update(TOKEN=TOKEN, SHORT="fifteen-bytes--")
        self.good = topology({"last": {"use": READABLE}})

    def test_mistakes_name_place_and_cure(self):
        other = {**self.good["operators"], "copy": {"use": "filter", "from": "last", "params": {"field": "a", "equals": "b"}}}
        for keys, text in (({"http": "off"}, '$.queries: expected the key "http"'),
                           ({"http": "*:8080", "queries": {"nodes": ["last"]}}, '$.queries: expected the key "token"'),
                           ({"http": "*:8080"}, 'write "http_tls": "off"'),
                           ({"http_tls": "on"}, 'an object or "off"'),
                           ({"queries": {"nodes": ["last"], "token": {"env": "SHORT"}}}, "a token of at least 16 bytes"),
                           ({"queries": {"nodes": ["last"], "token": TOKEN}}, "expected a secret"),
                           ({"queries": {}}, 'expected the key "nodes"'),
                           ({"queries": {"nodes": ["lst"]}}, 'did you mean "last"'),
                           ({"queries": {"nodes": ["last", "last"]}}, "twice"),
                           ({"queries": {"nodes": ["copy"]}, "operators": other}, "cannot be read")):
            self.job.write({**self.good, **keys})
            said = self.job.check(code=2)
            self.assertIn(text, said)
            self.assertFalse(TOKEN in said or "fifteen" in said, said)

    def test_the_option_http_cannot_open_the_state_to_all(self):
        self.job.write({**self.good, "queries": {"nodes": ["last"]}})
        self.job.check()
        self.assertIn('expected the key "token"', self.job.run("--http", "*:1", code=2))

    def test_the_state_travels_unencrypted_only_if_the_file_says_so(self):
        self.job.write(self.good)
        self.assertIn("http_tls", self.job.run("--http", "*:1", code=2))
        self.job.write({**self.good, "http": "*:8080"})
        self.job.check("--strict", "--set", "http_tls=off")
        self.job.write({**self.good, "http": "*:8080", "http_tls": "off"})
        self.job.check("--strict")
        self.job.check("--set", "http_tls.certificate=a.pem", "--set", "http_tls.key=a.key")

    def test_an_instance_that_has_no_broker_is_not_ready_to_be_read(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            servers = f"127.0.0.1:{silent.getsockname()[1]}"
            self.job.write({**self.good, "queries": {"nodes": "last"},
                            "broker": {"kind": "kafka", "properties": {"bootstrap.servers": servers}}})
            a = Instance(self.job)
            a.wait(lambda: a.ask("/state", token=None)[0] == 200)
            status, body = a.ask("/state/last", token=None)
            self.assertEqual((status, body["error"], a.headers["Retry-After"]), (503, "restoring", "1"))
            a.connection.close()

    def test_without_queries_there_are_no_routes(self):
        self.job.write({name: part for name, part in self.good.items() if name != "queries"})
        self.job.create_topics()
        a = Instance(self.job)
        a.wait(lambda: a.ask("/ready")[0] == 200)
        self.assertEqual([a.ask(path)[0] for path in ("/state", "/state/last")], [404, 404])
        a.stop()


if __name__ == "__main__":
    unittest.main()
