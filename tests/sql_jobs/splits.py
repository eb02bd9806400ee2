# SPDX-License-Identifier: Apache-2.0
"""Exports a job in the middle of its input, and imports it with two or three times the partitions."""
import json
import math
import re

import ways

CHANGED_KEY = re.compile(r'cannot be split; .* may change the key after the repartition "(\w+)"')


def splittable_nodes(program):
    """For each sub-topology that reads only the repartitions of nodes, the names of those nodes."""
    found = {}
    for part in json.loads(program.call("describe", "--json").stdout)["sub_topologies"]:
        owners = {step["name"]: node["name"] for node in part["nodes"]
                  for step in node.get("parts", []) if step["kind"] == "repartition"}
        if all(read["node"] in owners for read in part["inputs"]):
            found[part["name"]] = sorted({owners[read["node"]] for read in part["inputs"]})
    return found


def import_grown(program, count):
    """A sub-topology keeps its partitions if the import finds that a node may change its keys."""
    text, parts = (program.folder / "job.sql").read_text(), splittable_nodes(program)
    while True:
        program.write_file("job.sql", text + "".join(f"SET operators.{node}.partitions = {count};\n"
                                                     for nodes in parts.values() for node in nodes))
        done = program.call("import", "export", "--execute", code=None)
        if done.returncode == 0:
            return
        refused = CHANGED_KEY.search(done.stderr)
        assert refused and parts.pop(refused[1], None), done.stderr


def with_split(job, program, chance):
    arrivals = [record["arrival"] for source in job.sources for record in source.records]
    partitions, cut = chance.randint(1, 2), chance.choice(arrivals)
    program.create_topics("--set", "retention.ms=-1", partitions=partitions)
    ways.produce(job, program, chance, partitions, (0, cut))
    log = program.run()
    program.call("export", "export")
    import_grown(program, partitions * chance.randint(2, 3))
    ways.produce(job, program, chance, partitions, (cut, math.inf))
    log += program.run("--close-windows")
    return {view.name: ways.final_rows(program, view) for view in job.sinks}, log, [cut]
