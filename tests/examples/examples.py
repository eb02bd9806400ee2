#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every command of an example's README.md in a copy of its directory, on the embedded broker, and
compares the result with a recomputation from its input, and with its expected.txt.

    tests/examples/examples.py EXAMPLE [--install | --kafka HOST:PORT]
    tests/examples/examples.py readme
    tests/examples/examples.py PAGE             a page of docs/, without its folder and .md
    tests/examples/examples.py carts|fraud|fraud_rules|long_rides|order_book|travel|cpp_operator|rust_operator|file_outlet --install
    tests/examples/examples.py deployment|upgrading-operators|writing-operators|writing-sinks --install

These run the commands of README.md and of pages of the manual the same way. A page also brings the files
that it shows and the changes of code, and must show what its commands print.
--install: with the binary and the operators of an install tree, made for the test in a directory of
its own, instead of those of the build tree. --kafka: on that broker instead of the embedded one.
"""
import collections
import datetime
import decimal
import json
import math
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
from shown import compare  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("LEAT_BUILD", ROOT / "build" / "dev")).resolve()


def word_count(text):
    counts, lines = collections.Counter(), []
    for word in text.split():
        counts[word] += 1
        lines.append(f"{word}\t{counts[word]}")
    return lines


def payments(text):
    seen, balance, lines = set(), collections.Counter(), []
    for line in text.splitlines():
        try:
            payment = json.loads(line)
        except ValueError:
            continue
        if "id" in payment and payment["id"] not in seen:
            seen.add(payment["id"])
            balance[payment["account"]] += payment["amount"]
            lines.append(f'{payment["account"]}\t{balance[payment["account"]]}')
    return lines


def orders(text):
    """The orders without a payment in the hour after them, with the last row of their customer."""
    hour, folder = 3600000, ROOT / "examples" / "orders"
    placed, paid, customers = ([json.loads(line) for line in lines.splitlines()] for lines in (
        text, *((folder / f"{topic}.jsonl").read_text(encoding="utf-8") for topic in ("payments", "customers"))))
    rows = {customer["key"]: customer["value"] for customer in customers}
    now = max(record["timestamp_ms"] for record in placed + paid)
    lines = []
    for order in placed:
        time, customer = order["timestamp_ms"], json.loads(order["value"])["customer"]
        in_time = any(payment["key"] == order["key"] and time <= payment["timestamp_ms"] <= time + hour for payment in paid)
        if not in_time and time + hour + hour // 60 < now and rows[customer] is not None:
            lines.append(f'{customer}\t{{"left":{order["value"]},"right":{rows[customer]}}}')
    return sorted(lines)


def sensors(text):
    """Each window from all readings that came before it closed."""
    minute, now, windows = 60000, 0, collections.defaultdict(list)
    for line in text.splitlines():
        reading = json.loads(line)
        time = reading["timestamp_ms"]
        now = max(now, time)
        for end in range(time // (5 * minute) * 5 * minute + 5 * minute, time + 10 * minute + 1, 5 * minute):
            if now < end + minute:
                celsius = decimal.Decimal(str(json.loads(reading["value"])["celsius"]))
                windows[end, reading["key"]].append(celsius)
    lines = []
    for (end, device), celsius in windows.items():
        average = (sum(celsius) / len(celsius)).quantize(decimal.Decimal("1e-9")).normalize()
        if end + minute <= now:
            lines.append(f'{device}\t{{"window_start":{end - 10 * minute},"window_end":{end},"readings":{len(celsius)},'
                         f'"average":{average:f},"highest":{max(celsius).normalize():f}}}')
    return sorted(lines)


def seconds(text):
    return int(datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp())


def payments_hourly(text):
    """Each hour from the payments that came before it closed, each id once."""
    hour, now, seen, hours = 3600, 0, set(), collections.defaultdict(list)
    for line in text.splitlines():
        payment = json.loads(line, parse_float=decimal.Decimal)
        time = seconds(payment["time"])
        start = time // hour * hour
        if payment["id"] in seen or payment["amount"] == "?":
            continue
        seen.add(payment["id"])
        now = max(now, time)
        if now < start + hour + 300:
            hours[start, payment["customer"]].append(payment["amount"])
    return sorted(f'{customer}\t{{"window_start":{start}000,"window_end":{start + hour}000,"payments":{len(amounts)},'
                  f'"total":{decimal.Decimal(sum(amounts)).normalize():f}}}'
                  for (start, customer), amounts in hours.items() if start + hour + 300 <= now)


def clickstream(text):
    """Pages of one visitor that are at most ten minutes apart, if ten minutes followed the last."""
    requests = [{"visitor": words[0], "request": " ".join(words[5:8]), "status": int(words[8]),
                 "time": datetime.datetime.strptime(words[3] + words[4], "[%d/%b/%Y:%H:%M:%S%z]").isoformat()}
                for words in map(str.split, text.splitlines())]
    visits = collections.defaultdict(list)
    for request in requests:
        time, page = seconds(request["time"]), request["request"].split()[1]
        if request["status"] < 400 and not page.endswith(".gif"):
            mine = visits[request["visitor"]]
            if not mine or time - mine[-1][-1][0] > 600:
                mine.append([])
            mine[-1].append((time, page))
    now = max(seconds(request["time"]) for request in requests)
    return sorted(f'{visitor}\t{{"window_start":{visit[0][0]}000,"window_end":{visit[-1][0]}001,"pages":{len(visit)},'
                  f'"came_to":"{visit[0][1]}","left_from":"{visit[-1][1]}"}}'
                  for visitor, mine in visits.items() for visit in mine if visit[-1][0] + 600 < now)


def inventory(text):
    stock, seen, lines = collections.Counter(), set(), []
    for line in text.splitlines():
        article, movement = line.split("\t")
        movement = json.loads(movement)
        if movement["id"] not in seen:
            seen.add(movement["id"])
            moved = movement["pieces"] if stock[article] + movement["pieces"] >= 0 else 0
            stock[article] += moved
            lines.append(f'{article}\t{{"id":"{movement["id"]}","moved":{moved},"stock":{stock[article]}}}')
    return sorted(lines)


def fraud(text):
    """Large payments that directly follow a small one of their account, within a minute."""
    last, lines = {}, []
    for line in text.splitlines():
        now = json.loads(line)
        before = last.get(now["account"])
        if before and before["amount"] < 1 and now["amount"] > 500 and seconds(now["time"]) - seconds(before["time"]) < 60:
            lines.append(f'{now["account"]}\t{line}')
        last[now["account"]] = now
    return sorted(lines)


def travel(text):
    """Payments of one card, next to each other in the order of arrival, that no aeroplane explains."""
    newest, lines = {}, []
    for line in text.splitlines():
        now = json.loads(line)
        if "lat" not in now:
            continue
        time = seconds(now["time"])
        before, then, text_before = newest.get(now["card"], (now, time, line))
        here, there = ((math.radians(place["lat"]), math.radians(place["lon"])) for place in (now, before))
        cosine = (math.sin(here[0]) * math.sin(there[0])
                  + math.cos(here[0]) * math.cos(there[0]) * math.cos(here[1] - there[1]))
        km, apart = 6371 * math.acos(min(cosine, 1)), abs(time - then)
        if km > 100 and km > 900 * apart / 3600:
            lines.append(f'{now["card"]}\t{{"km":{km:.0f},"minutes":{apart // 60},'
                         f'"before":{text_before},"now":{line}}}')
        if time >= then:
            newest[now["card"]] = now, time, line
    return sorted(lines)


def ledger(text):
    """The balances, and the payments of one cent that its README adds."""
    balances = collections.Counter(till=200000)
    for line in text.splitlines():
        account, payment = line.split("\t")
        balances[account] += json.loads(payment)["amount"]
    return sorted(f"{account}\t{balance}" for account, balance in balances.items())


# Recomputation, input, store, output topic or the command that shows the result. With a store, the order of a key's
# updates is open, so only their number and the last one are compared.
EXAMPLES = {
    "word_count": (word_count, "input.txt", "count/state", "counts"),
    "payments": (payments, "input.jsonl", "balance/state", "balances"),
    "orders": (orders, "orders.jsonl", None, "reminders"),
    "sensors": (sensors, "input.jsonl", None, "averages"),
    "payments_hourly": (payments_hourly, "input.jsonl", None, "hours"),
    "clickstream": (clickstream, "access.log", None, "visits"),
    "fraud": (fraud, "input.jsonl", None, "alerts"),
    "travel": (travel, "input.jsonl", None, "alerts"),
    "inventory": (inventory, "movements.txt", None, "stock"),
    "ledger": (ledger, "input.txt", None, "sqlite3 -separator $'\\t' ledger.db 'SELECT * FROM account'"),
}


def readme_commands(readme):
    return "".join(re.findall(r"^```sh\n(.*?)^```", readme.read_text(encoding="utf-8"), re.S | re.M))


def table(text):
    return dict(line.split("\t") for line in text.splitlines())


def execute(commands, directory, binary=None, hang_seconds=110):
    environment = {**os.environ, "LC_ALL": "C"}
    environment.pop("LEAT_OPERATOR_PATH", None)
    if binary is not None:
        environment["PATH"] = f"{binary}:{environment['PATH']}"
        environment["CMAKE_PREFIX_PATH"] = str(binary.parent)
        environment["PKG_CONFIG_PATH"] = ":".join(map(str, binary.parent.glob("lib*/pkgconfig")))
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", commands], cwd=directory,
                          env=environment, capture_output=True, text=True, timeout=hang_seconds, check=False)
    if done.returncode != 0:
        sys.exit(f"exit code {done.returncode} of\n{commands}\n{done.stdout}{done.stderr}")
    return done


def run_shell(commands, directory, binary=None):
    return execute(commands, directory, binary).stdout


def check(name, binary, work):
    recompute, source, store, show = EXAMPLES[name]
    if " " not in show:
        show = f"topology consume topology.json {show} --until-end --format key-value"
    example = work / name
    shutil.copytree(ROOT / "examples" / name, example)

    def shell(commands):
        return run_shell(commands, example, binary)

    read = table if store else lambda text: sorted(text.splitlines())
    commands = readme_commands(example / "README.md")
    assert commands.count("topology ") >= 6, f"{name}: its README shows hardly any command"
    shell(commands)
    results = recompute((example / source).read_text(encoding="utf-8"))
    right = read("\n".join(results))
    expected = read((example / "expected.txt").read_text(encoding="utf-8"))
    assert expected == right, f"{name}: expected.txt is {expected}, recomputed {right}"
    if store:
        state = table(shell(f"topology state topology.json scan {store}"))
        assert state == right, f"{name}: the state is {state}, recomputed {right}"
    output = shell(show)
    assert read(output) == right, f"{name}: the outputs are {read(output)}, recomputed {right}"
    keys = [sorted(line.split("\t")[0] for line in lines) for lines in (output.splitlines(), results)]
    assert keys[0] == keys[1], f"{name}: the outputs have the keys {keys[0]}, recomputed {keys[1]}"
    # A second run finds nothing to do and changes nothing.
    shell("topology run topology.json --until-end")
    again = shell(show)
    assert sorted(again.splitlines()) == sorted(output.splitlines()), f"{name}: a second run changed the output"


def check_on_kafka(name, build, address, work):
    """With a program `topology` that adds the broker to each command. Examples share names of topics."""
    binary = build.parent / "kafka"  # in the installed tree, which CMake finds by it
    binary.mkdir()
    program = binary / "topology"
    program.write_text(f'#!/bin/sh\nexec "{build}/topology" "$@" --broker kafka:{address}\n', encoding="utf-8")
    program.chmod(0o755)
    check(name, binary, work)
    topology = json.loads((work / name / "topology.json").read_text(encoding="utf-8"))
    topics = {node.get("topic") for kind in ("sources", "sinks") for node in topology[kind].values()}
    for topic in (topics | {topology.get("dead_letter")}) - {None}:
        run_shell(f"topology topics topology.json delete {topic}", work / name, binary)


def check_from_librdkafka(binary, address, work):
    """After the page's way back, Leat takes over once more if it is told to, and has nothing to add."""
    os.environ["KAFKA"] = address
    try:
        check_page("from-librdkafka", work, binary)
        again = ("! topology run masking.json --until-end && topology run masking.json --until-end --continue-from offsets && "
                 "topology consume masking.json masked-cards --until-end")
        assert sorted(run_shell(again, work, binary).split()) == sorted(["****0001", "****0002", "****0003"] * 3)
    finally:
        for topic in "opening", "payments", "verdicts", "ledger_by-repartition", "ledger_by-changelog":
            run_shell(f"topology topics bank.json delete bank-{topic} || true", work, binary)
        for topic in "plain-cards", "masked-cards":
            run_shell(f"topology topics masking.json delete {topic} || true", work, binary)


