# SPDX-License-Identifier: Apache-2.0
"""What users wrote against a release still works: plugins, topology files, command lines and CMake projects."""
import re
import subprocess

from program import HANG_SECONDS, abi_of, expect, scratch


def check_plugins(program, release):
    """The probes get the meaning of time that their ABI had."""
    topology = {"application": "plugins", "on_error": "skip", "sources": {"in": {"topic": "in"}},
                "operators": {"probe": {"use": "probe", "from": "in"}},
                "sinks": {"out": {"topic": "out", "from": ["probe", "probe.timers"]}}}
    has_sinks = (release / "include/leat/outlet.h").exists()
    if has_sinks:
        topology["sinks"]["file"] = {"use": "probe_sink", "from": "in", "delivery": "at_least_once",
                                     "params": {"file": "sink.txt"}}
    given = {1000: "one", 2000: "zero", 3000: "negative", 4000: "commit", 9000: "two"}
    with scratch() as folder:
        program.create(folder, topology, 1)
        program.produce(folder, "in", [{"key": "k", "value": value, "timestamp_ms": time} for time, value in given.items()])
        log = program.drain(folder)
        found = [(record["value"], "now" if record["timestamp_ms"] > 10**12 else record["timestamp_ms"])
                 for record in program.consume(folder, "out")]
        if abi_of(release) == (0, 1):
            expect("forwards a record with a timestamp below 0" in log, f"no bad record:\n{log}")
            wanted = [("1", 1000), ("zero", 0), ("clock", "now"), ("6500 reached", 6500), ("2", 9000)]
        else:
            wanted = [("1", 1000), ("zero", 2000), ("negative", "now"), ("clock", "now"), ("6500 ahead", 6500), ("2", 9000)]
        expect(found == wanted, f"the probe gave {found}, not {wanted}")
        expect("probed=2" in log, f"the probe's counter is missing:\n{log}")
        if has_sinks:
            written = (folder / "sink.txt").read_text(encoding="utf-8").splitlines()
            expect(written == [f"in {value}" for value in given.values()], f"the sink plugin wrote {written}")


def run_shell(commands, folder, environment):
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", commands], cwd=folder, env=environment, capture_output=True,
                          text=True, timeout=4 * HANG_SECONDS, check=False)
    expect(done.returncode == 0, f"{folder.name}: exit code {done.returncode} of\n{commands}\n{done.stdout}{done.stderr}")
    return done.stdout


def follow_readme(example, environment):
    """Runs the commands of an example, up to those that race with a kill or need a database server."""
    blocks = re.findall(r"^```sh\n(.*?)^```", (example / "README.md").read_text(encoding="utf-8"), re.S | re.M)
    count = next((index for index, block in enumerate(blocks) if re.search("kill|PGPASSWORD", block)), len(blocks))
    expect(count > 0, f"{example.name} has no commands to run")
    printed = run_shell("".join(blocks[:count]), example, environment)
    if count == len(blocks) and (example / "expected.txt").exists():
        missing = set((example / "expected.txt").read_text(encoding="utf-8").splitlines()) - set(printed.splitlines())
        expect(not missing, f"{example.name} does not print {missing}:\n{printed}")
    print(f"{example.name} runs")


def check_examples(program, release):
    environment = program.environment | {"PATH": f"{program.build}:{program.environment['PATH']}"}
    with scratch(release / "examples.tar.gz") as folder:
        examples = [file.parent for file in sorted(folder.glob("*/expected.txt"))
                    if not file.with_name("CMakeLists.txt").exists()]
        expect(examples, "the release has no examples")
        for example in examples:
            follow_readme(example, environment)


def check_projects(program, release):
    """The examples with plugins of their own, built against an install tree. They ask for the release's version."""
    version = re.search(r'LEAT_VERSION "(.*)"', (release / "include/leat/version.h").read_text(encoding="utf-8"))[1]
    with scratch(release / "examples.tar.gz") as folder, scratch() as prefix:
        environment = program.environment | {"PATH": f"{prefix}/bin:{program.environment['PATH']}",
                                             "CMAKE_PREFIX_PATH": str(prefix)}
        subprocess.run(["cmake", "--install", program.build, "--prefix", prefix], stdout=subprocess.DEVNULL, check=True)
        projects = sorted(folder.glob("*/CMakeLists.txt"))
        expect(projects, "the release has no projects")
        for file in projects:
            file.write_text(file.read_text(encoding="utf-8").replace("find_package(leat", f"find_package(leat {version}"),
                            encoding="utf-8")
            follow_readme(file.parent, environment)
