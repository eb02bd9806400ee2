# SPDX-License-Identifier: Apache-2.0
"""Three Kafka nodes, and what their operator does to them.

The job reaches a node through a listener with TLS and client certificates. The test itself uses the plain one.
"""
import json
import pathlib
import socket
import struct
import subprocess
import tempfile
import time

import tls_files
from application import Kafka, expect, wait_until

ELECT_LEADERS, CREATE_PARTITIONS, ALTER_CONFIGS, REASSIGN = 43, 37, 44, 45


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


class Cluster(Kafka):
    def __init__(self):  # The base class would start the nodes without the further listener.
        self.secure, self.nodes, self.host = False, [1, 2, 3], "127.0.0.1"
        self.directory = tempfile.mkdtemp(prefix="leat-kafka.")
        self.port = self.free_port(self.host)
        self.files = pathlib.Path(self.directory, "tls")
        self.files.mkdir()
        tls_files.make(self.files)
        commands = ("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node "
                    "-addext subjectAltName=IP:127.0.0.1 -keyout node.key -out node.pem")
        subprocess.run(["openssl", *commands.split()], cwd=self.files, check=True, capture_output=True)
        self.join("node.keys", "node.key", "node.pem")
        self.join("trusted.pem", "a.pem", "b.pem")
        self.join("client.pem", "a.pem")
        self.join("client.key", "a.key")
        self.tls_ports = self.first_ports = self.unused_ports()

    def unused_ports(self):
        """Kafka appends the number of a node to this one."""
        for ports in range(self.port // 10 + 2, 3200):
            try:
                for node in self.nodes:
                    socket.create_server((self.host, 10 * ports + node)).close()
                return ports
            except OSError:
                continue
        raise AssertionError("no free port")

    def join(self, name, *parts):
        (self.files / "next").write_text("".join((self.files / part).read_text() for part in parts))
        (self.files / "next").chmod(0o600)
        (self.files / "next").replace(self.files / name)

    @property
    def options(self):
        both = f"PLAINTEXT://@HOST@:@PORT@,SSL://@HOST@:{self.tls_ports}@NODE@"
        settings = [f"listeners={both},CONTROLLER://@HOST@:@CONTROLLER_PORT@", f"advertised.listeners={both}",
                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
                    "ssl.client.auth=required", "ssl.keystore.type=PEM", f"ssl.keystore.location={self.files}/node.keys",
                    "ssl.truststore.type=PEM", f"ssl.truststore.location={self.files}/trusted.pem"]
        return ["--nodes", "3", *(word for setting in settings for word in ("--set", setting))]

    @property
    def address(self):
        return self.spec.removeprefix("kafka:")

    def properties(self, user):
        if user == "admin":
            return {"bootstrap.servers": self.address}
        return {"bootstrap.servers": ",".join(f"{self.host}:{self.first_ports}{node}" for node in self.nodes),
                "security.protocol": "SSL", "ssl.ca.location": f"{self.files}/node.pem",
                "ssl.certificate.location": f"{self.files}/client.pem", "ssl.key.location": f"{self.files}/client.key"}

    def topics(self):
        """Maps the name of each topic to its partitions."""
        listed = json.loads(subprocess.check_output(["kcat", "-b", self.address, "-L", "-J"]))
        return {topic["topic"]: topic["partitions"] for topic in listed["topics"]}

    def request(self, key, version, body):
        """Kafka's jars have no tools, so this speaks its protocol. The caller checks the effect."""
        message = struct.pack(">hhih", key, version, 1, 0) + body
        with socket.create_connection((self.host, self.port)) as connection, connection.makefile("rb") as answer:
            connection.sendall(struct.pack(">i", len(message)) + message)
            answer.read(struct.unpack(">i", answer.read(4))[0])

    def restart(self, node):
        self.down(node)
        self.up()

    def elect_preferred_leaders(self):
        def are_preferred():
            self.request(ELECT_LEADERS, 1, struct.pack(">bii", 0, -1, 10_000))
            time.sleep(1)
            return all(one["leader"] == one["replicas"][0]["id"] for topic in self.topics().values() for one in topic)
        wait_until(are_preferred, 60, "the preferred replicas lead")

    def rotate_replicas(self):
        """Each partition of each topic gets another leader."""
        before = self.topics()
        for topic, partitions in before.items():
            moves = b"".join(struct.pack(">ibiiib", one["partition"], 4, *(one["replicas"][at]["id"] for at in (1, 2, 0)), 0)
                             for one in partitions)
            self.request(REASSIGN, 0, struct.pack(">bibb", 0, 10_000, 2, len(topic) + 1) + topic.encode() +
                         bytes([len(partitions) + 1]) + moves + b"\0\0")
        time.sleep(1)
        self.elect_preferred_leaders()
        after = self.topics()
        expect(all(after[topic][0]["replicas"] != before[topic][0]["replicas"] for topic in before), "a topic was not reassigned")

    def add_partition(self, topic):
        count = len(self.topics()[topic]) + 1
        self.request(CREATE_PARTITIONS, 0, struct.pack(">i", 1) + text(topic) + struct.pack(">iiib", count, -1, 10_000, 0))
        wait_until(lambda: len(self.topics()[topic]) == count, 30, f"{topic} has {count} partitions")

    def configure(self, topic, name, value):
        self.request(ALTER_CONFIGS, 0, struct.pack(">ib", 1, 2) + text(topic) + struct.pack(">i", 1) + text(name) + b"\0" +
                     text(value) + b"\0")

    def move_node(self, node):
        """It keeps its new address until its next restart."""
        self.tls_ports = self.unused_ports()
        self.restart(node)
        self.tls_ports = self.first_ports

    def renew_certificate(self, node):
        """The old one then no longer opens that node, as after its expiry."""
        self.join("client.key", "b.key")
        self.join("client.pem", "b.pem")
        self.join("trusted.pem", "b.pem")
        self.restart(node)
