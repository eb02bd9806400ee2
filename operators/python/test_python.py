#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The operator python, and what python_keyed shares with it."""
import json
import pathlib
import signal
import subprocess
import sys
import textwrap
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))
import harness
from harness import out, to

DEAD = {"on_error": "dead_letter", "dead_letter": "dead"}
IMPATIENT = {**DEAD, "callback_timeout": "300ms", "broker": {"kind": "local", "directory": "data", "session_timeout": "300ms"}}


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.environment.pop("VIRTUAL_ENV", None)
        self.job.environment["PYTHONDONTWRITEBYTECODE"] = "1"

    def write(self, source, settings=None, **params):
        self.job.write_file("f.py", textwrap.dedent(source).lstrip("\n"))
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                        "operators": {"f": {"use": "python", "from": "in", "params": {"file": "f.py", **params}}},
                        "sinks": {"out": {"topic": "out", "from": "f"}}, **(settings or {})})

    def run_on(self, values, code=0):
        self.job.create_topics()
        self.job.produce("in", [{"key": str(n), "value": value} for n, value in enumerate(values)])
        return self.job.run(code=code)

    def values(self):
        return [record["value"] for record in self.job.consume("out")]

    def assert_dead(self, reasons):
        for letter, reason in zip(self.job.consume("dead"), reasons, strict=True):
            self.assertIn(reason, json.dumps(letter))


class Values(Case):
    def test_json_is_read_and_written_as_the_module_json_does(self):
        self.write("""
            import json
            def process(record, ctx):
                assert repr(record.value) == repr(json.loads(record.raw))
                ctx.emit([record.value])""")
        values = ['{ "a" : [1, -0, 2.50, 1e3, -1E-7], "b\\n": {"": null}, "c": [true, false, [], {}] }', " 7 ",
                  '"é\\u00e9\\"\\\\"',
                  "999999999999999999", "-9223372036854775808", "18446744073709551616", '"\\ud83d\\ude00\\u0000"', "null",
                  json.dumps(["long " * 2000] * 3), "[" * 127 + "]" * 127]
        self.run_on(values)
        self.assertEqual(self.values(), [json.dumps([json.loads(value)], separators=(",", ":"), ensure_ascii=False)
                                         for value in values])

    def test_what_emit_takes_and_refuses(self):
        self.write("""
            import collections
            class Array:
                def tolist(self):
                    return [1.5]
            circle, ordered = [], collections.OrderedDict(a=1, b=2)
            circle.append(circle)
            ordered.move_to_end("a")
            def process(record, ctx):
                eval(f"ctx.emit({record.raw.decode()})")""", DEAD)
        good = {"'text'": "text", "b'bytes'": "bytes", "None": None, "''": "", "(1, Array())": "[1,[1.5]]", "True": "true",
                "{1: 2, None: 3}": '{"1":2,"null":3}', "ordered": '{"b":2,"a":1}', "ctx.key, key=None": "8"}
        bad = {"[float('nan')]": "ValueError: JSON cannot hold NaN", "{1}": "cannot hold a set", "circle": "contains itself",
               "{(1,): 2}": "must be str, not tuple", "1, output='late'": "output must be", "record.value": "is not JSON",
               "ctx.state": "python_keyed", "1) or (1 / 0": "ZeroDivisionError: division by zero (at f.py:9)"}
        log = self.run_on([*good, *bad])
        self.assertEqual(self.values(), list(good.values()))
        self.assert_dead(bad.values())
        self.assertEqual(log.count("Traceback (most recent call last)"), 1)
        self.assertIn('eval(f', log)

    def test_keys_headers_and_tombstones(self):
        self.write("""
            def process(record, ctx):
                ctx.emit(repr((record.key, record.value, record.raw, record.headers, record.timestamp, ctx.time, record.answer)))
                ctx.emit("x", key=[1])
                print("printed", end="")""")
        headers = [{"name": "h", "value": "v"}]
        done = self.job.test([{**to("in", None, None, 5), "headers": headers},
                              out(None, "(None, None, None, [('h', b'v')], 5, 5, None)", headers=headers, timestamp_ms=5),
                              out("[1]", "x")])
        self.assertIn("printed", done.stderr)
        self.assertNotIn("printed", done.stdout)

    def test_a_key_that_is_no_text_survives(self):
        self.write("def process(record, ctx): ctx.emit([record.key], key=record.key + '!')")
        self.job.create_topics()
        self.job.call("produce", "in", "--format", "key-value", given=b"a\xff\t1\n")
        self.job.run()
        self.assertEqual(self.job.call("consume", "out", "--until-end", "--format", "key-value", given=b"").stdout,
                         b'a\xff!\t["a\\udcff"]\n')


