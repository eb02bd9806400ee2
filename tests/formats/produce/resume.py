#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`produce --resume` for files and for a command, on the embedded broker."""
import gzip
import json
import os
import resource
import shutil
import subprocess
import unittest

import harness

JOB = {"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}


def echo(**line):
    return f"echo '{json.dumps(line)}';"


FIRST = echo(value="a") + echo(position="1")


class Case(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.write(JOB)
        self.job.create_topics()

    def load(self, *words, code=0):
        return self.job.call("produce", "in", "--resume", "drop", *words, code=code).stderr

    def values(self, topic="in"):
        return "".join(record["value"] for record in self.job.consume(topic))


class Files(Case):
    def rename(self, old, new):
        """Returns whether the file has a birth time, by which Leat knows it again."""
        renamed = (self.job.folder / old).rename(self.job.folder / new)
        return int(subprocess.check_output(["stat", "-c%W", renamed])) != 0

    def test_a_file_is_known_by_any_spelling_and_after_gzip(self):
        self.job.write_file("a.csv", "n\n1\n2\n")
        (self.job.folder / "link.csv").symlink_to("a.csv")
        self.assertEqual(self.load("a.csv", "./a.csv"), "topology: 2 new records were written\n")
        self.job.write_file("a.csv", "n\r\n1\r\n2\r\n3\r\n")
        self.load(self.job.folder / "link.csv")
        self.load(self.job.write_file("a.csv.gz", gzip.compress(b"n\n1\n2\n3\n4\n")))
        self.assertEqual(self.values(), '{"n":1}{"n":2}{"n":3}{"n":4}')

    def test_only_a_file_with_new_records_gives_warnings(self):
        self.assertEqual(self.load(self.job.write_file("a.csv", "n,m\n1,1\nNA,2\n")).count('"NA" stays text'), 1)
        self.assertEqual(self.load("a.csv"), "")
        log = self.load(self.job.write_file("a.csv", "n,m\n1,1\nNA,2\n3,NA\n"))
        self.assertEqual(log.count('column "m" has numbers'), 1)
        self.assertIn("1 new record was written", log)

    def test_a_last_line_without_its_newline_must_be_whole(self):
        for name, half in (("a", "1\n2"), ("b", '1\n{"n":2'), ("c.csv", "n,m\n1,2")):
            self.assertRegex(self.load(self.job.write_file(name, half), code=1),
                             "line 2: it has no newline.*--finished.*nothing was")
        self.load(self.job.write_file("b", '1\n{"n":2}'))
        self.load("a", "--finished")
        self.load("a", "b")
        self.assertEqual(self.values(), '1{"n":2}12')

    def test_later_rows_leave_the_position_valid(self):
        self.load(self.job.write_file("a.csv", "k;n\n10;1.300\nk;n\n"), "--decimal", "comma")
        self.load(self.job.write_file("a.csv", "k;n\n10;1.300\nk;n\n07;5\n"))
        self.job.write_file("a.csv", "k;n\n10;1.300\nk;n\n07;5\n11;2.000\nTotal;3.305\n")
        self.assertIn("--total", self.load("a.csv", "--decimal", "comma", code=1))
        self.assertIn("--decimal", self.load("a.csv", "--total", "skip", code=1))
        self.load("a.csv", "--total", "skip", "--decimal", "comma")
        self.assertEqual(self.values(), '{"k":10,"n":1300}{"k":"07","n":5}{"k":"11","n":2000}')

    def test_later_rows_cannot_change_the_decimal_sign_of_written_ones(self):
        text = "k;n\na;1,300\n"
        self.load(self.job.write_file("a.csv", text))
        text += "b;1,300.5\nc;1,300\n"
        self.job.write_file("a.csv", text)
        for options in ([], ["--decimal", "comma"]):
            self.assertRegex(self.load("a.csv", *options, code=1), 'column "n".*--decimal point.*nothing was written')
        self.load("a.csv", "--decimal", "point")
        self.load(self.job.write_file("a.csv", text + "d;2,500\n"))
        self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("in")], [1.3, 1300.5, 1300, 2500])

    def test_an_unchanged_option_does_not_allow_another_decimal_sign(self):
        text = "k;n\na;1.300\nb;12.5\n"
        self.load(self.job.write_file("a.csv", text), "--decimal", "comma")
        self.job.write_file("a.csv", text + "c;12,5\nd;1.300\n")
        self.assertIn("give --decimal point", self.load("a.csv", "--decimal", "comma", code=1))
        self.load("a.csv", "--decimal", "point")
        self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("in")], [1.3, 12.5, "12,5", 1.3])

    def test_the_decimal_sign_outlasts_its_option_and_a_new_name(self):
        text = "k;n\na;1.300\n"
        self.load(self.job.write_file("a.csv", text), "--decimal", "comma")
        self.job.write_file("a.csv", text + "b;12.5\nc;1.300\n")
        for options in ([], ["--decimal", "comma"]):
            self.assertIn("--decimal point", self.load("a.csv", *options, code=1))
        text += "b;7\n"
        self.load(self.job.write_file("a.csv", text))
        self.rename("a.csv", "a.1.csv")
        self.load("a.1.csv")
        self.assertIn("--decimal point", self.load(self.job.write_file("a.1.csv", text + "c;12.5\nd;1.300\n"), code=1))
        self.assertEqual(self.values(), '{"k":"a","n":1300}{"k":"b","n":7}')

    def test_a_rotated_file_goes_on(self):
        self.load(self.job.write_file("log", "a\n"))
        self.job.write_file("log", "a\nb\n")
        self.rename("log", "log.1")
        for text in ("", "c\n"):
            self.load(self.job.write_file("log", text), "log.1")
        self.assertEqual(self.values(), "abc")

    def test_the_successor_of_a_rotated_file_may_begin_alike(self):
        self.load(self.job.write_file("log", "a\n"))
        known = self.rename("log", "log.1")
        self.load(self.job.write_file("log", "a\nb\n"), "log.1")
        self.assertEqual(self.values(), "a" + "ab" if known else "aba")
        self.rename("log", "log.2")
        self.load("log.2")
        self.load(self.job.write_file("log", "a\nb\nc\n"))
        self.assertEqual(self.values()[3:], "abc")

    def test_a_renamed_or_compressed_file_keeps_its_format(self):
        self.load(self.job.write_file("a.csv", "n\n1\n"))
        self.rename(self.job.write_file("a.csv", "n\n1\n2\n"), "a.csv.1")
        self.load("a.csv.1")
        (self.job.folder / "a.csv.1").unlink()
        self.load(self.job.write_file("a.csv.2.gz", gzip.compress(b"n\n1\n2\n3\n")))
        self.assertEqual(self.values(), '{"n":1}{"n":2}{"n":3}')

    def test_each_scheme_of_logrotate_writes_each_line_once(self):
        program = shutil.which("logrotate", path=os.environ["PATH"] + ":/usr/sbin")
        schemes = ["create", "create,compress", "create,compress,delaycompress", "copytruncate", "copytruncate,compress",
                   "copytruncate,compress,delaycompress", "create,compress,extension .log", "copytruncate,olddir old",
                   "create,dateext,compress,delaycompress", "copytruncate,dateext,compress"]
        for scheme in schemes:
            with self.subTest(scheme):
                self.setUp()
                folder, lines = self.job.folder, []
                (folder / "old").mkdir()
                for day, (before, after) in enumerate(("ab", "cd", ("", ""), ("", "e"), "ab", "ab", "fg")):
                    options = "\n".join(scheme.split(","))
                    self.job.write_file("rotate", f"{folder}/web.log {{\nrotate 3\ndateformat -%Y%m%d-{day}\n{options}\n}}\n")
                    (folder / "rotate").chmod(0o600)
                    for line in (before, after):
                        with open(folder / "web.log", "a") as log:
                            log.write(line and f"{line}{day}\n")
                        lines.append(line and f"{line}{day}")
                        if len(lines) % 2 == 1:
                            self.load("web.log")
                    subprocess.run([program, "-f", "-s", "status", "rotate"], cwd=folder, check=True)
                    self.assertNotIn("level=warn", self.load(*sorted(folder.glob("**/web*"))))
                self.assertEqual(self.values(), "".join(lines))

    def follow(self, scheme, steps):
        """The steps are w to write a line, r to rotate, and p to load all files. Returns the lines."""
        program = shutil.which("logrotate", path=os.environ["PATH"] + ":/usr/sbin")
        folder, lines = self.job.folder, []
        self.job.write_file("rotate", f"{folder}/web.log {{\n" + scheme.replace(",", "\n") + "\n}\n")
        (folder / "rotate").chmod(0o600)
        for step in steps:
            if step == "w":
                lines.append(f"<{len(lines):02}>")
                with open(folder / "web.log", "a") as log:
                    log.write(lines[-1] + "\n")
            elif step == "r":
                subprocess.run([program, "-f", "-s", "status", "rotate"], cwd=folder, check=True)
            else:
                self.load(*sorted(folder.glob("web*"), reverse=True))
        return "".join(lines)

    def test_a_rotation_may_replace_its_oldest_file_by_one_that_was_never_loaded(self):
        known = self.rename(self.job.write_file("a", ""), "b")
        for scheme in ("create", "create,compress", "create,notifempty", "copytruncate", "copytruncate,compress"):
            with self.subTest(scheme):
                self.setUp()
                lines = self.follow(f"rotate 1,{scheme}", "wprpwrpp" + "rpwrwpp" + "wrprwrp" if known else "wprp")
                self.assertEqual(self.values(), lines)

    def test_a_replaced_file_is_refused_if_records_could_be_written_twice(self):
        lines = self.follow("rotate 2,create", "wprpwr")
        self.assertIn("name the rotated file too", self.load("web.log", "web.log.1", code=1))
        self.load("web.log.2", "web.log.1", "web.log", self.job.write_file("batch.1", "x\n"))
        self.rename(self.job.write_file("corrected", "y\n"), "batch.1")
        self.load("batch.1", code=1)
        self.job.write_file("web.log.2", "changed in place\n")
        self.load("web.log.2", "web.log.1", "web.log", code=1)
        self.assertEqual(self.values(), lines + "x")

    def test_a_log_that_was_removed_unseen_is_refused_with_advice_that_works(self):
        lines = self.follow("rotate 1,create,compress", "wprwrw")
        self.assertIn("another name after --resume", self.load("web.log.1.gz", "web.log", code=1))
        self.job.call("produce", "in", "--resume", "other", "web.log.1.gz", "web.log")
        self.assertEqual(self.values(), lines)

    def test_an_equal_delivery_or_a_numbered_copy_is_another_file(self):
        self.load(self.job.write_file("batch.1", "x\n"), self.job.write_file("log", "y\n"))
        (self.job.folder / "batch.1").unlink()
        for name, text in (("batch.2", "x\n"), ("log.1", "y\n")):
            self.assertIn("it is another file", self.load(self.job.write_file(name, text)))
        self.assertEqual(self.values(), "xyxy")

    def test_two_names_of_a_file_in_one_call_count_once(self):
        self.job.write_file("a.gz", gzip.compress(b"1\n"))
        self.load(self.job.write_file("a", "1\n"), "a.gz")
        self.assertEqual(self.values(), "1")
        self.job.write_file("a.gz", gzip.compress(b"1\n2\n"))
        self.assertIn("name only one", self.load(self.job.write_file("a", "1\n2\n3\n"), "a.gz", code=1))
        (self.job.folder / "link").hardlink_to(self.job.folder / "a")
        known = self.rename("link", "b")
        self.load("b", "a")
        self.assertEqual(self.values(), "123" if known else "112323")

    def test_a_copy_and_another_topic_get_all_records(self):
        self.load(self.job.write_file("a", "x\n"))
        self.assertIn("it is another file", self.load(self.job.write_file("b\udcff", "x\n")))
        self.assertEqual(self.load("a", "b\udcff"), "")
        self.job.call("produce", "out", "--resume", "drop", "a")
        self.assertEqual((self.values(), self.values("out")), ("xx", "x"))

    def test_a_changed_or_broken_file_stops_all_files(self):
        self.load(self.job.write_file("a", "1\n2"), "--finished")
        self.job.write_file("new", "n\n")
        for text in ("1\n", "1\n23\n"):
            self.assertIn("a: its first 2 records are not those that were written; nothing was written. If it was rotated",
                          self.load("new", self.job.write_file("a", text), code=1))
        self.assertRegex(self.load("new", self.job.write_file("b.csv", 'n\n"1\n'), code=1), "b.csv: line 2.*nothing was written")
        (self.job.folder / "a").rename(self.job.folder / "b")
        if self.rename("b", "c"):
            self.assertRegex(self.load("new", "c", code=1), "c: it was loaded as .*/a, but its first 2 records.*load a copy")
        self.load(self.job.write_file("copy", "1\n23\n"))
        self.assertEqual(self.values(), "12" + "123")

    def test_empty_files_hold_no_descriptors(self):
        names = [self.job.write_file(f"empty{n}", "") for n in range(100)] + [self.job.write_file("a", "x\n")]
        for words in ([], ["--resume", "drop"]):
            process = self.job.start("produce", "in", *words, *names,
                                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64)))
            self.assertEqual(process.wait(harness.HANG_SECONDS), 0)
        self.assertEqual(self.values(), "xx")

    def test_the_stored_checksum_is_the_documented_one(self):
        self.load(self.job.write_file("a", "x\n"))
        crc = 0xFFFFFFFF
        for byte in b"\xff" * 8 + (1).to_bytes(8) + b"x" + b"\xff" * 8:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
        stored = self.job.consume("t-drop-positions")[-1]
        self.assertEqual(stored["key"], f"in {self.job.folder.resolve()}/a")
        self.assertIn(f'"records":1,"checksum":{crc ^ 0xFFFFFFFF},', stored["value"])

    def test_wrong_usage(self):
        for words, message in (("", "--resume needs files or --command"), ("-", "not a regular file"), ("a --sort", "exclude"),
                               ("a --transactional", "exclude"), ("a --command true", "in quotes"),
                               ("--command true --format csv", "prints --format json"), ("--resume a.csv b.csv", "a name")):
            self.assertIn(message, self.load(*words.split(), code=2))
        self.assertIn("needs --resume", self.job.call("produce", "in", "--command", "true", code=2).stderr)
        self.job.write({**JOB, "sources": {"in": {"pattern": ".*"}}})
        self.assertIn("would read the positions", self.load("--command", "true", code=2))


