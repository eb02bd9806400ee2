# SPDX-License-Identifier: Apache-2.0
"""The destinations of the sinks with batch intents, for outlets.py. Their hand-written loop is raw_http.c.

Each sink meets its real server, and one that only answers. The second shows Leat's own CPU time, which a slow server would hide.
"""

import base64
import collections
import contextlib
import gzip
import http.server
import json
import os
import re
import shutil
import threading
import urllib.error
import urllib.request
from collections.abc import Iterable, Iterator
from typing import Any

from measure import ROOT, command, cpu_seconds
from outlets import Database, Way

Payment = tuple[int, int]  # its id and its amount
FILE_BATCH = 100000  # 2.6 MB of lines, which is still far below the default of `files`
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url: str, method: str = "GET", body: Any = None) -> bytes:
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), method=method,
                                     headers={"Content-Type": "application/json", "Accept": "application/json"})
    with OPENER.open(request) as answer:
        return bytes(answer.read())


def of_lines(text: bytes) -> Iterator[Payment]:
    return ((line["id"], line["amount"]) for line in map(json.loads, text.splitlines()) if "amount" in line)


def of_cells(text: bytes) -> Iterator[Payment]:
    for row in json.loads(text)["Row"]:
        cells = {base64.b64decode(cell["column"]): int(base64.b64decode(cell["$"])) for cell in row["Cell"]}
        yield cells[b"d:id"], cells[b"d:amount"]


class Destination(Database):
    """`kind` is that of raw_http.c, and `address` where it writes now."""
    program, kind, address = "raw_http", "", ""
    ways = (Way("a line", None, None, "each", "value"),)

    @property
    def where(self) -> str:
        return f"{self.kind}={self.address}"

    def read(self) -> Iterable[Payment]:
        raise NotImplementedError

    def ask(self, _: None) -> collections.Counter[int]:
        amounts = collections.Counter[int]()
        for number, amount in self.read():
            amounts[number] += amount
        return amounts


class Folder(Destination):
    name, use, kind, aim, part = "folder", "files", "folder", 0.8, 4.0
    batch = FILE_BATCH

    def __init__(self, bench: Any) -> None:
        self.folder = bench.work / "lake"
        self.address = str(self.folder)
        self.params = {"folder": self.address}

    def begin(self) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir()

    def read(self) -> Iterable[Payment]:
        return (payment for file in self.folder.iterdir() for payment in of_lines(gzip.decompress(file.read_bytes())))


class Served(Destination):
    """On a server of scripts/servers, of this benchmark alone."""
    server = ""

    def __init__(self, bench: Any) -> None:
        self.bench, self.directory = bench, bench.work / self.server
        os.chmod(bench.work, 0o755)  # A server may be another user's.
        self.address = self.url = self.script("up").splitlines()[-1]

    def script(self, what: str) -> str:
        return str(command(ROOT / "scripts/servers", what, self.server, "--directory", self.directory,
                           "--port", self.bench.options.port + 10))

    def cpu(self) -> float:
        """That of its whole process group, since a launcher may be its parent."""
        pids = command("pgrep", "-g", (self.directory / "pid").read_text().strip()).split()
        return float(sum(map(cpu_seconds, pids)))

    def close(self) -> None:
        self.script("down")


class S3(Served):
    name, use, kind, server, part = "s3", "files", "s3", "seaweedfs", 4.0
    batch = FILE_BATCH

    @property
    def params(self) -> dict[str, Any]:
        os.environ["LEAT_BENCH_SECRET"] = "leat-secret"
        return {"url": self.address, "aws_region": "us-east-1", "user": "leat", "password": {"env": "LEAT_BENCH_SECRET"}}

    def begin(self) -> None:
        self.address = f"{self.url}/leat/{self.bench.fresh('run')}"

    def read(self) -> Iterable[Payment]:
        listing = fetch(f"{self.url}/leat?prefix={self.address.rpartition('/')[2]}/").decode()
        return (payment for key in re.findall("<Key>(.*?)</Key>", listing)
                for payment in of_lines(gzip.decompress(fetch(f"{self.url}/leat/{key}"))))


