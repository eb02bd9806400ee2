# SPDX-License-Identifier: Apache-2.0
"""A file for python_keyed that does what the sql_keyed of draw_nodes.silence does. Its args are that node's parameters."""
params = {}


def init(args):
    params.update(args)


def process(record, ctx):
    if params["select"]:
        ctx.emit({"since": ctx.state})
    if ctx.state is None or params["state"] == "timestamp":
        ctx.state = record.timestamp
    ctx.set_timer(ctx.state + int(params["until"].removeprefix("state + ")))


def timer(ctx):
    ctx.emit({"since": ctx.state})
    ctx.state = None