class Exactness(Case):
    def test_a_number_that_was_not_touched_keeps_its_digits(self):
        self.write("""
            import copy
            def process(record, ctx):
                assert type(record.value["a"]) is float
                ctx.state = [*(ctx.state or []), record.value["a"]]
                ctx.emit([copy.deepcopy(record.value), min(record.value["a"], 5) + 0])
                ctx.emit(ctx.state)""")
        given = ["1.123456789012345678", "12345678901234567890.12", "1e400", "1E-400", "0.30000000000000004",
                 "9007199254740993.0", "2.500000000000000000"]
        kept, expected = [*given[:-1], "2.5"], []
        for count, text in enumerate(kept, 1):
            expected += [f'[{{"a":{text}}},{min(float(text), 5)}]', f"[{','.join(kept[:count])}]"]
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": f'{{"a":{text}}}'} for text in given])
        self.job.run("--set", "operators.f.use=python_keyed")
        self.assertEqual(self.values(), expected)

    def test_types_of_the_standard_library(self):
        self.write("""
            import dataclasses, enum
            from datetime import *
            from decimal import Decimal
            from uuid import UUID
            Colour = enum.Enum("Colour", {"RED": "red"})
            Row = dataclasses.make_dataclass("Row", ["price", "more"])
            class Index:
                def tolist(self): return [1]
            class Series(Index):
                index, to_dict = Index(), None
            class Unlabelled(Series):
                index = type("RangeIndex", (Index,), {})()
            def process(record, ctx):
                eval(f"ctx.emit({record.raw.decode()})")""", DEAD)
        one = "00000000-0000-0000-0000-000000000001"
        good = {"1, key=UUID(int=1)": "1", "Decimal('2.50')": "2.50", "[Decimal('1E+3'), Decimal('1E+999')]": "[1000,1E+999]",
                "[datetime(2024, 5, 1, tzinfo=timezone.utc), time(8)]": '["2024-05-01T00:00:00+00:00","08:00:00"]',
                "{date(2024, 5, 1): UUID(int=1), Decimal(1): 2}": f'{{"2024-05-01":"{one}","1":2}}', "Unlabelled()": "[1]",
                "Row(Decimal('0.10'), [Row(Colour.RED, None)])": '{"price":0.10,"more":[{"price":"red","more":null}]}'}
        bad = {"Decimal('NaN')": "cannot hold NaN", "Row": "cannot hold a type", "timedelta(1)": "datetime.timedelta",
               "setattr(ctx, 'state', Decimal(1))": "would come back as another type", "[Series()]": "would lose its labels"}
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": value} for value in [*good, *bad]])
        self.job.run("--set", "operators.f.use=python_keyed")
        self.assertEqual(self.values(), list(good.values()))
        self.assertEqual(self.job.consume("out")[0]["key"], one)
        self.assert_dead(bad.values())