class Search(Served):
    name, use, kind, server, part = "opensearch", "elasticsearch", "elasticsearch", "opensearch", 1 / 4
    ways = (Way("a document", None, None, "each", "row"),)

    @property
    def params(self) -> dict[str, Any]:
        return {"url": self.address, "index": "bench", "id": ":value.id"}

    def begin(self) -> None:
        fetch(f"{self.url}/bench?ignore_unavailable=true", "DELETE")
        fetch(f"{self.url}/bench", "PUT", {"settings": {"number_of_replicas": 0}})

    def read(self) -> Iterable[Payment]:
        fetch(f"{self.url}/bench/_refresh", "POST")
        page = json.loads(fetch(f"{self.url}/bench/_search?scroll=1m&size=10000&sort=_doc"))
        while page["hits"]["hits"]:
            yield from ((hit["_source"]["id"], hit["_source"]["amount"]) for hit in page["hits"]["hits"])
            page = json.loads(fetch(f"{self.url}/_search/scroll", "POST", {"scroll": "1m", "scroll_id": page["_scroll_id"]}))


class Hbase(Served):
    name, use, kind, server, part = "hbase", "hbase", "hbase", "hbase", 1 / 4
    ways = (Way("a row", None, None, "each", "row"),)

    @property
    def params(self) -> dict[str, Any]:
        return {"url": self.address, "table": "bench", "family": "d", "row": ":value.id"}

    def begin(self) -> None:
        with contextlib.suppress(urllib.error.HTTPError):  # At first there is no table.
            fetch(f"{self.url}/bench/schema", "DELETE")
        fetch(f"{self.url}/bench/schema", "PUT", {"ColumnSchema": [{"name": "d"}]})

    def read(self) -> Iterable[Payment]:
        """In ten parts, since the gateway builds each answer in its memory."""
        return (payment for digit in range(10) for payment in of_cells(fetch(f"{self.url}/bench/{digit}*")))


# ---- A server that only answers ----

class Answers(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize, disable_nagle_algorithm = "HTTP/1.1", 0, True
    server: Any

    def answer(self, text: bytes) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(text), text))

    def do_GET(self) -> None:
        """This suits both a table's schema and the question what an index is."""
        self.answer(b'{"ColumnSchema":[{"name":"d"}]}')

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.bodies.append(body)
        items = [b'{"index":{"status":201}}'] * (body.count(b"\n") // 2) if "_bulk" in self.path else []
        self.answer(b'{"errors":false,"items":[%s]}' % b",".join(items))

    def do_POST(self) -> None:
        self.do_PUT()


class Idle(Destination):
    """It keeps the bodies, which are read after the run. Only the client's CPU time has an aim: 1.5 times the loop's."""
    aim, compared, part = round(1 / 1.5, 2), (("client", "client CPU"),), 2.0

    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.listener: Any = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answers)
        threading.Thread(target=self.listener.serve_forever, daemon=True).start()
        self.address = f"http://127.0.0.1:{self.listener.server_port}"

    def begin(self) -> None:
        self.listener.bodies = []

    def read(self) -> Iterable[Payment]:
        parse = of_cells if self.kind == "hbase" else of_lines
        texts = map(gzip.decompress, self.listener.bodies) if self.kind == "s3" else self.listener.bodies
        return (payment for text in texts for payment in parse(text))

    def cpu(self) -> float:
        return 0.0

    def close(self) -> None:
        self.listener.shutdown()
        self.listener.server_close()


class IdleS3(Idle, S3):
    name = "s3-idle"


class IdleSearch(Idle, Search):
    name = "opensearch-idle"


class IdleHbase(Idle, Hbase):
    name = "hbase-idle"


class IdleBatch(Idle):
    name, use, kind = "http_batch-idle", "http_batch", "http_batch"
    delivery = "at_least_once"

    @property
    def params(self) -> dict[str, Any]:
        return {"url": self.address}


DESTINATIONS = (Folder, S3, IdleS3, Search, IdleSearch, Hbase, IdleHbase, IdleBatch)