def check_plugin_bugs(binary, address, work):
    """The sink has got each result once, and the dead letter names the signal."""
    os.environ["KAFKA"] = address
    try:
        check_page("plugin-bugs", work, binary, hang_seconds=300)
        cards = run_shell("topology consume hotel.json guest-cards --until-end", work, binary).splitlines()
        assert sorted(json.loads(card)["points"] for card in cards) == [21, 40, 50, 120, 210, 280, 330], cards
        assert "SIGSEGV" in run_shell("topology consume hotel.json failed-stays --until-end --format json", work, binary)
    finally:
        run_shell("topology reset hotel.json --remove --execute || true", work, binary)
        for topic in "stays", "failed-stays", "guest-cards", "card-repairs":
            run_shell(f"topology topics hotel.json delete {topic} || true", work, binary)


def check_readme(work):
    """Runs its commands in a tree that looks like a clone with a release build."""
    (work / "include").symlink_to(ROOT / "include")
    follow((ROOT / "README.md").read_text(encoding="utf-8"), work, work / "build" / "release")


def apply_change(file, change):
    """A block of the page: lines that go, lines that come, and between them those that stay."""
    text = file.read_text(encoding="utf-8")
    for hunk in change.split("@@\n"):
        lines = hunk.splitlines(keepends=True)
        old = "".join(line[1:] for line in lines if line[0] != "+")
        new = "".join(line[1:] for line in lines if line[0] != "-")
        assert text.count(old) == 1, f"{file.name} does not hold once what the page changes:\n{old}"
        text = text.replace(old, new)
    file.write_text(text, encoding="utf-8")


