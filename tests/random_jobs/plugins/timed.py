# SPDX-License-Identifier: Apache-2.0
"""A file for python_keyed that does what timed.c does without a schedule and a table. Its args are that plugin's parameters."""
MODULUS = 1009
params = {"passes": "False", "next_record": "moves", "reports": "0"}


def init(args):
    params.update(args, timeout_ms=int(args.get("timeout", "0ms").removesuffix("ms")))


def report(ctx, cause):
    ctx.emit({"cause": cause, "seen": ctx.state["count"], "checksum": ctx.state["checksum"], "at": ctx.time})


def process(record, ctx):
    if not record.key:
        return
    number = record.value
    for name in params["field"].split("."):
        number = (number or {}).get(name)
    state = ctx.state or {"count": 0, "checksum": 0, "has_timer": False}
    state |= {"count": state["count"] + 1, "checksum": (state["checksum"] * 31 + int(number or 0)) % MODULUS}
    if state["has_timer"] and params["next_record"] == "cancels":
        state["has_timer"] = False
        ctx.set_timer(None)
    elif params["timeout_ms"] and (not state["has_timer"] or params["next_record"] == "moves"):
        state |= {"has_timer": True, "reports_left": int(params["reports"])}
        ctx.set_timer(record.timestamp + params["timeout_ms"])
    ctx.state = state
    if params["passes"] == "True":
        report(ctx, "record")


def timer(ctx):
    if ctx.state["reports_left"] > 0:
        report(ctx, "timer")
    ctx.state["reports_left"] -= 1
    if ctx.state["reports_left"] > 0:
        ctx.set_timer(ctx.time + params["timeout_ms"])
    else:
        ctx.state = None
