# SPDX-License-Identifier: Apache-2.0
"""build_site.py DIRECTORY: runs Zensical on a copy of the pages, and replaces DIRECTORY by the site."""
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from pages import collect, menu

HERE = Path(__file__).resolve().parent
# The search runs in a worker. A browser starts none from a file: URL, but does so from a blob.
WORKER_FROM_BLOB = """if (location.protocol === "file:") {
  window.Worker = class extends Worker {
    constructor() { super(URL.createObjectURL(new Blob([%s], {type: "text/javascript"}))) }
  }
}
"""


def write_project(project: Path) -> None:
    for path, content in collect().items():
        file = project / "docs" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
    shutil.copy(HERE / "leat.css", project / "docs")
    (project / "mkdocs.yml").write_text(json.dumps({"INHERIT": str(HERE / "mkdocs.yml"), "nav": menu()}), encoding="utf-8")


def main() -> None:
    site = Path(sys.argv[1])
    with tempfile.TemporaryDirectory(prefix="leat-site.") as folder:
        write_project(Path(folder))
        if subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=folder, check=False).returncode != 0:
            sys.exit("docs: the site was not built; see the messages above")
        shutil.rmtree(site, ignore_errors=True)
        shutil.copytree(Path(folder, "site"), site, dirs_exist_ok=True)
    [worker] = site.glob("assets/javascripts/workers/search.*.js")
    (site / "iframe-worker.js").write_text(WORKER_FROM_BLOB % json.dumps(worker.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main()