def follow(text, directory, binary=None, **options):
    """From top to bottom: writes the files that a text shows (```json FILE), makes its changes (```diff FILE), runs its
    commands (```sh). The blocks without a language show all that the commands before them print, as shown.py describes."""
    for part in re.split(r"^(?=```sh\b)", text, flags=re.M):
        out, errors, shown = "", "", ""
        for language, name, block in re.findall(r"^```(\w*) ?([^\n]*)\n(.*?)^```", part, re.S | re.M):
            if language == "diff":
                apply_change(directory / (name or "hello.c"), block)
            elif language == "sh":
                done = execute(block, directory, binary, **options)
                out, errors = done.stdout, done.stderr
            elif name:
                (directory / name).write_text(block, encoding="utf-8")
            elif language in ("", "json"):
                shown += block
        if shown:
            compare(shown, out, errors)


def check_page(name, work, binary, **options):
    [page] = ROOT.glob(f"docs/*/{name}.md")
    text = page.read_text(encoding="utf-8")
    assert "```sh\n" in text, f"{name}.md shows no command"
    follow(text, work, binary, **options)


def trades(orders):
    """Matches each order with a list of the resting ones, which is in order of arrival."""
    book, results = [], []
    for order in map(dict, orders):
        if order["action"] == "cancel":
            book = [resting for resting in book if (resting["symbol"], resting["id"]) != (order["symbol"], order["id"])]
            continue
        sign = 1 if order["action"] == "buy" else -1
        others = [resting for resting in book if resting["symbol"] == order["symbol"] and resting["action"] != order["action"]]
        for resting in sorted(others, key=lambda resting: sign * resting["price"]):
            quantity = min(order["quantity"], resting["quantity"])
            if quantity > 0 and sign * resting["price"] <= sign * order["price"]:
                order["quantity"] -= quantity
                resting["quantity"] -= quantity
                results.append((order["symbol"], {order["action"]: order["id"], resting["action"]: resting["id"],
                                                  "price": resting["price"], "quantity": quantity}))
        book = [resting for resting in [*book, order] if resting["quantity"] > 0]
    return results


