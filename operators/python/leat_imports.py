# SPDX-License-Identifier: Apache-2.0
"""Gives each script the modules of its own folder, though all share sys.path and sys.modules.

A module keeps its name if that finds the right file. Otherwise it becomes part of a package that stands for the folder.
"""
import builtins
import contextlib
import contextvars
import functools
import importlib
import os
import sys
import types
from collections.abc import Iterator
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

Variables = dict[contextvars.ContextVar[Any], Any]

plain_import, plain_import_module = builtins.__import__, importlib.import_module
folders: list[str] = []
# By folder and name of a module, the name under which it is imported.
names: dict[tuple[str, str], str] = {}
# By module, the context variables that its import has set. It runs only once, but each script that imports it needs them.
effects: dict[str, Variables] = {}
# While a file runs, the modules whose effects its context has.
applied = contextvars.ContextVar[set[str] | None]("applied", default=None)


class DecimalSettings(dict[Any, Any]):
    """Settings of a context of `decimal` by their names, and its traps by their signals. Flags are no settings."""


def is_decimal(value: Any) -> bool:
    return isinstance(value, getattr(sys.modules.get("decimal"), "Context", ()))


def read_settings(context: Any) -> DecimalSettings:
    settings = {name: getattr(context, name) for name in ("prec", "rounding", "Emin", "Emax", "capitals", "clamp")}
    return DecimalSettings({**settings, **context.traps})


def set_variables(variables: contextvars.Context) -> None:
    """The context of `decimal` is changed in place, so it is copied."""
    for variable, value in variables.items():
        variable.set(value.copy() if is_decimal(value) else value)


def read_variables() -> Variables:
    """What the context variables hold now, in a form that later changes do not reach."""
    return {variable: read_settings(value) if is_decimal(value) else repr(value)
            for variable, value in contextvars.copy_context().items() if variable is not applied}


def find_effects(before: Variables) -> Variables:
    """Any use of `decimal` creates its context, so only the settings that differ count."""
    found: Variables = {}
    for variable, now in read_variables().items():
        old = before.get(variable)
        if now == old:
            continue
        if isinstance(now, DecimalSettings):
            old = old if isinstance(old, DecimalSettings) else read_settings(sys.modules["decimal"].Context())
            found[variable] = DecimalSettings({key: value for key, value in now.items() if value != old[key]})
        else:
            found[variable] = variable.get()
    return found


def apply_effects(variables: Variables) -> None:
    for variable, value in variables.items():
        if not isinstance(value, DecimalSettings):
            variable.set(value)
            continue
        if not is_decimal(variable.get(None)):
            variable.set(sys.modules["decimal"].Context())
        for key, setting in value.items():
            if isinstance(key, str):
                setattr(variable.get(), key, setting)
            else:
                variable.get().traps[key] = setting


@functools.cache
def folder_of(path: object) -> str:
    """The innermost folder of a script that holds the path, or ""."""
    if not isinstance(path, str) or "-packages" in path or not path.startswith("/"):
        return ""
    path = os.path.normpath(path) + "/"
    return max((folder for folder in folders if path.startswith(folder.rstrip("/") + "/")), key=len, default="")


def places(spec: ModuleSpec | None) -> list[str]:
    return [] if spec is None else [spec.origin] if spec.origin else list(spec.submodule_search_locations or ())


def choose_name(folder: str, top: str, importer: str) -> str:
    paths = [path for path in sys.path if folder_of(path) == folder]
    own = None if top in sys.stdlib_module_names else PathFinder.find_spec(top, paths)
    if own is None or own.origin == importer:
        return top
    found = getattr(sys.modules[top], "__spec__", None) if top in sys.modules else PathFinder.find_spec(top)
    is_other = found is not None and found.origin != own.origin
    # A folder without __init__.py may hold only data, and never hides a module.
    is_mixed = found is not None and not found.origin and any(folder_of(place) not in ("", folder) for place in places(found))
    if not (is_other if own.origin else is_mixed):
        return top
    package = f"leat_folder_{folders.index(folder)}"
    vars(sys.modules.setdefault(package, types.ModuleType(package))).update(__path__=paths)
    return f"{package}.{top}"


def full_name(name: str, importer: Any) -> str:
    """The name under which the file `importer` finds the module."""
    top = name.partition(".")[0]
    if len(folders) < 2 or not top or not (folder := folder_of(importer)):
        return name
    if (folder, top) not in names:
        names[folder, top] = choose_name(folder, top, importer)
    return names[folder, top] + name[len(top):]


@contextlib.contextmanager
def sharing_effects(modules: list[str], has: set[str]) -> Iterator[None]:
    new = [name for name in modules if name not in sys.modules]
    before = read_variables() if new else {}
    yield
    for name in modules:
        if name in new and folder_of(getattr(sys.modules.get(name), "__file__", None)):
            effects[name] = find_effects(before)
        elif name not in has:
            apply_effects(effects.get(name, {}))
        has.add(name)


def check_pickled(name: str) -> None:
    """pickle takes a module from sys.modules by its plain name, which may be that of another folder."""
    frame: types.FrameType | None = sys._getframe(2)
    while frame and not folder_of(frame.f_globals.get("__file__")):
        frame = frame.f_back
    if frame and (full := full_name(name, frame.f_globals["__file__"])) != name:
        files = [plain_import_module(each).__file__ or os.devnull for each in (full, name)]
        with open(files[0], "rb") as own, open(files[1], "rb") as other:
            if own.read() != other.read():
                raise ImportError(f"a pickle names the module {name}, which is both {files[0]} and {files[1]}; rename one")


def import_own(name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> types.ModuleType:
    """Stands in for __import__."""
    importer = sys._getframe(1).f_globals.get("__file__") if sys._getframe().f_back else None
    if level == 0 and importer and (fromlist == [] or str(importer).endswith("/pickle.py")):
        check_pickled(name)
        return plain_import(name, globals, locals, fromlist, level)
    if level or not folder_of(importer):
        return plain_import(name, globals, locals, fromlist, level)
    full, has = full_name(name, importer), applied.get()
    modules = [full, *(f"{full}.{item}" for item in fromlist or ())]
    with contextlib.nullcontext() if has is None else sharing_effects(modules, has):
        module = plain_import(full, globals, locals, fromlist, 0)
    return module if fromlist or full == name else sys.modules[full_name(name.partition(".")[0], importer)]


def import_own_module(name: str, package: str | None = None) -> types.ModuleType:
    """Stands in for importlib.import_module."""
    return plain_import_module(full_name(name, sys._getframe(1).f_globals.get("__file__")), package)


@contextlib.contextmanager
def running_file(folder: str) -> Iterator[None]:
    """Encloses the run of a script's file. With one folder, later imports take their usual way."""
    if folder not in folders:
        folders.append(folder)
        folder_of.cache_clear()
    sys.path[:] = [folder, *(path for path in sys.path if path != folder)]
    if builtins.__import__ is plain_import:
        vars(builtins)["__import__"] = import_own
    vars(importlib)["import_module"] = import_own_module
    token = applied.set(set())
    try:
        yield
    finally:
        applied.reset(token)
        if len(folders) < 2 and builtins.__import__ is import_own:
            vars(builtins)["__import__"] = plain_import
