#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One run writes to a real S3 server, which revokes its credentials again and again.

The sink `values` gets a new key from a command, and `records` a new secret from a file.
"""
import argparse
import json
import os
import secrets
import signal
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from reach import expect, harness, server
from reach_destinations import Bucket


class Keys:
    def __init__(self, job, url):
        self.job, self.url = job, url
        self.valid, self.secrets = {}, []

    def status(self, key, secret):
        """What the server answers to curl with these credentials."""
        return subprocess.check_output(["curl", "--noproxy", "*", "-s", "-o", os.devnull, "-w", "%{http_code}", "--aws-sigv4",
                                        "aws:amz:us-east-1:s3", "-u", f"{key}:{secret}", "-H",
                                        "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"{self.url}/leat/ready"], text=True)

    def configure(self, *changes):
        """The master of SeaweedFS has the second and third port after that of S3."""
        port = int(self.url.rpartition(":")[2])
        program = max(harness.ROOT.glob(".servers/seaweedfs-*/bin/weed"))
        subprocess.run([program, "shell", "-master", f"127.0.0.1:{port + 2}.{port + 3}"],
                       text=True, capture_output=True, check=True,
                       input="".join(f"s3.configure -user job {change} -apply\n" for change in changes))

    def store(self, name, text):
        path = self.job.folder / self.job.write_file("new", text)
        path.chmod(0o600)
        path.replace(self.job.folder / name)

    def rotate(self):
        """The job gets the new credentials only once the server refuses the old ones."""
        old, role = self.valid, f"role{len(self.secrets)}"
        self.valid = {key: secrets.token_hex(20) for key in (role, "fixed")}
        self.secrets += self.valid.values()
        self.configure(*(f"-access_key {key} -secret_key {secret} -actions Read,Write,List"
                         for key, secret in self.valid.items()),
                       *(f"-access_key {key} -delete" for key in old if key not in self.valid))
        harness.wait_until(lambda: all(self.status(*pair) == "200" for pair in self.valid.items()), lambda: "no new keys")
        harness.wait_until(lambda: all(self.status(*pair) == "403" for pair in old.items()), lambda: "the old keys still work")
        self.store("role.json", json.dumps({"Version": 1, "AccessKeyId": role, "SecretAccessKey": self.valid[role]}))
        self.store("secret", self.valid["fixed"])


def prove(options, job, bucket, keys):
    sinks = bucket.sinks(bucket.url)
    del sinks["values"]["user"], sinks["values"]["password"]
    sinks["values"]["token_command"] = "cat role.json"
    sinks["records"].update(user="fixed", password={"file": "secret"})
    job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {
        name: {"from": "in", "use": "files", "params": params, "commit": {"interval": "1s"}} for name, params in sinks.items()}})
    keys.rotate()
    job.create_topics(partitions=2)
    log, records = job.folder / "log", []
    with log.open("w") as file:
        run = job.start("run", "--debug", "all", stdout=file, stderr=file)

    def is_written():
        expect(run.poll() is None, f"the run has ended:\n{log.read_text()[-2000:]}")
        return all(row["lag"] == 0 for row in harness.objects(job.call("lag", "--json").stdout))

    def feed():
        fresh = [(f"k{number}", {"n": number, "text": "a"}) for number in range(len(records), len(records) + 10)]
        job.produce("in", [{"key": key, "value": value} for key, value in fresh])
        records.extend(fresh)
        time.sleep(2)
    for _ in range(options.changes):
        until = time.monotonic() + options.seconds
        while time.monotonic() < until and run.poll() is None:
            feed()
        keys.rotate()
    feed()
    harness.wait_until(is_written, log.read_text)
    run.terminate()
    expect(run.wait(harness.HANG_SECONDS) == 0, log.read_text()[-2000:])
    found = bucket.found()
    for sink, rows in bucket.right(records).items():
        expect(sorted(map(json.dumps, found[sink])) == sorted(map(json.dumps, rows)), f"{sink} does not hold each record once")
    outputs = [(job.call("describe").stdout + job.check("--online")).encode(),
               *(path.read_bytes() for path in job.folder.rglob("*")
                 if path.is_file() and path.name not in ("role.json", "secret"))]
    expect(not any(secret.encode() in output for secret in keys.secrets for output in outputs), "a secret is in an output")
    print(f"rotation: {len(records)} records once in each sink, in one run with {options.changes} changes of the credentials, "
          f"{options.seconds} s apart; no secret in the log, the state, describe or check")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--changes", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=60, help="between two changes (60)")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with server("seaweedfs") as url, harness.Job() as job:
        prove(options, job, Bucket(url), Keys(job, url))


if __name__ == "__main__":
    main()
