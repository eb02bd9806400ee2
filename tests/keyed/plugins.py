# SPDX-License-Identifier: Apache-2.0
"""Builds a plugin from source text, with only the options that a test gives."""
import subprocess

import harness

JSON_LIBRARY = harness.BUILD / "framework" / "record"


def build(job, source, *flags, name="mine"):
    job.write_file(f"{name}.c", source)
    subprocess.run(["cc", "-shared", "-fPIC", "-I", harness.ROOT / "include", f"{name}.c", "-o", f"{name}.so", *flags],
                   cwd=job.folder, check=True, capture_output=True)


def build_commands(job, members):
    """Builds the operator of commands.c with these members in place of its timer callback."""
    build(job, (harness.ROOT / "tests" / "keyed" / "commands.c").read_text(), f"-DFURTHER_MEMBERS={members}")


def topology(use="./mine.so", **keys):
    return {"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": {"use": use, "from": "in", **keys}},
            "sinks": {"out": {"topic": "out", "from": "n"}}}


def keyed(body, members=".state_size = 8", before=""):
    """Returns the source of a keyed operator whose `process` has this body."""
    return f"""#include <leat/json.h>
#include <leat/keyed.h>
{before}
static leat_status process(leat_context *ctx, void *state, const leat_record *record) {{ {body}; return LEAT_OK; }}
LEAT_KEYED_OPERATOR(.name = "mine", .process = process, {members});
"""


def plain(body, members="LEAT_OPERATOR_HEAD", before=""):
    """Returns the source of an operator of leat/operator.h, whose `self` is a store."""
    return f"""#include <leat/json.h>
{before}
static leat_status init(leat_context *ctx, void **self) {{ return leat_store_open(ctx, "state", (leat_store **)self); }}
static leat_status process(void *self, leat_context *ctx, const leat_record *record) {{ {body}; return LEAT_OK; }}
static const leat_store_spec stores[] = {{{{"state", ""}}, {{0}}}};
static const leat_operator mine = {{{members}, .name = "mine", .stores = stores, .init = init, .process = process}};
const leat_operator *leat_operator_entry(void) {{ return &mine; }}
"""
