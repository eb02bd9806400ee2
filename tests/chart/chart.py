#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Installs the Helm chart on a real API server, and runs the pods that Kubernetes makes of it on a real Kafka."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
import uuid

import harness
from control_plane import ControlPlane
from pods import Pod

CHART = str(harness.ROOT / "chart")
PAGE = (harness.ROOT / "docs/operate/kubernetes.md").read_text(encoding="utf-8")
KAFKA = os.environ.get("LEAT_KAFKA") or (harness.BUILD / "kafka_address").read_text()
TOKEN = "a token of enough bytes"
# YAML, Helm or Kubernetes would read each of these as something else if the chart did not take care.
AWKWARD = ["no", "1e3", "010", "null", "", "a: b # c", "x\n---\nkind: Pod\n", "  indented\r\n\tline\n\n", "{{ .Release.Name }}",
           "$(LEAT_POD) $$ ${A}", "\"'\\", "<no value>", "*a &b !c", "\ufeffé \U0001f600 \u2028"]


def encoded(data):
    return base64.b64encode(data).decode()


class Chart(harness.TestCase):
    """Each test has a namespace that admits only restricted pods, and names its topics after it."""

    @classmethod
    def setUpClass(cls):
        subprocess.run([harness.ROOT / "scripts/setup", "--chart"], check=True)
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="leat-chart.")))
        cls.cluster = cls.enterClassContext(ControlPlane(cls.folder))
        for kind in ("PodMonitor", "PrometheusRule"):
            cls.cluster.define("monitoring.coreos.com", kind)
        for name, text in re.findall(r"^```\w+ (\S+)\n(.*?)^```", PAGE, re.S | re.M):
            (cls.folder / name).write_text(text, encoding="utf-8")

    def setUp(self):
        super().setUp()
        self.namespace = f"n{uuid.uuid4().hex[:8]}"
        self.core = f"/api/v1/namespaces/{self.namespace}"
        self.cluster.create("/api/v1/namespaces", {
            "metadata": {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        harness.wait_until(lambda: self.cluster.get(f"{self.core}/serviceaccounts")["items"], self.cluster.logs)
        self.input, self.output = f"{self.namespace}.in", f"{self.namespace}.out"
        self.on_kafka = {"application": self.namespace, "broker.properties": {"bootstrap.servers": KAFKA}}

    def install(self, values, *words, name="orders", code=0):
        text = json.dumps(values, ensure_ascii=False).replace("\x85", r"\u0085").replace("\u2028", r"\u2028")
        (self.folder / "test.json").write_text(text, encoding="utf-8")
        printed = self.cluster.helm("upgrade", "--install", name, CHART, "-n", self.namespace, *words, "-f", "test.json",
                                    code=code)
        self.assertNotIn("Warning", printed)
        return printed

    def get(self, group, kind, name="orders"):
        return self.cluster.get(f"/apis/{group}/namespaces/{self.namespace}/{kind}/{name}")

    def runnable(self, pod):
        made = Pod(self.cluster, pod)
        self.addCleanup(made.kill)
        return made

    def pods(self, count):
        """No pod ever becomes ready for Kubernetes, so the second one exists only if they start in parallel."""
        harness.wait_until(lambda: len(self.cluster.get(f"{self.core}/pods")["items"]) == count, self.cluster.logs)
        return [self.runnable(pod) for pod in self.cluster.get(f"{self.core}/pods")["items"]]

    def selected(self, labels):
        selector = ",".join(f"{name}%3D{value}" for name, value in labels.items())
        return [pod["metadata"]["name"] for pod in self.cluster.get(f"{self.core}/pods?labelSelector={selector}")["items"]]

    def create_topics(self):
        self.job.write({"application": self.namespace, "broker": {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}},
                        "sources": {"in": {"topic": self.input}}, "sinks": {"out": {"topic": self.output, "from": "in"}}})
        self.job.create_topics(partitions=4)

    def start(self, pods):
        for pod in pods:
            pod.start()
        for pod in pods:
            harness.wait_until(lambda pod=pod: pod.passes("livenessProbe") and pod.passes("readinessProbe"), pod.log.read_text)

    def order_from_all(self, total):
        """Each of 20 customers orders for 5, and must then have this total."""
        def totals():
            rows = [json.loads(record["value"]) for record in self.job.consume(self.output)]
            return {row["customer"]: row["total"] for row in rows}

        self.job.produce(self.input, [{"key": f"k{n}", "value": {"customer": f"c{n}", "amount": 5}} for n in range(20)])
        harness.wait_until(lambda: totals() == {f"c{n}": total for n in range(20)}, totals)

    def backup_pod(self):
        self.cluster.create(f"{self.core}/persistentvolumeclaims", {
            "metadata": {"name": "backups"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        template = self.get("batch/v1", "cronjobs", "orders-backup")["spec"]["jobTemplate"]["spec"]["template"]
        template["metadata"]["name"] = "backup"
        return self.runnable(self.cluster.create(f"{self.core}/pods", template))

    def test_the_job_of_the_manual_runs_as_two_instances_and_is_backed_up(self):
        self.create_topics()
        words = re.search(r"^helm upgrade --install orders chart (.*)", PAGE, re.M)[1].split()
        self.install({"job": {"set": {**self.on_kafka, "sources.orders.topic": self.input, "sinks.totals.topic": self.output}}},
                     *words, "-f", "backup.yaml")
        pods = self.pods(2)
        self.start(pods)

        def statuses():
            return [json.loads(pod.ask("/status.json")[1]) for pod in pods]

        harness.wait_until(lambda: [len(status["tasks"]) for status in statuses()] == [4, 4], statuses)
        self.assertEqual([status["instance"] for status in statuses()], ["orders-0", "orders-1"])
        self.order_from_all(5)
        idle = {"partitions": 8, "partitions_here": 4, "lag": 0, "lag_packs": 0, "lag_ms": 0}
        harness.wait_until(lambda: [status["job"] for status in statuses()] == [idle, idle], statuses)
        self.assertIn("leat_ready{", pods[0].ask("/metrics")[1])
        pods[0].process.terminate()
        pods[0].wait()
        self.start(pods[:1])
        self.order_from_all(10)

        backup = self.backup_pod()
        backups = backup.root / "var/lib/leat-backups/orders"
        for name in ["unfinished", *(f"backup-2020010{day}" for day in range(1, 8))]:
            (backups / name).mkdir(parents=True)
        backup.start()
        backup.wait()
        self.assertRegex(backup.log.read_text(), r"4 partitions, 2\d entries of state")
        kept = sorted(backups.iterdir())
        self.assertEqual([path.name for path in kept[:-1]], [f"backup-2020010{day}" for day in range(2, 8)])
        self.assertRegex(kept[-1].name, r"^backup-\d{8}T\d{6}Z$")
        self.assertTrue(list(kept[-1].iterdir()))
        for pod in [*pods, backup]:
            self.assertEqual(pod.written_outside_volumes(), [])

        service = self.cluster.get(f"{self.core}/services/{pods[0].pod['spec']['subdomain']}")
        budget = self.get("policy/v1", "poddisruptionbudgets")
        for labels in (service["spec"]["selector"], budget["spec"]["selector"]["matchLabels"],
                       pods[0].pod["spec"]["topologySpreadConstraints"][0]["labelSelector"]["matchLabels"]):
            self.assertEqual(self.selected(labels), ["orders-0", "orders-1"])

    def test_plugins_come_from_the_image_and_the_values_and_secrets_from_kubernetes(self):
        self.create_topics()
        for name, data in {"port": {"pem": (self.folder / "api.pem").read_bytes(), "key": (self.folder / "api.key").read_bytes(),
                                    "token": TOKEN.encode()}, "names": {"OUTPUT": self.output.encode()}}.items():
            self.cluster.create(f"{self.core}/secrets",
                                {"metadata": {"name": name}, "data": {key: encoded(value) for key, value in data.items()}})
        self.install({
            "image": "mine", "replicas": 1, "http": {"port": 9400, "tls": True}, "secrets": ["port"], "envSecrets": ["names"],
            "env": {"INPUT": self.input},
            "job": {"binaryFiles": {"words.so": encoded((harness.BUILD / "operators/split.so").read_bytes())},
                    "set": {**self.on_kafka, "commit.records": 10000000,
                            "http_tls": {"certificate": "/etc/leat-secrets/port/pem", "key": "/etc/leat-secrets/port/key"},
                            "queries": {"nodes": ["count"], "token": {"file": "/etc/leat-secrets/port/token"}}}}})
        (pod,) = self.pods(1)
        image = pod.root / "etc/leat"
        shutil.copy(harness.BUILD / "operators/aggregate.so", image / "count.so")
        (image / "topology.json").write_text(json.dumps({
            "application": "words", "instance": "same", "http": 8080, "broker": {"kind": "local"},
            "sources": {"lines": {"topic": "${INPUT}"}},
            "operators": {"words": {"use": "./words.so", "from": "lines"},
                          "count": {"use": "./count.so", "from": "words", "by": "key", "params": {"function": "count"}}},
            "sinks": {"counts": {"topic": "${OUTPUT}", "from": "count"}}}))
        self.start([pod])
        self.job.produce(self.input, [{"value": "to be or not to be"}])
        harness.wait_until(lambda: len(self.job.consume(self.output)) == 6, pod.log.read_text)
        self.assertEqual(pod.ask("/state", "HTTPS")[0], 401)
        self.assertEqual(pod.ask("/state", "HTTPS", Authorization=f"Bearer {TOKEN}")[0], 200)
        self.assertEqual(json.loads(pod.ask("/status.json", "HTTPS")[1])["instance"], "orders-0")
        self.assertCountEqual(pod.written_outside_volumes(), ["count.so", "topology.json"])

    def test_values_stay_text(self):
        texts = {f"t{number}": text for number, text in enumerate(AWKWARD)} | {"y": "a name that is a boolean"}
        self.install({"image": "1.10", "replicas": 1, "env": texts, "podAnnotations": texts, "nodeSelector": {"on": "true"},
                      "secrets": ["123"], "volume": {"storageClass": "null"},
                      "job": {"name": "true", "text": "".join(AWKWARD), "files": texts, "set": texts}}, name="no")
        (pod,) = self.pods(1)
        self.assertEqual(pod.variables(), texts | {"LEAT_POD": "no-0"})
        self.assertLessEqual({f"{name}={text}" for name, text in texts.items()}, set(pod.command()))
        self.assertLessEqual(texts.items(), pod.pod["metadata"]["annotations"].items())
        self.assertEqual(pod.get("configmaps", "no")["data"], texts | {"true": "".join(AWKWARD)})
        self.assertEqual((pod.container["image"], pod.pod["spec"]["nodeSelector"]), ("1.10", {"on": "true"}))
        self.assertEqual(pod.get("persistentvolumeclaims", "state-no-0")["spec"]["storageClassName"], "null")

    def test_an_edit_of_the_job_restarts_the_pods_and_more_replicas_do_not(self):
        def template(text, replicas):
            self.install({"image": "leat", "replicas": replicas, "job": {"text": text}})
            return self.get("apps/v1", "statefulsets")["spec"]["template"]

        first = template("a", 1)
        self.assertEqual(template("a", 2), first)
        self.assertNotEqual(template("b", 2), first)

    def test_monitoring_and_autoscaling(self):
        self.install({"image": "leat", "monitoring": {"podMonitor": True, "alerts": True, "labels": {"release": "1"}}},
                     "-f", "autoscaling.yaml")
        (pod,) = self.pods(1)  # The autoscaler would add the second one.
        monitor = self.get("monitoring.coreos.com/v1", "podmonitors")
        self.assertEqual(monitor["metadata"]["labels"]["release"], "1")
        self.assertEqual(self.selected(monitor["spec"]["selector"]["matchLabels"]), [pod.name])
        self.assertEqual(pod.pod["metadata"]["labels"][monitor["spec"]["jobLabel"]], "leat")
        self.assertEqual(monitor["spec"]["podMetricsEndpoints"][0]["port"], pod.container["ports"][0]["name"])
        # The alerts pass their own tests as the API server has stored them.
        self.job.write_file("leat.rules.yml", json.dumps(self.get("monitoring.coreos.com/v1", "prometheusrules")["spec"]))
        tests = shutil.copy(harness.ROOT / "examples/monitoring/leat.rules.test.yml", self.job.folder)
        subprocess.run(["promtool", "test", "rules", tests], check=True)
        scaler = self.get("autoscaling/v2", "horizontalpodautoscalers")["spec"]
        target = scaler["scaleTargetRef"]
        self.assertEqual(self.get(target["apiVersion"], "statefulsets", target["name"])["kind"], target["kind"])
        self.assertEqual(scaler["metrics"][0]["pods"]["target"]["averageValue"], "500m")
        self.assertIn(f"as: {scaler['metrics'][0]['pods']['metric']['name']} ", PAGE)

    def test_wrong_values_are_named(self):
        self.cluster.helm("lint", "--strict", CHART, "-f", "orders.yaml", "-f", "backup.yaml", "-f", "autoscaling.yaml")
        for values, message in [({"image": ""}, "Set `image`"), ({"replica": 3}, "'replica' not allowed"),
                                ({"env": {"A": 1.10}}, "/env/A"), ({"job": {"name": "../a: b"}}, "/job/name"),
                                ({"backup": {"enabled": True}}, "Set `backup.claim`"), ({"backup": {"keep": 0}}, "/backup/keep"),
                                ({"job": {"text": "a\x85b"}}, "U+0085")]:
            self.assertIn(message, self.install({"image": "leat", **values}, code=1))
        self.assertIn("Choose a release name", self.install({"image": "leat"}, name="a" * 46, code=1))

    def test_a_password_in_the_values_is_refused(self):
        def text(password):
            return json.dumps({"broker": {"properties": {"sasl.password": password}}}, indent=1)

        for place, values in [("job.text", {"job": {"text": text("hunter2")}}),
                              ("job.text", {"job": {"text": "SET broker.properties.sasl.password = 'hunter2';"}}),
                              ("job.set", {"job": {"set": {"sinks.out.params.password": "hunter2"}}}),
                              ("job.set", {"job": {"set": {"sinks.out.params.url": "postgresql://ann:hunter2@db/shop"}}}),
                              ("env", {"env": {"DATABASE": "host=db password=hunter2"}}),
                              ("env", {"env": {"DATABASE": "password=hunter2 host=db"}}),
                              ("env", {"env": {"DATABASE": "postgresql://db/shop?user=ann&password=hunter2"}}),
                              ("job.set", {"job": {"set": {"sinks.out.params.password": 1234}}}),
                              ("job.files.a.json", {"job": {"files": {"a.json": text("hunter2")}}}),
                              ("job.binaryFiles.a.json",
                               {"job": {"binaryFiles": {"a.json": base64.b64encode(text("hunter2").encode()).decode()}}}),
                              ("env", {"env": {"KAFKA_PASSWORD": "hunter2"}})]:
            said = self.install({"image": "leat", **values}, code=1)
            self.assertIn(f"`{place}` has a password", said)
            self.assertNotIn("hunter2", said)
        self.install({"image": "leat", "env": {"PASSWORD_FILE": "/etc/leat-secrets/db/password", "URL": "redis://ann@db:6379"},
                      "job": {"text": text({"env": "KEY"}) + text("${KEY}"), "set": {"a.password": {"file": "a"}}}})

    def test_what_only_looks_like_a_password_is_installed(self):
        self.install({"image": "leat", "env": {"URL": "redis://${USER:-leat}@db"},
                      "job": {"text": None, "set": {"a.password": '{"env":"KEY"}'}}})

    def test_the_refusal_names_the_value_that_lifts_it(self):
        values = {"image": "leat", "job": {"text": "SELECT * FROM users WHERE has_password = 'yes';"}}
        self.assertIn("set `refusePasswords` to false", self.install(values, code=1))
        self.install({**values, "refusePasswords": False})


if __name__ == "__main__":
    unittest.main()
