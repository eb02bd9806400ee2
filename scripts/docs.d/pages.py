# SPDX-License-Identifier: Apache-2.0
"""Collects the pages of the site and its menu, and translates GitHub's Markdown to that of Zensical.

The site has the layout of the clone, and all files that links lead to. Paths are relative to the clone.
"""
import os
import re
from pathlib import Path

from c_api import api_pages

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"(?<=\]\()[^)#: ]+(?=[)#])")
CODE_BLOCK = re.compile(r"(^ *```.*?^ *```$)", re.M | re.S)
IMAGES = (".svg", ".png")
Menu = list["str | dict[str, str | Menu]"]


def resolve(page: str, link: str) -> str:
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def site_path(path: str) -> str:
    return path if path.endswith((".md", *IMAGES)) else f"{path}.md"


def linked(page: str, text: str) -> list[str]:
    return list(dict.fromkeys(resolve(page, link) for link in LINK.findall(CODE_BLOCK.sub("", text))))


def read(path: str) -> str:
    """Returns a page, or makes one that shows a source file or lists a directory."""
    file = ROOT / path
    if path.endswith(".md"):
        return file.read_text(encoding="utf-8")
    if file.is_dir():
        names = sorted(child.name for child in file.iterdir() if child.is_file())
        return f"# {path}\n\n" + "".join(f"- [{name}]({file.name}/{name})\n" for name in names)
    language = {"h": "c", "": "text"}.get(file.suffix[1:], file.suffix[1:])
    return f"# {path}\n\n```{language}\n{file.read_text(encoding='utf-8')}```\n"


def translate(path: str, text: str) -> str:
    def link(match: re.Match[str]) -> str:
        return os.path.relpath(site_path(resolve(path, match[0])), os.path.dirname(path) or ".")

    def unescape_bars(row: re.Match[str]) -> str:
        return re.sub(r"`[^`]*`", lambda code: code[0].replace(r"\|", "|"), row[0])

    parts = CODE_BLOCK.split(text)
    for index, part in enumerate(parts):
        if index % 2 == 0:
            parts[index] = re.sub(r"^\|.*", unescape_bars, LINK.sub(link, part), flags=re.M)
        elif part.startswith(" "):  # A block in a list needs four spaces.
            parts[index] = re.sub(r"^ {2,4}", "    ", part, flags=re.M)
        else:
            parts[index] = re.sub(r"\A(```\w+) (\S+)", r'\1 title="\2"', part)
    return "".join(parts)


def search_settings(path: str) -> str:
    """Leaves source files out of the search."""
    return "" if path.endswith(".md") or path.startswith("include/") else "---\nsearch: {exclude: true}\n---\n"


def collect() -> dict[str, bytes]:
    """Returns the content of each file by its path in the site. Zensical reports a link to a missing one."""
    api = api_pages(ROOT)
    files: dict[str, bytes] = {}
    waiting = ["README.md", *api, *(str(page.relative_to(ROOT)) for page in ROOT.glob("operators/**/README.md"))]
    while waiting:
        path = waiting.pop()
        if site_path(path) in files or not (ROOT / path).exists():
            continue
        if path.endswith(IMAGES):
            files[path] = (ROOT / path).read_bytes()
            continue
        text = api.get(path) or read(path)
        files[site_path(path)] = (search_settings(path) + translate(path, text)).encode()
        waiting += linked(path, text)
    return files


def listed_in(page: str, pattern: str) -> Menu:
    return [path for path in linked(page, read(page)) if re.fullmatch(pattern, path)]


def part_of_index(title: str, text: str) -> Menu:
    """Lists the part's pages, and then a submenu for each of its groups."""
    def pages(section: str) -> Menu:
        return [path for path in linked("docs/README.md", section) if path.startswith(f"docs/{title.lower()}/")]

    ungrouped, *groups = text.split("\n### ")
    submenus: Menu = [{group.partition("\n")[0]: pages(group)} for group in groups]
    return pages(ungrouped) + submenus


def menu() -> Menu:
    """Follows the parts of docs/README.md, and the lists of operators, sinks, examples and internals."""
    parts: dict[str, Menu] = {"Home": [{"Overview": "README.md"}, "docs/README.md", "CHANGELOG.md", "SECURITY.md"]}
    for title, text in re.findall(r"^## (\w+)\n(.*?)(?=^## |\Z)", read("docs/README.md"), re.M | re.S):
        parts[title] = part_of_index(title, text)
    parts["Operators"] = listed_in("docs/reference/operators.md", r"operators/\w+/README.md")
    parts["Sinks"] = [*listed_in("docs/reference/database-sinks.md", r"operators/outlets/.*"), "operators/http_base/README.md"]
    parts["C API"] = [f"include/leat/{header.name}.md" for header in sorted(ROOT.glob("include/leat/*"))]
    parts["Examples"] = ["examples/README.md", *listed_in("examples/README.md", r"examples/\w+/README.md")]
    internals = listed_in("docs/internals/README.md", r"docs/internals/.*")
    parts["Internals"] = [*parts.pop("Internals"), *internals, "CONTRIBUTING.md", "bench/README.md"]
    return [{title: pages} for title, pages in parts.items()]
