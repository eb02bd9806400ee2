# SPDX-License-Identifier: Apache-2.0
"""The destinations of reach.py. Each makes a place of its own on the server, and has:

    plugin, suite, variable   its sink, the cases of the plugin's test that can use a real server, and how they learn its address
    sinks(url)                the params of two sinks
    failing                   a value that makes a failed record in one of them at least
    found(), right(records)   for each sink a list of what the server holds, and of what these keys and values must give
    page(), on_page()         the params that lead the example in the sink's README to this server, and the values that it wrote
"""
import base64
import gzip
import json
import urllib.parse
import urllib.request
import uuid
import xml.etree.ElementTree

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Destination:
    def __init__(self, url):
        self.url, self.place = url, f"reach{uuid.uuid4().hex[:12]}"

    def fetch(self, path, method="GET", body=None):
        headers = {"Accept": "application/json", **({} if body is None else {"Content-Type": "application/json"})}
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(), headers,
                                         method=method)
        with DIRECT.open(request, timeout=120) as answer:
            return answer.read()

    def good(self, records):
        return [(key, value) for key, value in records if value != self.failing]


class SearchEngine(Destination):
    """`last` has a document for each key, and `each` one for each record."""
    plugin, suite, variable = "elasticsearch", "server", "LEAT_SEARCH_URL"
    failing = {"n": "five"}

    def __init__(self, url):
        super().__init__(url)
        for sink in ("last", "each"):  # On a busy machine a late request may be later than a deletion is remembered by default.
            self.fetch(f"/{self.place}-{sink}", "PUT", {"settings": {"gc_deletes": "1h", "max_result_window": 1000000},
                                                        "mappings": {"properties": {"n": {"type": "long"}}}})

    def sinks(self, url):
        return {"last": {"url": url, "index": f"{self.place}-last", "id": ":key"},
                "each": {"url": url, "index": f"{self.place}-each"}}

    def hits(self, index, size=1000000):
        self.fetch(f"/{index}/_refresh", "POST")
        return json.loads(self.fetch(f"/{index}/_search?size={size}"))["hits"]["hits"]

    def found(self):
        return {"last": [(hit["_id"], hit["_source"]) for hit in self.hits(f"{self.place}-last")],
                "each": [hit["_source"] for hit in self.hits(f"{self.place}-each")]}

    def right(self, records):
        records = self.good(records)
        return {"last": [(key, value) for key, value in dict(records).items() if value is not None],
                "each": [value for _, value in records if value is not None]}

    def page(self):
        return {"url": self.url}

    def on_page(self):
        return [hit["_source"] for hit in self.hits("products", 10)]


class HBase(Destination):
    """`fields` has a cell for each field of a key's values, and `whole` one cell with the last value, in another family."""
    plugin, suite, variable = "hbase", "server", "LEAT_HBASE_URL"
    failing = [5]

    def __init__(self, url):
        super().__init__(url)
        self.create(self.place, "fields", "whole")

    def create(self, table, *families):
        self.fetch(f"/{table}/schema", "PUT",
                   {"ColumnSchema": [{"name": family, "KEEP_DELETED_CELLS": "TRUE"} for family in families]})

    def sinks(self, url):
        return {"fields": {"url": url, "table": self.place, "family": "fields"},
                "whole": {"url": url, "table": self.place, "family": "whole", "column": "value"}}

    def cells(self, table):
        """Each is a row, a family, a column and a value."""
        def text(encoded):
            return base64.b64decode(encoded).decode()
        return [(text(row["key"]), *text(cell["column"]).split(":", 1), text(cell["$"]))
                for row in json.loads(self.fetch(f"/{table}/*")).get("Row", []) for cell in row["Cell"]]

    def found(self):
        cells = self.cells(self.place)
        return {"fields": [(row, column, value) for row, family, column, value in cells if family == "fields"],
                "whole": [(row, json.loads(value)) for row, family, _, value in cells if family == "whole"]}

    def right(self, records):
        rows = {}
        for key, value in self.good(records):
            rows[key] = {} if value is None else {**rows.get(key, {}), **value}
        return {"fields": [(key, name, str(value)) for key, row in rows.items() for name, value in row.items()],
                "whole": [(key, value) for key, value in dict(records).items() if value is not None]}

    def page(self):
        self.fetch("/namespaces/shop", "POST", {})
        self.create("shop:profile", "d")
        return {"url": self.url}

    def on_page(self):
        return [{column: value for _, _, column, value in self.cells("shop:profile")}]


class Bucket(Destination):
    """`values` has a directory for each value of a field, and `records` has keys and tombstones too."""
    plugin, suite, variable = "files", "s3", "LEAT_SERVER"
    failing = [5]

    def params(self, url, sink, **more):
        return {"url": f"{url}/leat/{self.place}/{sink}", "aws_region": "eu-west-1", "user": "leat",
                "password": {"env": "LEAT_S3_SECRET"}, **more}

    def sinks(self, url):
        return {"values": self.params(url, "values", path="text=:value.text"),
                "records": self.params(url, "records", lines="record")}

    def lines(self, sink):
        """Each with the directory of its file."""
        prefix, last = f"{self.place}/{sink}/", ""
        while True:
            listing = self.fetch("/leat?" + urllib.parse.urlencode({"list-type": 2, "prefix": prefix, "start-after": last}))
            names = [key.text for key in xml.etree.ElementTree.fromstring(listing).iterfind("{*}Contents/{*}Key")]
            if not names:
                return
            for last in names:
                for line in gzip.decompress(self.fetch(f"/leat/{urllib.parse.quote(last)}")).splitlines():
                    yield urllib.parse.unquote(last.removeprefix(prefix).split("/")[0]), json.loads(line)

    def found(self):
        return {"values": list(self.lines("values")),
                "records": [(record["key"], record["value"] and json.loads(record["value"]))
                            for _, record in self.lines("records")]}

    def right(self, records):
        return {"values": [(f"text={value['text']}", value) for _, value in self.good(records) if value is not None],
                "records": records}

    def page(self):
        return self.params(self.url, "page")

    def on_page(self):
        return [value for _, value in self.lines("page")]


DESTINATIONS = {"opensearch": SearchEngine, "elasticsearch": SearchEngine, "hbase": HBase, "seaweedfs": Bucket}
