# SPDX-License-Identifier: Apache-2.0
"""Writes what the licences of the bundled conda packages ask for: their texts, and for GNU licences the way to the source."""
import json
import re
import shutil
import sys
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent


def copy_text(package: dict[str, Any], conda: Path, folder: Path) -> None:
    texts = Path(package["extracted_package_dir"], "info/licenses")
    if texts.is_dir():
        shutil.copytree(texts, folder)
    elif package["license"] == "GPL-3.0-only WITH GCC-exception-3.1":  # GCC's libraries have only the exception.
        shutil.copytree(conda / "share/licenses/gcc", folder)
    elif package["license"] != "blessing":  # SQLite is in the public domain.
        sys.exit(f"the package {package['name']} has no licence text")


def sources_of(recipe: Path) -> list[str]:
    """Returns "SHA256 URL..." for each source. rattler-build and conda-build name the rendered recipe differently."""
    file = recipe / "rendered_recipe.yaml"
    text = (file if file.exists() else recipe / "meta.yaml").read_text(encoding="utf-8")
    section = re.search(r"^( *)source:\n((?:\1[ -].*\n)+)", text, re.MULTILINE)
    lines = []
    for item in re.split(r"\n *- (?=\w+:\s)", section[2] if section else ""):
        checksum, urls = re.search(r"sha256: (\w{64})", item), re.findall(r"https?://\S+", item)
        if not checksum or not urls:
            sys.exit(f"{recipe} has a source without a URL or a SHA-256")
        lines.append(" ".join([checksum[1], *urls]))
    return lines


def write(packages: list[dict[str, Any]], conda: Path, folder: Path) -> None:
    """`packages` are conda's records. pack.py reads spdx.txt, and scripts/release reads sources.txt."""
    folder.mkdir()
    notice, sources = (HERE / "licenses.md").read_text(encoding="utf-8"), ""
    for package in packages:
        name, info = package["name"], Path(package["extracted_package_dir"], "info")
        copy_text(package, conda, folder / name)
        if "GPL" in package["license"]:
            shutil.copytree(info / "recipe", folder / name / "recipe")
            sources += "".join(f"{name} {line}\n" for line in sources_of(info / "recipe"))
        home = json.loads((info / "about.json").read_bytes()).get("home", "")
        notice += f"| {name} | {package['version']} | {package['build']} | {package['license']} | {home} |\n"
    terms = ["Apache-2.0", *sorted({package["license"] for package in packages} - {"Apache-2.0"})]
    expression = " AND ".join(f"({term})" if " OR " in term else term for term in terms)
    for name, text in ("README.md", notice), ("sources.txt", sources), ("spdx.txt", expression + "\n"):
        (folder / name).write_text(text, encoding="utf-8")
