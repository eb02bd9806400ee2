# SPDX-License-Identifier: Apache-2.0
"""One tab of a headless Chromium, driven by the DevTools protocol over two pipes."""
import base64
import json
import os
import shutil
import signal
import subprocess
import tempfile

OPTIONS = """--headless --remote-debugging-pipe --no-first-run --disable-gpu --disable-dev-shm-usage --no-proxy-server
    --disable-background-networking --disable-component-update --disable-sync --disable-extensions --hide-scrollbars""".split()
CONSOLE = ("Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded")


class Browser:
    def __init__(self):
        if shutil.which("chromium") is None:
            raise SystemExit("chromium is missing: scripts/setup --tests")
        self.folder = tempfile.mkdtemp(prefix="leat-browser.")
        self.log = tempfile.TemporaryFile("w+")
        sandbox = ["--no-sandbox"] if os.geteuid() == 0 else []  # it has none for root
        self.process = subprocess.Popen(  # it reads descriptor 3 and writes 4
            ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 < /dev/null >&2', "sh", *OPTIONS, *sandbox,
             f"--user-data-dir={self.folder}", "--no-startup-window"], env=dict(os.environ, TMPDIR=self.folder),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, bufsize=0, start_new_session=True)
        self.unread = b""
        self.calls = 0
        self.session = {}
        self.console = []  # all that it would show

    def __enter__(self):
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", **tab, flatten=True)
        self.call("Runtime.enable")
        self.call("Log.enable")
        return self

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process.stdin.close()
        self.process.stdout.close()
        self.log.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def receive(self):
        while b"\0" not in self.unread:
            more = self.process.stdout.read(1 << 16)
            if not more:
                self.log.seek(0)
                raise SystemExit(f"the browser has ended:\n{self.log.read()}")
            self.unread += more
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def call(self, method, **params):
        self.calls += 1
        self.process.stdin.write(json.dumps({"id": self.calls, "method": method, "params": params, **self.session}).encode() + b"\0")
        while (message := self.receive()).get("id") != self.calls:
            if message.get("method") in CONSOLE:
                self.console.append(message["params"])
        if "error" in message or "exceptionDetails" in message["result"]:
            raise SystemExit(f"{method} {params}: {message}")
        return message["result"]

    def value(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)["result"].get("value")

    def text(self):
        """What a reader sees."""
        return self.value("document.body?.innerText ?? ''")

    def screen(self, width, height, scheme):
        """Returns when the page is drawn for it."""
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.value(f"""(async () => {{
            do await new Promise(requestAnimationFrame); while (innerWidth != {width})
            await new Promise(requestAnimationFrame) }})()""")

    def picture(self):
        """The whole page as a PNG."""
        return base64.b64decode(self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"])