def check_order_book(work, binary):
    """Follows the example's page, and then compares the trades of random orders with a recomputation."""
    example = shutil.copytree(ROOT / "examples" / "order_book", work / "order_book")
    follow((example / "README.md").read_text(encoding="utf-8"), example, binary)
    draw, orders = random.Random(1), []
    for i in range(1000):
        action = draw.choice(["buy", "buy", "sell", "sell", "cancel"])
        orders.append({"time": 1772438400000 + i, "symbol": draw.choice("AB"), "action": action,
                       "id": f"o{i - draw.randrange(20) if action == 'cancel' else i}",
                       "price": draw.randint(250, 262) / 100, "quantity": draw.randint(1, 50)})
    (example / "random.jsonl").write_text("".join(json.dumps(order) + "\n" for order in orders), encoding="utf-8")
    lines = run_shell("topology try topology.json random.jsonl --output json", example, binary).splitlines()
    found = [(result["key"], result["value"]) for result in map(json.loads, lines)]
    right = trades(orders)
    assert len(right) > 300 and sorted(found, key=lambda trade: trade[0]) == sorted(right, key=lambda trade: trade[0])


def check_cc_lines(page, work, binary):
    """The page's lines build a plugin with leat/json.h, with the installation, an archive's layout and a clone's."""
    clone = work / "clone"
    (clone / "build").mkdir(parents=True)
    (clone / "include").symlink_to(ROOT / "include")
    (clone / "build" / "release").symlink_to(BUILD)
    shutil.copy(ROOT / "examples" / "fraud" / "fraud.c", clone / "mine.c")
    (clone / "leat").symlink_to(binary.parent)
    installed, unpacked, cloned = re.findall(r"`(cc -shared .*?)`", page.split("## Building\n")[1].split("\n#")[0])
    for line, program in (installed, binary), (f"HOME={clone}; {unpacked}", binary), (cloned, BUILD):
        assert "fraud" in run_shell(f"{line} && topology operators ./mine.so && rm mine.so", clone, program)


