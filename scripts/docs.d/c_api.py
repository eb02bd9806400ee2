# SPDX-License-Identifier: Apache-2.0
"""Makes a Markdown page of each public header from Doxygen's XML, so that one search covers the manual and the C API."""
import re
import subprocess
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from xml.etree.ElementTree import Element, parse

# Doxygen skips plain comments. Those that begin a section, and the change log of the ABI, are taken from the header itself.
SECTION = re.compile(r"^/\* ---- (.*?) -+ \*/\n(?:\n?/\* ((?s:.*?))\*/)?", re.M)
APPENDIX = re.compile(r"^/\*\n \* (.*)\n((?: \*  .*\n)+) \*/", re.M)
MARKUP = {"para": "{}\n\n", "bold": "**{}**", "emphasis": "*{}*", "itemizedlist": "\n\n{}\n\n", "listitem": "- {}", "ndash": "--"}


def plain(element: Element | None) -> str:
    return "" if element is None else "".join(element.itertext())


def code_block(text: str, language: str = "cpp") -> str:
    return f"\n\n```{language}\n{textwrap.dedent(text).strip()}\n```\n\n"


class Header:
    def __init__(self, file: Element, compounds: dict[str, Element], root: Path) -> None:
        self.file = file
        self.path = f"include/leat/{file.findtext('compoundname')}"
        self.source = (root / self.path).read_text(encoding="utf-8")
        structs = [compounds[inner.attrib["refid"]] for inner in file.findall("innerclass")]
        members = [member for member in file.iter("memberdef") if is_public(member, set(map(name_of, structs)))]
        self.symbols = structs + members
        for struct in structs:
            # The comment may stand before a separate typedef.
            if not description(struct, {}):
                struct.extend(file.findall(f".//memberdef[name='{name_of(struct)}']/detaileddescription"))

    def declaration(self, symbol: Element) -> str:
        """Returns a struct or an enum with the comments of its members, and a function or a long macro without its body."""
        place = location(symbol)
        lines = self.source.splitlines(keepends=True)
        if symbol.get("kind") in ("struct", "enum"):
            return "".join(lines[int(place["bodystart"]) - 1:int(place["bodyend"])])
        rest = "".join(lines[int(place["line"]) - 1:])
        if symbol.get("kind") == "define":
            return re.sub(r" +\\$", " ...", rest.partition("\n")[0])
        signature = re.split(r"\s*[{;]", rest, maxsplit=1)[0] + ";"
        if signature.startswith(prefix := "static inline "):
            return signature.removeprefix(prefix).replace("\n" + " " * len(prefix), "\n")
        return signature

    def parts(self, links: dict[str, str]) -> Iterator[tuple[int, str]]:
        """Yields the parts of the page, each with its line in the header."""
        yield 0, f"# {self.path.removeprefix('include/')}\n\n{description(self.file, links)}"
        for match in SECTION.finditer(self.source):
            text = prose((match[2] or "").replace("\n *", ""), links)
            yield self.source.count("\n", 0, match.start()), f"## {match[1]}\n\n{text}"
        for match in APPENDIX.finditer(self.source):
            text = re.sub(r"^ \*", "", match[2], flags=re.M)
            yield self.source.count("\n", 0, match.start()), f"## {match[1]}{code_block(text, 'text')}"
        for symbol in self.symbols:
            text = f"### {name_of(symbol)}{code_block(self.declaration(symbol))}{description(symbol, links)}"
            yield int(location(symbol)["line"]), text


def location(symbol: Element) -> dict[str, str]:
    return symbol.findall("location")[0].attrib


def name_of(symbol: Element) -> str:
    """The enums of the headers have no names, so each is called after its first value."""
    if values := symbol.findall("enumvalue/name"):
        return plain(values[0]) + (", ..." if len(values) > 1 else "")
    return symbol.findtext("name") or symbol.findtext("compoundname", "")


def is_public(member: Element, structs: set[str]) -> bool:
    """Leaves out the typedef of a struct, and the macros without a comment that only serve the header."""
    if member.get("kind") == "define":
        return bool(description(member, {}) or re.fullmatch(r'\d+|".+"|\(?UINT32_MAX.*', plain(member.find("initializer"))))
    return name_of(member) not in structs


def prose(text: str | None, links: dict[str, str]) -> str:
    """Links the names of symbols, headers and pages in a text."""
    def link(match: re.Match[str]) -> str:
        name = match[0]
        target = f"../../{name}" if name.startswith("docs/") else links.get(name)
        return f"[`{name}`]({target})" if target else f"`{name}`"

    names = r"(?<![\w`-])(?:(?:leat|LEAT)_\w+\*?|leat/\w+\.h(?:pp)?|docs/[\w/-]+\.md)"
    return re.sub(names, link, (text or "").replace("<", "&lt;"))


def markdown(element: Element, links: dict[str, str]) -> str:
    if element.tag == "verbatim":
        return code_block(plain(element))
    if element.tag == "computeroutput":
        return f"`{plain(element)}`"
    inner = prose(element.text, links) + "".join(markdown(child, links) + prose(child.tail, links) for child in element)
    return MARKUP.get(element.tag, "{}").format(inner)


def description(symbol: Element, links: dict[str, str]) -> str:
    return "".join(markdown(paragraph, links) for paragraph in symbol.findall("detaileddescription/para"))


def run_doxygen(root: Path) -> dict[str, Element]:
    with tempfile.TemporaryDirectory() as folder:
        settings = (root / "scripts/docs.d/Doxyfile").read_text(encoding="utf-8") + f'XML_OUTPUT = "{folder}"\n'
        subprocess.run(["doxygen", "-"], input=settings, text=True, cwd=root, check=True)
        files = sorted(Path(folder).glob("*.xml"))
        return {found.attrib["id"]: found for file in files for found in parse(file).iter("compounddef")}


def api_pages(root: Path) -> dict[str, str]:
    """Returns the page of each header by the header's path."""
    compounds = run_doxygen(root)
    headers = [Header(file, compounds, root) for file in compounds.values() if file.get("kind") == "file"]
    links: dict[str, str] = {}
    for header in headers:
        file = Path(header.path).name
        links[f"leat/{file}"] = file
        anchors: list[str] = []
        for symbol in sorted(header.symbols, key=lambda symbol: int(location(symbol)["line"])):
            anchor = re.sub(r"[^\w-]", "", name_of(symbol).lower().replace(" ", "-"))
            # Zensical numbers equal anchors, such as those of leat_operator and LEAT_OPERATOR.
            target = f"{file}#{anchor}_{anchors.count(anchor)}" if anchor in anchors else f"{file}#{anchor}"
            anchors.append(anchor)
            for name in [name_of(symbol), *map(plain, symbol.findall("enumvalue/name"))]:
                links.setdefault(name, target)
    return {header.path: "\n\n".join(text for _, text in sorted(header.parts(links))) for header in headers}
