# SPDX-License-Identifier: Apache-2.0
"""A schema registry on a loopback port, with the parts of Confluent's API that Leat uses."""
import contextlib
import http.server
import json
import re
import select
import socketserver
import ssl
import threading
import urllib.parse


class Registry:
    def __init__(self, context=None):
        self.schemas, self.subjects, self.guids, self.requests = {}, {}, {}, []
        self.trouble = None  # It is a status and a body for every request, or "drop".
        self.answers = {}  # A path with its query, unescaped and without /base, has this status and body.
        self.authorization = None
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.registry = self
        if context is not None:
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'http' if context is None else 'https'}://127.0.0.1:{self.server.server_port}/base"
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def add(self, subject, schema, kind=None, **references):
        """Returns the frame of the new version. Each reference is a name and the subject of which it is version 1."""
        number = len(self.schemas) + 1
        self.schemas[number] = {"schema": schema if isinstance(schema, str) else json.dumps(schema),
                                "references": [{"name": name, "subject": to, "version": 1} for name, to in references.items()],
                                **({"schemaType": kind} if kind else {})}
        self.subjects.setdefault(subject, []).append(number)
        return b"\0" + number.to_bytes(4, "big")

    def answer(self, path, posted):
        if given := self.answers.get(urllib.parse.unquote(path).removeprefix("/base")):
            return given
        if match := re.fullmatch(r"/base/schemas/(ids|guids)/([-\w]+)(\?.*)?", path):
            number = int(match[2]) if match[1] == "ids" else self.guids.get(match[2])
            return (200, self.schemas[number]) if number in self.schemas else (404, {"error_code": 40403, "message": "no schema"})
        match = re.fullmatch(r"/base/subjects/([^/]+)(/versions)?(?:/(\w+))?", path)
        if not match:
            return 404, {"error_code": 404, "message": "HTTP 404 Not Found"}
        subject = urllib.parse.unquote(match[1])
        if posted and match[2]:
            self.add(subject, posted["schema"], posted.get("schemaType"))
        versions = self.subjects.get(subject, [])
        if posted:
            versions = [number for number in versions if self.schemas[number]["schema"] == posted["schema"]]
        elif match[3] != "latest":
            versions = versions[int(match[3]) - 1:int(match[3])]
        if not versions:
            return 404, {"error_code": 40401, "message": "Subject not found."}
        return 200, {"id": versions[-1], **self.schemas[versions[-1]]}


class Refuser(socketserver.BaseRequestHandler):
    """Refuses every client in a handshake of TLS 1.3. The alert is lost if a request has come, as it is in a reset."""

    def handle(self):
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = self.server.context.wrap_bio(incoming, outgoing, server_side=True)
        with contextlib.suppress(ssl.SSLError, OSError):
            while data := self.request.recv(65536):
                incoming.write(data)
                with contextlib.suppress(ssl.SSLWantReadError):
                    tls.do_handshake()
                self.request.sendall(outgoing.read())
        with contextlib.suppress(OSError):
            while select.select([self.request], [], [], 0.2)[0] and (data := self.request.recv(65536)):
                incoming.write(data)
            if incoming.pending < 150:  # The rest of the handshake is shorter, and a request is longer.
                self.request.sendall(outgoing.read())


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        registry = self.server.registry
        posted = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        trouble = registry.trouble
        registry.requests.append(f"{self.command} {self.path}")
        if trouble == "drop":
            return
        if registry.authorization != self.headers.get("Authorization"):
            trouble = 401, {"error_code": 401, "message": "Unauthorized"}
        status, body = trouble or registry.answer(self.path, posted)
        data = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = serve

    def log_message(self, *_):
        pass
