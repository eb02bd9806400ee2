# SPDX-License-Identifier: Apache-2.0
"""Finds the modules and paths that a test's source names outside its comments.

A piece of a path that is only known at run time becomes `*`: ROOT / "examples" / name gives `examples/*`.
"""
import ast
import dataclasses
import pathlib
import re


@dataclasses.dataclass
class Mentions:
    modules: set[str] = dataclasses.field(default_factory=set)
    # Files or folders of the clone: /PATH begins at its top, ./PATH beside the source, and PATH in any folder between.
    paths: set[str] = dataclasses.field(default_factory=set)
    built: set[str] = dataclasses.field(default_factory=set)  # Files or folders of the build.
    words: set[str] = dataclasses.field(default_factory=set)  # Each may be the name of a file or of a plugin.
    changes_module_path: bool = False

    def add_path(self, base: str, path: str) -> None:
        """`base` is the code for the folder in which the path begins."""
        if re.search("build|binary", base, re.IGNORECASE):
            self.built.add(path)
        elif base.endswith("ROOT"):
            self.paths.add(f"/{path}")
        elif not re.match(r"[./]*\w", path):  # All of it is computed, and mostly names a temporary file.
            if re.search("HERE|__file__", base):
                self.paths.add(f"./{path}")
        elif base in ("", "$root/"):
            self.paths.update((f"/{path}", f"./{path}"))
        elif "/" in path or re.search(r"(HERE|__file__).*parent", base):
            self.paths.add(path)
        else:  # A single name, as in `work / "tests"`, is not one of the folders at the top.
            self.paths.add(f"./{path}")

    def add_text(self, text: str) -> None:
        text = re.sub(r"\$\{(\w+)\}", r"$\1", text).replace('"', "")
        for word in re.findall(r"[\w$*./@+-]+", text):
            base, path = re.findall(r"^(build/[^/]+/|[^/]*[$*][^/]*/|/|)(.*)", word)[0]
            if "/" in word:
                self.add_path(base, re.sub(r"\$\w*", "*", path).rstrip("/."))
            else:
                self.words.add(word)


def pattern_of(node: ast.AST) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(map(pattern_of, node.values))
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else "*"


def split_path(node: ast.AST) -> tuple[ast.AST, list[ast.expr]]:
    """Splits `base / a / b`, and the calls that mean the same, into the base and the pieces."""
    match node:
        case ast.BinOp(left, ast.Div(), right):
            more = [right]
        case ast.Call(ast.Attribute(left, "glob" | "joinpath"), more):
            pass
        case ast.Call(ast.Attribute(_, "Path" | "join") | ast.Name("Path"), [left, *more]) if more:
            pass
        case _:
            return node, []
    base, pieces = split_path(left)
    return base, pieces + more


def is_module_path(node: ast.AST) -> bool:
    return isinstance(node, ast.Attribute) and node.attr == "path" and ast.unparse(node.value) == "sys"


def scan_python(node: ast.AST, found: Mentions) -> None:
    base, pieces = split_path(node)
    children = list(ast.iter_child_nodes(node))
    match node:
        case ast.Expr(ast.Constant()):  # This is a docstring.
            return
        case ast.Call(ast.Attribute(target)) | ast.AugAssign(target) if is_module_path(target):
            found.changes_module_path = True
            return
        case ast.Import(names):
            found.modules.update(word for name in names for word in name.name.split("."))
        case ast.ImportFrom(module, names):
            found.modules.update(module.split(".") if module else (name.name for name in names))
        case ast.Constant(str()) | ast.JoinedStr():
            # A sentence that names a script without its folder is a message.
            found.add_text(re.sub(r'"|(?<=[a-z] )\w+\.py\b', " ", pattern_of(node)))
            children = [child for child in children if not isinstance(child, ast.Constant)]
        case _ if pieces:
            found.add_path(ast.unparse(base), "/".join(map(pattern_of, pieces)))
            children = [base, *(piece for piece in pieces if not isinstance(piece, ast.Constant | ast.JoinedStr))]
    for child in children:
        scan_python(child, found)


def language_of(file: str) -> str | None:
    """Returns None for data and pages."""
    path = pathlib.Path(file)
    if path.suffix:
        return {".py": "python", ".sh": "shell", ".c": "c", ".h": "c", ".cpp": "c", ".rs": "c"}.get(path.suffix)
    first_line = path.read_bytes().partition(b"\n")[0]
    return None if not first_line.startswith(b"#!") else "python" if b"python" in first_line else "shell"


def mentions_of(file: str) -> Mentions:
    found, text = Mentions(), pathlib.Path(file).read_text(encoding="utf-8", errors="replace")
    match language_of(file):
        case "python":
            scan_python(ast.parse(text, file), found)
        case "shell":
            found.add_text(re.sub(r"(?m)(^|\s)#( .*|!.*)$", "", text))
        case "c":
            for binary, string in re.findall(r"""(?s)/\*.*?\*/|'\\?.'|(LEAT_BINARY_DIR\s*)?"((?:\\.|[^"\\\n])*)\"""", text):
                found.add_text(("$build" if binary else "") + re.sub(r"%\w+", "*", string))
    return found
