# SPDX-License-Identifier: Apache-2.0
"""real_peers.py kafka:HOST:PORT: confluent-kafka for Python writes Avro and Protobuf through a real Apicurio Registry,
with references and with a second version in mid-topic. Leat aggregates both under kills and writes both formats, and
that client reads the results."""
import collections
import decimal
import importlib
import importlib.resources
import json
import pathlib
import random
import struct
import subprocess
import sys

from confluent_kafka import Consumer, KafkaError, Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from grpc_tools import protoc
from mapping import logical, record

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "crash"))
from application import ROOT, Application, Kafka, expect

RECORDS, CUSTOMERS, KILLS = 20000, 50, 5
AMOUNT = logical("decimal", "bytes", precision=12, scale=2)
PROTOS = {
    "money.proto": 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }',
    "old.proto": 'syntax = "proto3"; package old; import "money.proto"; message Refund { shop.Money price = 1; }',
    "new.proto": 'syntax = "proto3"; package new; import "money.proto"; import "google/protobuf/timestamp.proto";'
                 "message Other {} message Events { map<string, int32> tags = 1;"
                 " message Refund { shop.Money price = 1; google.protobuf.Timestamp at = 2; map<string, int32> tags = 3; } }",
    "total.proto": 'syntax = "proto3";\npackage shop;\nmessage Total {\n  int64 n = 1;\n  int64 cents = 2;\n'
                   '  double amount = 3;\n}\n',
}


def describe(app, url):
    for name, text in PROTOS.items():
        (app.directory / name).write_text(text)
    expect(protoc.main(["protoc", f"-I{app.directory}", f"-I{importlib.resources.files('grpc_tools') / '_proto'}",
                        f"--python_out={app.directory}", *PROTOS]) == 0, "protoc compiles the schemas")
    sys.path.insert(0, str(app.directory))
    (app.directory / "total.avsc").write_text(json.dumps(record("Total", n="long", cents="long", amount=AMOUNT), indent=1))
    app.config |= {
        "broker": {"session_timeout": "6s"}, "commit": {"records": 200}, "registry": {"url": url},
        "sources": {name: {"topic": app.topic(name), "key_format": "long", "format": kind}
                    for name, kind in (("orders", "avro"), ("refunds", "protobuf"))},
        "operators": {"sum": {"use": "aggregate", "from": ["orders", "refunds"], "params": {
            "columns": ["count() AS n", "sum(price.cents) AS cents", "sum(amount) AS amount"]}}},
        "sinks": {kind: {"topic": app.topic(kind), "from": "sum", "key_format": "long",
                         "format": {"type": kind, "schema": schema, "register": True}}
                  for kind, schema in (("avro", "total.avsc"), ("protobuf", "total.proto"))}}
    app.write()
    for name in ("orders", "refunds", "avro", "protobuf"):
        app.create_topic(app.topic(name), 3)


def write(app, client, dice):
    """Returns the count, the cents and the amount of each customer."""
    client.register_schema("money", Schema(json.dumps(record("shop.Money", cents="long")), "AVRO"))
    fields = {"price": "shop.Money", "amount": AMOUNT}
    orders = [AvroSerializer(client, Schema(json.dumps(record("shop.Order", **fields, **more)), "AVRO",
                                            [SchemaReference("shop.Money", "money", 1)]))
              for more in ({}, {"note": {"type": ["null", "string"], "default": None}})]
    messages = [importlib.import_module("old_pb2").Refund, importlib.import_module("new_pb2").Events.Refund]
    refunds = [ProtobufSerializer(message, client) for message in messages]
    producer = Producer({"bootstrap.servers": app.broker.removeprefix("kafka:"), "partitioner": "murmur2"})
    totals = collections.defaultdict(lambda: [0, 0, 0])
    for i in range(RECORDS):
        customer, cents, version = dice.randrange(CUSTOMERS) - 5, dice.randrange(10 ** 6), 2 * i // RECORDS
        topic = app.topic("orders" if i < 10 * CUSTOMERS or i % 2 else "refunds")
        context = SerializationContext(topic, MessageField.VALUE)
        amount = decimal.Decimal(cents).scaleb(-2) if topic == app.topic("orders") else 0
        if topic == app.topic("orders"):
            value = orders[version]({"price": {"cents": cents}, "amount": amount, "note": "é"}, context)
        else:
            value = refunds[version](messages[version](price={"cents": cents}), context)
        producer.produce(topic, value, struct.pack(">q", customer))
        totals[customer] = [a + b for a, b in zip(totals[customer], (1, cents, amount), strict=True)]
    expect(producer.flush(60) == 0, "all records are written")
    return totals


def read(app, kind, deserializer):
    """Returns the results of each customer, and checks that Leat has put each key where Java's hash puts it."""
    consumer = Consumer({"bootstrap.servers": app.broker.removeprefix("kafka:"), "group.id": app.topic(kind),
                         "auto.offset.reset": "earliest", "enable.partition.eof": True})
    consumer.subscribe([app.topic(kind), app.topic("orders")])
    results, places, ends = collections.defaultdict(list), set(), 0
    while ends < 6:
        found = consumer.poll(120)
        expect(found is not None, f"{kind} ends")
        if found.error():
            expect(found.error().code() == KafkaError._PARTITION_EOF, str(found.error()))
            ends += 1
            continue
        places.add((found.key(), found.partition()))
        if found.topic() == app.topic(kind):
            results[struct.unpack(">q", found.key())[0]].append(
                deserializer(found.value(), SerializationContext(found.topic(), MessageField.VALUE)))
    consumer.close()
    expect(len(places) == CUSTOMERS, "each key lies in the same partition of the input and the output")
    return results


def check(app, url):
    dice = random.Random(1)
    describe(app, url)
    client = SchemaRegistryClient({"url": url})
    totals = write(app, client, dice)
    kills = app.drain_killed(dice, KILLS, names="a")
    expect(kills > 0, "an instance was killed")
    avro = read(app, "avro", AvroDeserializer(client))
    protobuf = read(app, "protobuf", ProtobufDeserializer(importlib.import_module("total_pb2").Total))
    for customer, (count, cents, amount) in totals.items():
        counts = list(range(1, count + 1))
        expect([total["n"] for total in avro[customer]] == counts == [total.n for total in protobuf[customer]],
               f"customer {customer} has each result once")
        expect(avro[customer][-1] == {"n": count, "cents": cents, "amount": amount} and protobuf[customer][-1].cents == cents,
               f"customer {customer}: {avro[customer][-1]} is not {count}, {cents}, {amount}")
        expect(protobuf[customer][-1].amount == float(amount), f"customer {customer} has the amount {amount} in Protobuf")
    app.check_sanitizers()
    print(f"{RECORDS} records of {len(totals)} customers are exact in Avro and Protobuf after {kills} kills")


def main():
    app = Application({}, sys.argv[1], "peers")
    script = [ROOT / "scripts" / "registry"]
    place = ["--port", str(Kafka.free_port("127.0.0.1")), "--directory", app.directory / "registry"]
    good = False
    try:
        check(app, subprocess.run([*script, "up", *place], check=True, stdout=subprocess.PIPE, text=True).stdout.strip())
        good = True
    finally:
        subprocess.run([*script, "down", *place], check=False)
        app.close(keep=not good)


if __name__ == "__main__":
    main()