class Nodes(Case):
    def run_nodes(self, files):
        """Each main.py is a node. Returns their sorted results for one record."""
        for name, source in files.items():
            (self.job.folder / name).parent.mkdir(parents=True, exist_ok=True)
            self.job.write_file(name, textwrap.dedent(source))
        nodes = {f"n{n}": {"use": "python", "from": "in", "params": {"file": name}}
                 for n, name in enumerate(files) if "main" in name}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": nodes,
                        "sinks": {"out": {"topic": "out", "from": list(nodes)}}})
        self.run_on(["1"])
        return sorted(self.values())

    def test_each_folder_has_its_own_modules(self):
        main = """
            import importlib, helper, rules, tax.rates
            from plain import rates
            def prepare(records): return [rules.Rule() for record in records]
            def process(record, ctx):
                import late
                assert type(record.answer) is rules.Rule
                ctx.emit([rules.N, helper.N, tax.rates.N, rates.N, late.N, importlib.import_module("rules").N])"""
        files = {}
        for n, folder in enumerate(["", "food/", "goods/"]):
            files |= {f"{folder}{name}.py": f"N = {n}\nclass Rule: pass"
                      for name in ("rules", "late", "tax/rates", "plain/rates")}
            files |= {f"{folder}main.py": main, f"{folder}helper.py": "from rules import N", f"{folder}tax/__init__.py": ""}
        self.assertEqual(self.run_nodes(files), [f"[{n},{n},{n},{n},{n},{n}]" for n in range(3)])

    def test_a_pickle_never_gets_the_class_of_another_folder(self):
        main = """
            import pickle, rules
            def process(record, ctx):
                try:
                    ctx.emit(pickle.loads(b"crules\\nN\\n."))
                except ImportError as error:
                    ctx.emit(str(error)[-10:])"""
        files = {"a/main.py": main, "b/main.py": main, "a/rules.py": "N = 1", "b/rules.py": "N = 2"}
        self.assertEqual(self.run_nodes(files)[1], "rename one")

    def test_each_node_has_the_decimal_context_of_its_file(self):
        rounds = "\nfrom decimal import *\ndef process(record, ctx): ctx.emit(f'{} {{round(Decimal(2665) / 1000, 2)}}')\n"
        half_up = "import decimal; decimal.getcontext().rounding = decimal.ROUND_HALF_UP"
        sources = [half_up, "", "def init(args): " + half_up, "import money", "import money", ""]
        files = {f"main{n}.py": source + rounds.format(n) for n, source in enumerate(sources)}
        self.assertEqual(self.run_nodes({**files, "money.py": half_up}),
                         ["0 2.67", "1 2.66", "2 2.67", "3 2.67", "4 2.67", "5 2.66"])

    def test_an_import_changes_only_the_decimal_settings_that_it_sets(self):
        main = """
            from decimal import *
            {}
            import cents, short
            def process(record, ctx):
                ctx.emit(f"{{getcontext().rounding}} {{getcontext().prec}} {{getcontext().traps[FloatOperation]}}")"""
        files = {"main0.py": main.format(""), "main1.py": main.format("getcontext().rounding = ROUND_HALF_UP"),
                 "main2.py": main.format("getcontext().rounding = ROUND_UP"),
                 "cents.py": "from decimal import *; CENT = Decimal('0.01'); THIRD = CENT / 3",
                 "short.py": "from decimal import *; getcontext().prec = 9; getcontext().traps[FloatOperation] = True"}
        self.assertEqual(self.run_nodes(files), ["ROUND_HALF_EVEN 9 True", "ROUND_HALF_UP 9 True", "ROUND_UP 9 True"])


class Forks(Case):
    def test_signals_are_those_of_python(self):
        self.write("""
            import multiprocessing, os, subprocess, time
            def process(record, ctx):
                reading, writing = os.pipe()
                os.close(reading)
                try:
                    os.write(writing, b"x")
                except BrokenPipeError:
                    program = subprocess.Popen(["sleep", "20"])
                    copy = multiprocessing.get_context("fork").Process(target=time.sleep, args=[20])
                    copy.start(), program.terminate(), copy.terminate(), copy.join()
                    ctx.emit([program.wait(), copy.exitcode])""")
        self.run_on("1")
        self.assertEqual(self.values(), ["[-15,-15]"])
        self.job.test([to("in", "k", "1"), out("k", "[-15,-15]")])

    def test_a_pool_ends_with_the_run_and_with_a_kill(self):
        source = """
            import concurrent.futures, fcntl, math, multiprocessing, os
            method = "fork"
            pool = concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context(method))
            fcntl.flock(held := open("held", "w"), fcntl.LOCK_SH)
            def process(record, ctx):
                ctx.emit(pool.submit(math.factorial, record.value).result())
                assert method != "spawn" or not pool.submit(eval, "__import__('sys').flags.no_site").result()
                if record.value == 5 and not os.path.exists("killed"):
                    open("killed", "w").close()
                    os.kill(os.getpid(), 9)"""
        self.write(source)
        self.run_on("4")
        self.run_on("5", code=-signal.SIGKILL)
        harness.wait_until(lambda: subprocess.run(["flock", "-n", self.job.folder / "held", "true"], check=False).returncode == 0,
                           lambda: "the pool has outlived the run")
        self.write(source.replace('"fork"', '"spawn"'))
        self.job.run()
        self.assertEqual(self.values(), ["24", "120"])


