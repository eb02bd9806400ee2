# SPDX-License-Identifier: Apache-2.0
"""Leat asks a login server for a token if the system or https.ca.location trusts it, and not otherwise."""
import http.server
import json
import os
import socket
import ssl
import subprocess
import threading

requests = []


class Login(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        requests.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_error(401)

    def log_message(self, *_):
        pass


def is_asked(properties, code=1, **variables):
    properties = {"bootstrap.servers": f"127.0.0.1:{broker.getsockname()[1]}", "security.protocol": "SASL_SSL",
                  "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.client.id": "job",
                  "sasl.oauthbearer.client.secret": "a-secret",
                  "sasl.oauthbearer.token.endpoint.url": f"https://127.0.0.1:{server.server_port}/", **properties}
    setting = "broker=" + json.dumps({"kind": "kafka", "properties": properties})
    requests.clear()
    done = subprocess.run(["topology", "run", "hourly.json", "--set", setting], env={"PATH": os.environ["PATH"], **variables},
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code and ".ca.location" in done.stderr, done
    return bool(requests)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("login.pem", "login.key")
server, broker = http.server.HTTPServer(("127.0.0.1", 0), Login), socket.create_server(("127.0.0.1", 0))
server.socket = context.wrap_socket(server.socket, server_side=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
assert is_asked({})
assert not is_asked({}, SSL_CERT_FILE="other.pem")
assert is_asked({"https.ca.location": "login.pem"}, SSL_CERT_FILE="other.pem")
assert not is_asked({"https.ca.location": "absent.pem"}, code=2)
assert not is_asked({"ssl.ca.location": "absent.pem"}, code=2, SSL_CERT_FILE="other.pem")
