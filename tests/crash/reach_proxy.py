# SPDX-License-Identifier: Apache-2.0
"""A proxy between one instance and a server, which lets a fault meet a write."""
import contextlib
import http.client
import http.server
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        """Address and headers stay as they are, because S3 checks their signature."""
        with contextlib.closing(http.client.HTTPConnection(self.server.upstream, timeout=120)) as connection:
            connection.request(self.command, self.path, self.body, dict(self.headers))
            answer = connection.getresponse()
            return answer.status, answer.read()

    def serve(self):
        size = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(size)
        self.close_connection = len(self.body) < size or (self.command != "GET" and self.server.intercept(self.forward))
        if not self.close_connection:
            status, body = self.forward()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def handle(self):
        with contextlib.suppress(ConnectionError):  # The instance was killed.
            super().handle()

    def log_message(self, *_):
        pass


class Proxy(http.server.ThreadingHTTPServer):
    """Each write goes to `intercept(forward)`. If that returns True, the instance gets no answer, and the server gets the
    request only if and when `forward` is called."""

    def __init__(self, url, intercept):
        super().__init__(("127.0.0.1", 0), Handler)
        self.upstream, self.intercept = url.removeprefix("http://"), intercept
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