class Processes(Case):
    def test_a_stop_that_also_ends_a_child_skips_no_record(self):
        self.write("""
            import os, subprocess
            def process(record, ctx):
                if record.value == 1 and not os.path.exists("stopped"):
                    subprocess.run(["sh", "-c", "touch stopped; kill $PPID; sleep 0.2; kill $$"], check=True)
                ctx.emit(record.raw)""", {"on_error": "skip"})
        self.run_on("012")
        self.job.run()
        self.assertEqual(self.values(), ["0", "1", "2"])


class Timeouts(Case):
    def test_a_call_that_is_slow_once_is_repeated(self):
        self.write("""
            import functools, time
            @functools.cache
            def load():
                for _ in range(150):
                    time.sleep(0.01)
            def process(record, ctx):
                load()
                ctx.emit(record.raw)""", IMPATIENT)
        log = self.run_on("01")
        self.assertEqual(self.values(), ["0", "1"])
        self.assertRegex(log, "(?s)offset 0 has exceeded callback_timeout.*interrupt.*in load")

    def test_an_interruption_comes_before_the_call_counts_as_a_crash(self):
        self.write("""
            import os, time
            def process(record, ctx):
                if not os.path.exists("called"):
                    os.mkdir("called")
                    while True:
                        time.sleep(0.01)
                ctx.emit(record.raw)""", {**IMPATIENT, "callback_timeout": "1100ms"}, interrupt=True)
        self.assertIn("It gets leat.Timeout after 2100 ms", self.run_on("0"))

    def test_a_stop_ends_an_endless_call_and_its_record_comes_again(self):
        self.write("""
            import os, signal, time
            def stop_once(name):
                if not os.path.exists(name):
                    os.mkdir(name)
                    os.kill(os.getpid(), signal.SIGTERM)
                    while True:
                        time.sleep(0.01)
            def prepare(records):
                return [stop_once("prepare")]
            def process(record, ctx):
                stop_once("process")
                ctx.emit(record.raw)""", IMPATIENT)
        self.job.create_topics()
        self.job.produce("in", [{"value": "1"}])
        for function in ("prepare", "process"):
            self.assertIn(f"in {function}", self.job.call("run").stderr)
        self.job.run()
        self.assertEqual(self.values(), ["1"])

    def test_a_call_that_never_ends_fails_its_record(self):
        self.write("""
            import time
            def wait_if(condition):
                while condition:
                    try:
                        time.sleep(0.01)
                    except Exception:
                        pass
            def prepare(records):
                return [wait_if(record.value == 3) for record in records]
            def process(record, ctx):
                wait_if(record.value == 1)
                ctx.emit(record.raw)""", IMPATIENT, batch=1, interrupt=True)
        log = self.run_on("01234")
        self.assertEqual(self.values(), ["0", "2", "4"])
        self.assert_dead(["callback_timeout", "callback_timeout"])
        self.assertIn("the call for topic in partition 0 offset 1 has exceeded callback_timeout", log)
        self.assertIn("line 11, in process", log)


