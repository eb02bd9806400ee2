# SPDX-License-Identifier: Apache-2.0
"""Runs a pod of the API server as a local process, with the files, variables and command that a node would give it.

A folder stands for the container's file system, and a free port of 127.0.0.1 for its port.
"""
import base64
import http.client
import os
import re
import ssl
import subprocess

import harness
from control_plane import free_port


def expand(text, variables):
    """Kubernetes replaces $(NAME) if it knows the variable, and $$ by $."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]), text)


class Pod:
    def __init__(self, cluster, pod):
        self.cluster, self.pod, self.port, self.process = cluster, pod, free_port(), None
        self.name, self.namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        (self.container,) = pod["spec"]["containers"]
        self.root = cluster.folder / "pods" / self.namespace / self.name
        self.log = self.root.with_suffix(".log")
        (self.root / "etc/leat").mkdir(parents=True, exist_ok=True)

    def get(self, kind, name):
        return self.cluster.get(f"/api/v1/namespaces/{self.namespace}/{kind}/{name}")

    def secret(self, name):
        return {key: base64.b64decode(data) for key, data in self.get("secrets", name)["data"].items()}

    def files_of(self, volume):
        """Returns the files by name, and their mode."""
        if "configMap" in volume:
            found = self.get("configmaps", volume["configMap"]["name"])
            files = {key: text.encode() for key, text in found.get("data", {}).items()}
            files |= {key: base64.b64decode(data) for key, data in found.get("binaryData", {}).items()}
            return files, volume["configMap"]["defaultMode"]
        if "secret" in volume:
            # On a node the file belongs to root, and only then may its group read it.
            mask = 0o700 if os.geteuid() else 0o777
            return self.secret(volume["secret"]["secretName"]), volume["secret"]["defaultMode"] & mask
        if "persistentVolumeClaim" in volume:
            self.get("persistentvolumeclaims", volume["persistentVolumeClaim"]["claimName"])
        return {}, 0

    def mount(self):
        volumes = {volume["name"]: volume for volume in self.pod["spec"]["volumes"]}
        for mount in self.container["volumeMounts"]:
            files, mode = self.files_of(volumes[mount["name"]])
            place = self.root / mount["mountPath"][1:]
            if "subPath" in mount:
                placed = {place: files[mount["subPath"]]}
            else:
                place.mkdir(parents=True, exist_ok=True)
                placed = {place / name: content for name, content in files.items()}
            for path, content in placed.items():
                path.unlink(missing_ok=True)
                path.write_bytes(content)
                path.chmod(mode)

    def variables(self):
        found = {}
        for source in self.container.get("envFrom", []):
            found |= {key: data.decode() for key, data in self.secret(source["secretRef"]["name"]).items()}
        for variable in self.container["env"]:
            if "valueFrom" in variable:
                part, field = variable["valueFrom"]["fieldRef"]["fieldPath"].split(".")
                found[variable["name"]] = self.pod[part][field]
            else:
                found[variable["name"]] = expand(variable.get("value", ""), found)
        return found

    def command(self):
        return [expand(word, self.variables()) for word in self.container["command"]]

    def start(self):
        self.mount()
        ports = {f"*:{port['containerPort']}": f"127.0.0.1:{self.port}" for port in self.container.get("ports", [])}
        words = [ports.get(word) or re.sub("/etc/leat|/var/lib/leat", rf"{self.root}\g<0>", word) for word in self.command()]
        assert "--http" not in words or words[words.index("--http") + 1] in ports.values(), words
        environment = {**self.variables(), "PATH": f"{harness.BUILD}:{os.defpath}", "TMPDIR": str(self.root / "tmp")}
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(words, cwd=self.root, env=environment, stdout=log, stderr=log)

    def wait(self):
        assert self.process.wait(harness.HANG_SECONDS) == 0, self.log.read_text()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def written_outside_volumes(self):
        """The root of a container is read-only, so only the image's files may be here."""
        mounts = [self.root / mount["mountPath"][1:] for mount in self.container["volumeMounts"]]
        return [path.name for path in self.root.rglob("*")
                if not any(path.is_relative_to(mount) or mount.is_relative_to(path) for mount in mounts)]

    def ask(self, path, scheme="HTTP", **headers):
        """Returns the status and the body, or None and "" while the port is closed."""
        assert self.process.poll() is None, self.log.read_text()
        if scheme == "HTTPS":
            trust = ssl.create_default_context(cafile=self.cluster.folder / "api.pem")
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=trust)
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port)
        try:
            connection.request("GET", path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except ConnectionError:
            return None, ""
        finally:
            connection.close()

    def passes(self, probe):
        request = self.container[probe]["httpGet"]
        assert request["port"] in [port["name"] for port in self.container["ports"]]
        return self.ask(request["path"], request["scheme"])[0] == 200