def check_write_an_operator(work, binary):
    page = (ROOT / "docs" / "extend" / "writing-operators.md").read_text(encoding="utf-8")
    check_cc_lines(page, work, binary)
    # The recipes are parts of the installed example, whose cases pass.
    recipes = shutil.copytree(binary.parent / "share" / "doc" / "leat" / "examples" / "recipes", work / "recipes")
    blocks = re.findall(r"^```c\n(.*?)^```", page.split("\n## Recipes\n")[1].split("\n## ")[0], re.S | re.M)
    for name, block in zip(("expiry", "list", "report", "decoder", "source"), blocks, strict=True):
        assert block in (recipes / f"{name}.c").read_text(encoding="utf-8"), f"{name}.c does not hold:\n{block}"
    run_shell(readme_commands(recipes / "README.md"), recipes, binary)
    # A process with a preloaded sanitizer ends, also after strerror, which takes the lock of the locale.
    run_shell("LD_PRELOAD=$(cc -print-file-name=libasan.so) timeout -s KILL 60 topology check absent.json || [ $? = 2 ]", work, binary)
    # What new-operator writes about itself is right too.
    new = "topology new"
    run_shell(f"{new} some-name && ! {new} some-name && ! {new} test && ! {new} Some && ! {new}", work, binary)
    assert "0 tests failed out of 2" in run_shell(readme_commands(work / "some-name" / "README.md"), work / "some-name", binary)
    [line] = re.findall(r"`(cc test_mine.*?)`", page)
    run_shell(f"{new} mine && cd mine && {line} && ./test_mine", work, binary)


def check_write_an_outlet(work, binary):
    """In a copy of the example, whose code the page shows."""
    example = work / "file_outlet"
    shutil.copytree(ROOT / "examples" / "file_outlet", example)
    page = (ROOT / "docs" / "extend" / "writing-sinks.md").read_text(encoding="utf-8")
    code = (example / "lines.c").read_text(encoding="utf-8")
    for block in re.findall(r"^```c\n(.*?)^```", page, re.S | re.M):
        assert block in code, f"lines.c does not hold what the page shows:\n{block}"
    follow(page, example, binary)