class Calls(Case):
    def test_ctx_is_for_its_own_call_and_thread(self):
        self.write("""
            import concurrent.futures
            kept = []
            def process(record, ctx):
                kept.append((record, ctx))
                if record.value == 1:
                    kept[0][1].emit("late")
                if record.value == 2:
                    with concurrent.futures.ThreadPoolExecutor() as pool:
                        pool.submit(ctx.count, "n").result()
                ctx.count("seen", 20)
                ctx.emit(kept[0][0].raw)
                return 1 if record.value == 4 else None""", DEAD)
        log = self.run_on("01234")
        self.assertEqual(self.values(), ["0", "0"])
        self.assert_dead(["after its call", "another thread", "process has returned a value"])
        self.assertRegex(log, "seen=40")

    def test_slips_that_raise_nothing_cause_warnings(self):
        for body, params, text in (("ctx.emit(record.key, record.value)", {}, "ctx.emit takes the value first"),
                                   ("record.answer", {}, "record.answer is None, because the file defines no prepare"),
                                   ("pass", {"args": ["a=1"]}, '"args" is ignored, because the file defines no init')):
            self.write(f"def process(record, ctx): {body}", **params)
            self.assertIn(text, self.job.test([to("in", "k", {"a": 1})], "--bless").stderr)
        self.write("""
            def prepare(records): return [None]
            def process(record, ctx, spare=1): ctx.emit(record.key, key=record.value), ctx.emit(record.answer, 'k')""")
        self.assertEqual(self.job.test([to("in", "k", {"a": 1}), out('{"a":1}', "k"), out("k", None)]).stderr, "")

    def test_a_case_that_differs_names_the_skipped_record(self):
        self.write("def process(record, ctx): ctx.emit(1 // record.value)", {"on_error": "skip"})
        printed = self.job.test([to("in", "k", "0"), to("in", "k", "1"), to("in", "k", "0"), out("k", "0")], code=4).stdout
        self.assertEqual(printed.count("skipped"), 1)
        self.assertRegex(printed, r":3: on_error has skipped .*ZeroDivisionError")

    def test_retry_replays_and_exit_stops(self):
        self.write("""
            import leat, sys
            troubles = [leat.Retry("busy")]
            def process(record, ctx):
                ctx.emit(record.raw)
                if record.value == 1 and troubles:
                    raise troubles.pop()
                if record.value == 2:
                    sys.exit(0)""", {"on_error": "skip", "commit": {"records": 1}})
        log = self.run_on("0123", code=1)
        self.assertIn("Retry: busy (at f.py:6)", log)
        self.assertIn("sys.exit(0) was called (at f.py:8)", log)
        self.assertEqual(self.values(), ["0", "1"])

    def test_prepare_gets_batches_and_fails_single_records(self):
        self.write("""
            import dataclasses
            @dataclasses.dataclass
            class Answer:
                share: float
                batch: int
            def prepare(records):
                return [KeyError(3) if record.value == 3 else Answer(1 / (record.value - 42), len(records))
                        for record in records if record.value != 77]
            def process(record, ctx):
                ctx.emit([record.value, record.answer.share, record.answer.batch])""", DEAD, batch=10)
        self.run_on(map(str, range(100)))
        results = [json.loads(value) for value in self.values()]
        self.assertEqual([result[:2] for result in results], [[n, 1 / (n - 42)] for n in range(100) if n not in (3, 42, 77)])
        self.assertEqual(max(result[2] for result in results), 10)
        self.assert_dead(["KeyError: 3 (at f.py:6)", "ZeroDivisionError", "0 answers for 1 records"])

    def test_prepare_is_called_for_a_record_until_three_timeouts_in_a_row(self):
        self.write("""
            import leat
            plan = iter("-a--b---c")
            def prepare(records):
                if (answer := next(plan)) == "-":
                    raise leat.Timeout
                return [answer]
            def process(record, ctx):
                ctx.emit(record.answer)""", DEAD, batch=1)
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": "1", "timestamp_ms": 1000}] * 9)
        self.job.run()
        self.assertEqual(self.values(), ["a", "b"])
        self.assert_dead(["callback_timeout"] * 7)

    def test_a_restart_in_a_test_runs_the_file_anew(self):
        self.write("""
            seen = []
            def process(record, ctx):
                seen.append(record)
                ctx.emit(len(seen))""")
        steps = [to("in", "k", "1"), out("k", "1"), to("in", "k", "1"), out("k", "2")]
        self.job.test(steps)
        self.job.test(steps, "--restart-between", code=4)

    def test_a_thread_of_the_file_does_not_take_the_stop(self):
        self.write("""
            import signal, threading
            masks = []
            thread = threading.Thread(target=lambda: masks.extend(signal.pthread_sigmask(signal.SIG_BLOCK, [])))
            thread.start()
            thread.join()
            assert {signal.SIGINT, signal.SIGTERM} <= set(masks)
            print("loading")
            threading.Event().wait()""")
        check = self.job.start("check", stderr=subprocess.PIPE, text=True)
        self.assertEqual(check.stderr.readline(), "loading\n")
        check.terminate()
        self.assertEqual(check.wait(harness.HANG_SECONDS), -signal.SIGTERM)