class Command(Case):
    def start(self, rest):
        """Returns after the first commit. The command shares stderr, so that ends only when all its processes have ended."""
        process = self.job.start("produce", "in", "--resume", "drop", "--command", FIRST + "read at; echo $at >&2;" + rest,
                                 stderr=subprocess.PIPE, text=True)
        self.assertEqual(process.stderr.readline(), "1\n")
        return process

    def test_it_starts_at_the_position_and_hears_of_the_commit(self):
        command = 'echo "[$LEAT_POSITION]" >&2;' + echo(value='{"id":7}') + echo(position="é $x") + "exec cat >&2"
        self.assertEqual([self.load("--key", "id", "--command", command) for _ in range(2)], ["[]\né $x\n", "[é $x]\né $x\n"])
        self.assertEqual([record["key"] for record in self.job.consume("in")], ["7", "7"])

    def test_a_failure_keeps_only_what_a_position_covers(self):
        endings = {"exit 5": "the command ended with code 5;", "printf '{\"val'; kill -9 $$": "by signal 9",
                   "": "1 record without a position", "echo oops": "line 4: not a JSON object",
                   echo(position=2): "line 4: expected", echo(position="x" * 4097): "4 KiB",
                   echo(value="x" * 1024): "1 KiB came without a position; print one more often, or raise commit.size"}
        for ending, message in endings.items():
            said = self.load("--set", "commit.size=1KiB", "--command", FIRST + echo(value="b") + ending, code=1)
            self.assertIn(message, said)
            self.assertIn('1 record was written, up to position "1"', said)
        self.assertEqual(self.values(), "a" * len(endings))

    def test_unread_acknowledgements_do_not_block_and_the_newest_arrives(self):
        lines = [line for n in range(40) for line in ({"value": "a"}, {"position": f"{n:04096}"})]
        self.job.write_file("lines", harness.json_lines(lines))
        process = self.job.start("produce", "in", "--resume", "drop", "--set", "commit.records=1", "--command",
                                 "cat lines; until [ -e go ]; do sleep 0.02; done; exec cat > heard")
        self.job.call("consume", "in", "--count", 40)
        self.job.write_file("go", "")
        self.assertEqual(process.wait(harness.HANG_SECONDS), 0)
        heard = (self.job.folder / "heard").read_text().split()
        self.assertEqual(({len(line) for line in heard}, int(heard[-1])), ({4096}, 39))

    def test_no_process_outlives_leat(self):
        for signal, code in ((15, 0), (9, -9)):
            process = self.start(echo(value="b") + "sleep 600 | sleep 600")
            process.send_signal(signal)
            process.communicate(timeout=harness.HANG_SECONDS)
            self.assertEqual(process.returncode, code)
        self.load("--command", FIRST + "sleep 600 &")
        self.assertEqual(self.values(), "aaa")

    def test_a_second_call_replaces_an_idle_one(self):
        process = self.start("cat")
        self.load("--command", "true")
        self.assertIn('replaced by another "produce --resume drop"', process.communicate(timeout=harness.HANG_SECONDS)[1])
        self.assertEqual(process.returncode, 3)


if __name__ == "__main__":
    unittest.main()
