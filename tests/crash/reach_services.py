# SPDX-License-Identifier: Apache-2.0
"""The part `service` of reach.py: what the gate's mocks assume of a service, asked of the real one."""
import json
import subprocess

import harness
from application import expect
from reach_destinations import Bucket, SearchEngine

DAY_MS = 86400000
# Each has its settings, a value that it takes, and values that it refuses.
PROCESSORS = [("date", {"formats": ["ISO8601"]}, "2024-05-01", ["soon"]),
              ("grok", {"patterns": ["%{INT:n}"]}, "5", ["five"]),
              ("dissect", {"pattern": "%{a}-%{b}"}, "a-b", ["a"]),
              ("json", {"add_to_root": True}, "{}", ["soon", "{", "5"]),
              ("convert", {"type": "boolean"}, "true", ["yes"]),
              ("convert", {"type": "integer", "on_failure": [{"fail": {"message": "no"}}]}, "5", ["five"]),
              ("csv", {"target_fields": ["a"]}, "a", ['"a', 'a"b']),
              ("urldecode", {}, "a", ["%z", [1]]),
              ("sort", {}, [2, 1], [[1, "a"]]),
              ("trim", {"field": "text.x"}, {"x": "a"}, ["a", [1]])]


def job_for(destination, params, records):
    job = harness.Job({"application": "t", "sources": {"in": {"topic": "in"}}, "on_error": "dead_letter", "dead_letter": "dead",
                       "sinks": {"out": {"from": "in", "use": destination.plugin, "params": params}}})
    job.create_topics()
    job.produce("in", records)
    return job


def expect_keys(engine, job, index, written, dead):
    found = sorted(hit["_id"] for hit in engine.hits(index, 10)), [letter["key"] for letter in job.consume("dead")]
    expect(found == (written, dead), f"{index}: written and dead-lettered are {found}")


def alias(url):
    engine = SearchEngine(url)
    name = engine.place
    engine.fetch(f"/{name}-000001", "PUT", {"aliases": {name: {"is_write_index": True}}})
    with job_for(engine, {"url": url, "index": name, "id": ":key"}, [{"key": key, "value": {}} for key in "ab"]) as job:
        expect("not checked" not in job.check("--online"), "check has not asked the engine")
        run = job.start("run", stderr=subprocess.PIPE, text=True)
        harness.wait_until(lambda: len(engine.hits(name, 10)) == 2, lambda: "the documents are missing")
        engine.fetch(f"/{name}/_rollover", "POST")
        job.produce("in", [{"key": "a", "value": {"n": 2}}, {"key": "b", "value": None}])
        log = run.communicate(timeout=harness.HANG_SECONDS)[1]
        expect(run.returncode == 1 and "alias of several indices" in log, log)


def old_indices(url):
    engine = SearchEngine(url)
    name = f"{engine.place}-day"
    engine.fetch(f"/{name}02", "PUT", {"settings": {"index.blocks.write": True}})
    engine.fetch(f"/{name}03", "PUT")
    engine.fetch(f"/{name}03/_close", "POST")
    records = [{"key": key, "value": {}, "timestamp_ms": day * DAY_MS}
               for key, day in (("new", 3), ("blocked", 1), ("closed", 2))]
    with job_for(engine, {"url": url, "index": name + "%d", "id": ":key"}, records) as job:
        job.run()
        expect_keys(engine, job, f"{name}04", ["new"], ["blocked", "closed"])


def missing_pipeline(url):
    engine = SearchEngine(url)
    name = engine.place
    with job_for(engine, {"url": f"{url}?pipeline={name}", "index": name, "id": ":key"}, [{"key": "a", "value": {}}]) as job:
        expect("does not exist" in job.run(code=1), "the missing pipeline is not named")
        engine.fetch(f"/_ingest/pipeline/{name}", "PUT", {"processors": []})
        job.run()
        expect_keys(engine, job, name, ["a"], [])


def processors(url):
    """The bad records come without a good one, so only their errors tell whose fault it is."""
    for kind, settings, good, bad in PROCESSORS:
        engine = SearchEngine(url)
        name = engine.place
        engine.fetch(f"/_ingest/pipeline/{name}", "PUT", {"processors": [{kind: {"field": "text", **settings}}]})
        records = [{"key": "bad", "value": value} for value in ({}, *({"text": text} for text in (None, *bad)))]
        with job_for(engine, {"url": f"{url}?pipeline={name}", "index": name, "id": ":key"}, records) as job:
            job.run()
            job.produce("in", [{"key": "good", "value": {"text": good}}])
            job.run()
            expect_keys(engine, job, name, ["good"], ["bad"] * len(records))


def signatures(url):
    """One header's name begins with another's, as those for a key of KMS do."""
    bucket = Bucket(url)
    headers = ["x-amz-meta-key: a", "x-amz-meta-key-id: alias/lake", "X-Amz-Meta-Text:  two   words "]
    values = [{"text": text} for text in ("München", "a b+c/~*", "東京")]
    params = bucket.params(url, "values", path="text=:value.text", headers=headers)
    with job_for(bucket, params, [{"value": value} for value in values]) as job:
        expect("not checked" not in job.check("--online"), "check has not asked the server")
        job.run()
        found = list(bucket.lines("values"))
        expect(found == [(f"text={value['text']}", value) for value in values], json.dumps(found))
        job.environment["LEAT_S3_SECRET"] = "another-secret"
        expect("SignatureDoesNotMatch" in job.check("--online", code=2), "check does not name the wrong secret")


# Maven Central lacks the module of Elasticsearch that has the processors.
CASES = {"opensearch": [alias, old_indices, missing_pipeline, processors],
         "elasticsearch": [alias, old_indices, missing_pipeline],
         "seaweedfs": [signatures], "hbase": []}