class Loading(Case):
    def test_mistakes(self):
        good = "def process(record, ctx): pass"
        for source, params, text in (
                ("x = 1\ndef process(:", {}, r"job.json:\d+.*SyntaxError: .* \(at f.py:2\)"),
                ("x = 1\nimport absent", {}, r'ModuleNotFoundError: No module named .absent. \(at f.py:2\); .*"venv"'),
                ("def process(record): pass", {}, r"must be written process\(record, ctx\) \(at f.py:1\)"),
                (good + "\ndef prepare(records, ctx): pass", {}, r"must be written prepare\(records\) \(at f.py:2\)"),
                (good, {"args": {"a": 1}}, r'expected a list such as \["name=text"\], found an object'),
                ("", {}, "defines no function process"), ("def process(record, ctx): yield", {}, "has a yield"),
                (good, {"file": "g.py"}, "cannot read .*g.py"), (good, {"args": ["a"]}, 'expected "name=text"'),
                (good, {"batch": 0}, "1 to 10000"), (good, {"venv": "absent"}, "is not a virtual environment")):
            self.write(source, **params)
            self.assertRegex(self.job.check(code=2), text)

    def test_an_environment_of_conda(self):
        self.write("import sys; print('version', '%d.%d' % sys.version_info[:2]); process = print")
        version = self.job.check().partition("version ")[2].split()[0]
        for folder in ("conda-meta", "bin", f"lib/python{version}/site-packages"):
            (self.job.folder / "env" / folder).mkdir(parents=True)
        self.job.write_file(f"env/lib/python{version}/site-packages/installed.py", "")
        self.job.write_file("env/conda-meta/python-dateutil-2.9.0-0.json", "{}")
        self.job.write_file("env/conda-meta/python-3.2.1-0.json", "{}")
        (self.job.folder / "env/bin/python").touch(0o700)
        self.write("import installed, sys; print(sys.executable); process = print", venv="env")
        self.assertRegex(self.job.check(code=2), f"is for Python 3.2.1, .*conda install .* python={version}")
        records = self.job.folder / "env/conda-meta"
        (records / "python-3.2.1-0.json").rename(records / f"python-{version}.1-0.json")
        self.assertIn("env/bin/python\n", self.job.check())

    def test_an_active_environment_that_does_not_suit_is_ignored_with_a_warning(self):
        (self.job.folder / "env").mkdir()
        self.job.write_file("env/pyvenv.cfg", "version = 3.2.1\n")
        self.job.write_file("in.jsonl", '{"x": 21}\n')
        self.write("def process(record, ctx): ctx.emit({'y': 2 * record.value['x']})")
        for folder, reason in ("absent", "not a virtual environment"), ("env", "for Python 3.2.1"):
            self.job.environment["VIRTUAL_ENV"] = str(self.job.folder / folder)
            done = self.job.call("try", "in.jsonl", "--output", "csv")
            self.assertEqual(done.stdout, "key,y\n,42\n")
            self.assertEqual(done.stderr.count(reason), 1, done.stderr)
        self.assertIn("for Python 3.2.1", self.job.check("--set", "operators.f.params.venv=env", code=2))
        self.write("import absent")
        self.assertIn("$VIRTUAL_ENV is not used", self.job.check(code=2))

    def test_two_nodes_share_one_interpreter_and_one_virtual_environment(self):
        self.write("""
            import _decimal, helper, os, sys
            def init(args):
                global name
                name = args["name"]
                print("init", name, "%d.%d" % sys.version_info[:2], os.path.basename(sys.executable))
            def process(record, ctx):
                import installed
                ctx.emit(record.raw.decode() + name + helper.TEXT + installed.TEXT)""", args=["name=a=1"])
        self.job.write_file("helper.py", "TEXT = 'h'")
        version, program = self.job.check().partition("init a=1 ")[2].split()[:2]
        self.assertEqual(program, "python" + version)
        packages = self.job.folder / "env" / "lib" / program / "site-packages"
        packages.mkdir(parents=True)
        (packages / "installed.py").write_text("TEXT = 'i'")
        self.job.write_file("env/pyvenv.cfg", "version = 3.2.1\n")
        topology = json.loads((self.job.folder / self.job.file).read_text())
        topology["operators"]["g"] = {"use": "python_keyed", "from": "f", "params": {"file": "f.py", "args": ["name=b"]}}
        topology["sinks"]["out"]["from"] = "g"
        self.job.write(topology)
        self.job.environment["VIRTUAL_ENV"] = str(self.job.folder / "env")
        self.assertIn(f"for Python 3.2.1, but Leat embeds Python {version}", self.job.check())
        self.job.write_file("env/pyvenv.cfg", f"version = {version}.0\n")
        self.job.create_topics(partitions=3)
        self.job.produce("in", [{"key": "k", "value": "x"}])
        self.assertEqual(self.job.run("--set", "workers=2").count("init "), 2)
        self.assertEqual(self.values(), ["xa=1hibhi"])
        self.assertIn("a process has one virtual environment", self.job.check("--set", "operators.g.params.venv=other", code=2))


if __name__ == "__main__":
    unittest.main()
