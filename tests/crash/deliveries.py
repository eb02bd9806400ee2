#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What `delivery` promises, counted by an HTTP endpoint: topology runs are killed, answers get lost, the endpoint
refuses records and is busy for a while."""
import argparse
import collections
import http.server
import random
import threading
import time

from application import Application, expect, wait_until

PARTITIONS = 3
REFUSED = 50  # every so many records the endpoint finds one bad


class Endpoint(http.server.ThreadingHTTPServer):
    """Counts each record by its Idempotency-Key. With `trouble` it takes some and does not say so, and takes others
    not at all."""

    def __init__(self, trouble):
        super().__init__(("127.0.0.1", 0), Handler)
        self.trouble, self.random, self.lock = trouble, random.Random(1), threading.Lock()
        self.came = []  # (key, value)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        pass  # a client that was killed


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        value = int(self.rfile.read(int(self.headers["Content-Length"])))
        endpoint = self.server
        with endpoint.lock:
            chance = endpoint.random.random() if endpoint.trouble else 1
            bad = value % REFUSED == 0
            if chance >= 0.01 and not bad:
                endpoint.came.append((self.headers["Idempotency-Key"], value))
        if 0.01 <= chance < 0.02:
            self.close_connection = True  # taken, and the answer is lost
            return
        self.send_response(503 if chance < 0.01 else 422 if bad else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def run(broker, delivery, records, kills, trouble):
    """What came, by value, and the keys in their order."""
    endpoint = Endpoint(trouble)
    application = Application({
        "sources": {"in": {"topic": "in"}},
        "sinks": {"out": {"from": "in", "use": "http", "delivery": delivery, "on_error": "skip",
                          "commit": {"records": 20},  # at_most_once a death loses as many of a partition
                          "params": {"url": f"http://127.0.0.1:{endpoint.server_port}/"}}}}, broker, delivery)
    try:
        topic = application.topic("in")
        application.config["sources"]["in"]["topic"] = topic
        application.write()
        application.create_topic(topic, PARTITIONS)
        application.produce(topic, [f"k{n}\t{n}" for n in range(records)])
        for _ in range(kills):
            before = len(endpoint.came)
            instance = application.start("a")
            wait_until(lambda: len(endpoint.came) > before + 20 or not instance.alive(), 60, "records come")
            time.sleep(endpoint.random.uniform(0, 0.1))
            instance.kill()
        application.drain(seconds=120)
    finally:
        application.close(False)
        endpoint.shutdown()
        endpoint.server_close()
    return collections.Counter(value for _, value in endpoint.came), [key for key, _ in endpoint.came]


def in_order(keys, topic_partitions):
    """First appearances keep the order of their partition."""
    last = {}
    for key in dict.fromkeys(keys):
        partition, offset = key.rsplit("-", 3)[1:3]
        if last.get(partition, -1) > int(offset):
            return False
        last[partition] = int(offset)
    return len(last) == topic_partitions


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--broker", default="local")
    parser.add_argument("--records", type=int, default=3000)
    parser.add_argument("--kills", type=int, default=4)
    options = parser.parse_args()
    wanted = {n for n in range(options.records) if n % REFUSED != 0}

    for delivery in ("at_least_once", "at_most_once"):
        came, keys = run(options.broker, delivery, options.records, 0, False)
        expect(came == collections.Counter(wanted), f"{delivery}: undisturbed it is not exactly once")
        expect(in_order(keys, PARTITIONS), f"{delivery}: out of order")

    came, keys = run(options.broker, "at_least_once", options.records, options.kills, True)
    expect(set(came) == wanted, f"at_least_once: {len(wanted - set(came))} records are missing")
    again = sum(came.values()) - len(came)
    expect(again > 0, "at_least_once: no record came again, so nothing was disturbed")
    expect(in_order(keys, PARTITIONS), "at_least_once: out of order")
    print(f"at_least_once: all {len(wanted)} came, {again} of them again")

    came, _ = run(options.broker, "at_most_once", options.records, options.kills, True)
    expect(max(came.values()) == 1, f"at_most_once: {[n for n, times in came.items() if times > 1][:5]} came twice")
    expect(0 < len(wanted - set(came)) < len(wanted) / 2, f"at_most_once: {len(came)} of {len(wanted)} came")
    print(f"at_most_once: {len(came)} of {len(wanted)} came, each once")


if __name__ == "__main__":
    main()
