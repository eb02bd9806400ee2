# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes without nodes, on loopback: etcd, the API server, and the controllers that make the pods of a StatefulSet."""
import http.client
import json
import os
import secrets
import socket
import ssl
import subprocess

import harness

TOOLS = harness.ROOT / "build" / "tools"


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class ControlPlane:
    """Its programs get none of the caller's environment, so they cannot find another cluster or a proxy."""

    def __init__(self, folder):
        self.folder, self.port, self.token, self.processes = folder, free_port(), secrets.token_hex(16), []
        self.environment = {"HOME": str(folder), "KUBECONFIG": str(folder / "kubeconfig"), "PATH": os.defpath}

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.kill()
            process.wait()

    def start(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-out", "api.pem", "-keyout", "api.key"],
                       cwd=self.folder, check=True, capture_output=True)
        address = f"https://127.0.0.1:{self.port}"
        (self.folder / "tokens").write_text(f"{self.token},test,test,system:masters\n")
        (self.folder / "kubeconfig").touch(0o600)
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": address, "certificate-authority": "api.pem"}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        clients, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.launch("etcd/bin/etcd", "--data-dir=etcd", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}",
                    f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}")
        self.launch("kubernetes/bin/kube-apiserver", f"--etcd-servers={clients}", "--bind-address=127.0.0.1",
                    "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={self.port}",
                    "--tls-cert-file=api.pem", "--tls-private-key-file=api.key", "--token-auth-file=tokens",
                    "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24",
                    f"--service-account-issuer={address}",
                    "--service-account-key-file=api.pem", "--service-account-signing-key-file=api.key")
        harness.wait_until(self.is_ready, self.logs)
        self.launch("kubernetes/bin/kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0",
                    "--leader-elect=false", "--controllers=statefulset,serviceaccount,disruption")

    def launch(self, program, *words):
        with open(self.folder / f"{os.path.basename(program)}.log", "wb") as log:
            self.processes.append(subprocess.Popen([TOOLS / program, *words], cwd=self.folder, env=self.environment,
                                                   stdout=log, stderr=log))

    def logs(self):
        return "\n".join(f"{log.name}:\n{log.read_text()[-3000:]}" for log in self.folder.glob("*.log"))

    def is_ready(self):
        assert all(process.poll() is None for process in self.processes), self.logs()
        try:
            return self.request("GET", "/readyz")[0] == 200
        except ConnectionError:
            return False

    def request(self, method, path, body=None):
        trust = ssl.create_default_context(cafile=self.folder / "api.pem")
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=harness.HANG_SECONDS, context=trust)
        try:
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def get(self, path):
        status, text = self.request("GET", path)
        assert status == 200, text
        return json.loads(text)

    def create(self, path, body):
        status, text = self.request("POST", f"{path}?fieldValidation=Strict", body)
        assert status == 201, text
        return json.loads(text)

    def define(self, group, kind):
        """Adds a kind of object that takes any fields."""
        plural, schema = f"{kind.lower()}s", {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
        self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}})
        harness.wait_until(lambda: self.request("GET", f"/apis/{group}/v1/{plural}")[0] == 200, self.logs)

    def helm(self, *words, code=0):
        """Returns all that it prints."""
        done = subprocess.run([TOOLS / "helm/bin/helm", *words], cwd=self.folder, env=self.environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.HANG_SECONDS, check=False)
        assert done.returncode == code, done.stdout
        return done.stdout