def check_running(work, binary):
    """With two programs in the place of sudo and systemctl: they run what the unit says, as the one who tests."""
    page = (ROOT / "docs" / "operate" / "deployment.md").read_text(encoding="utf-8")
    unit = (binary.parent / "lib" / "systemd" / "system" / "leat@.service").read_text(encoding="utf-8")
    command = re.search(r"^ExecStart=\S+/(topology .*)$", unit, re.M)[1].replace("%i", "orders")
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]

    def here(text):
        for away, near in (("/etc/leat", f"{work}/etc"), ("/var/lib/leat", f"{work}/var"), (" -o leat", ""), ("9400", str(port))):
            text = text.replace(away, near)
        return text

    programs = {"sudo": 'while [[ $1 == -* ]]; do shift 2; done; exec "$@"', "systemctl": f"""
case $1 in stop | disable | restart)
    kill "$(cat {work}/pid)"
    while kill -0 "$(cat {work}/pid)"; do sleep 0.02; done
esac
case $1 in start | enable | restart)
    {here(command)} > /dev/null 2> {work}/log < /dev/null &
    echo $! > {work}/pid
esac 2> /dev/null"""}
    for name, text in programs.items():
        (binary / name).write_text(f"#!/usr/bin/env bash\n{text}\n", encoding="utf-8")
        (binary / name).chmod(0o755)
    page, end = here(page).split("## Delete an application")
    try:
        follow(page, work, binary)
        # The job was moved, and its state replaced by a saved copy: the total is right.
        run_shell(f"""echo '{{"customer":"ann","amount":7}}' | topology produce {work}/etc/orders.json orders
topology consume {work}/etc/orders.json totals --count 2 --format key-value | grep '"total":12'""", work, binary)
    finally:
        run_shell("systemctl stop leat@orders", work, binary)
    run_shell("systemctl start leat@orders", work, binary)
    follow(end, work, binary)
    assert not list((work / "etc").iterdir()) and not list((work / "var").iterdir())


def check_upgrading(work, binary):
    """The part on an operator's own stores goes on where the README of hello_operator ends."""
    example = shutil.copytree(ROOT / "examples" / "hello_operator", work / "hello_operator")
    follow((example / "README.md").read_text(encoding="utf-8"), example, binary)
    page = (ROOT / "docs" / "extend" / "upgrading-operators.md").read_text(encoding="utf-8")
    keyed, own_stores = page.split("\n## An operator with its own stores\n")
    follow(keyed, work, binary)
    follow(own_stores, example, binary)


def main():
    name, build = sys.argv[1], BUILD
    with tempfile.TemporaryDirectory(prefix=f"leat-example-{name}.") as directory:
        work = pathlib.Path(directory)
        binary = build
        if "--install" in sys.argv or "--kafka" in sys.argv:
            subprocess.run(["cmake", "--install", str(build), "--prefix", str(work / "prefix")],
                           check=True, stdout=subprocess.DEVNULL)
            binary = work / "prefix" / "bin"
        if name == "from-librdkafka":
            check_from_librdkafka(binary, os.environ.get("LEAT_KAFKA", sys.argv[3]), work)
        elif name == "plugin-bugs":
            check_plugin_bugs(binary, sys.argv[3], work)
        elif "--kafka" in sys.argv:
            check_on_kafka(name, binary, sys.argv[3], work)
        elif name in EXAMPLES:
            check(name, binary, work)
        elif name == "upgrading-operators":
            check_upgrading(work, binary)
        elif name == "order_book":
            check_order_book(work, binary)
        elif name == "deployment":
            check_running(work, binary)
        elif name == "writing-operators":
            check_write_an_operator(work, binary)
        elif name == "writing-sinks":
            check_write_an_outlet(work, binary)
        elif name.endswith(("_outlet", "_operator")) or name in ("carts", "distance", "earthquakes", "live_totals", "jumps",
                                                                 "fraud_rules", "long_rides", "rentals", "visitors", "messagepack"):
            shutil.copytree(ROOT / "examples" / name, work / name)
            follow((work / name / "README.md").read_text(encoding="utf-8"), work / name, binary)
        elif name == "readme":
            (work / "build").mkdir()
            (work / "build" / "release").symlink_to(build)
            check_readme(work)
        else:
            check_page(name, work, binary)
    print(f"{name}: every command shown works, and the result is right")


if __name__ == "__main__":
    main()
