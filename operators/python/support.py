# SPDX-License-Identifier: Apache-2.0
"""The part of the operators python and python_keyed that is written in Python. It runs once in a process.

All that it needs is imported before a user's folder is in sys.path, where a file such as operator.py would hide a module.
"""
import contextvars
import json
import os
import pickle
import signal
import site
import sys
import traceback
import types
from collections.abc import Callable
from typing import Any

import leat_children
import leat_imports
import leat_values

# These flags of a code object mean a generator or a coroutine, whose body a call does not run.
SUSPENDS = 0x20 | 0x80 | 0x200
HAS_VARARGS = 0x04
PARAMETERS = {"init": ["args"], "process": ["record", "ctx"], "timer": ["ctx"], "prepare": ["records"]}
# The host keeps 511 bytes of a failure's text, and the place stands at its end.
MESSAGE_SIZE = 320
# After so many Timeouts in `prepare`, a record fails without a call.
MOST_TIMEOUTS = 3
VERSION = "{}.{}".format(*sys.version_info)

Function = Callable[..., Any]


class Retry(Exception):
    """Aborts the transaction. Its records are processed again after a pause."""

    __module__ = "leat"


class Timeout(BaseException):
    """Ends a call that has exceeded callback_timeout. `except Exception` does not catch it."""

    __module__ = "leat"

    def __str__(self) -> str:
        return "the call has exceeded callback_timeout"


class Mistake(Exception):
    """The text is "PARAMETER: MESSAGE", which the host reports at that parameter."""


def set_up_process() -> None:
    # stdout carries the results of commands.
    lines = open(2, "w", buffering=1, encoding="utf-8", errors="backslashreplace", closefd=False)
    for name in ("stdout", "stderr", "__stdout__", "__stderr__"):
        setattr(sys, name, lines)
    # Importing `signal` installs this handler, though the interpreter was started without any.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    sys.modules["leat"] = types.ModuleType("leat", "What a file for Leat's Python operators can import.")
    vars(sys.modules["leat"]).update(Retry=Retry, Timeout=Timeout)


def read_settings(folder: str, origin: str) -> dict[str, str]:
    """Those of pyvenv.cfg. An environment of conda has no such file, and only its version is checked."""
    if os.path.isdir(records := os.path.join(folder, "conda-meta")):
        versions = [name.split("-")[1] for name in os.listdir(records) if name.startswith("python-") and name[7:8].isdigit()]
        if not any(version.startswith(VERSION + ".") for version in versions):
            raise Mistake(f"venv: {origin} is {folder}, which {f'is for Python {versions[0]}' if versions else 'has no Python'}, "
                          f"but Leat embeds Python {VERSION}; run conda install --prefix {folder} python={VERSION}")
        return {}
    try:
        with open(os.path.join(folder, "pyvenv.cfg"), encoding="utf-8", errors="replace") as file:
            return {name.strip(): value.strip() for name, _, value in (line.partition("=") for line in file)}
    except OSError as error:
        cure = ("give the folder that holds pyvenv.cfg" if os.path.isfile(folder)
                else f"make one with {sys.executable} -m venv {folder}")
        raise Mistake(f"venv: {origin} is not a virtual environment: {error.filename}: {error.strerror}; {cure}") from None


def check_venv(folder: str, origin: str) -> dict[str, str]:
    """Returns its settings if its packages suit the embedded Python."""
    settings = read_settings(folder, origin)
    version = settings.get("version") or settings.get("version_info") or VERSION
    if version.split(".")[:2] != VERSION.split("."):
        raise Mistake(f"venv: {origin} is {folder}, which is for Python {version}, but Leat embeds Python {VERSION}; "
                      f"make one with {sys.executable} -m venv")
    return settings


class Packages:
    """Where the process finds installed packages."""

    def __init__(self) -> None:
        self.venv = ""
        self.has_system = False
        # This says why the active environment is not used.
        self.warning = ""

    def use_system(self) -> None:
        if not self.has_system and not self.venv:
            self.has_system = True
            site.main()

    def use_venv(self, folder: str, origin: str) -> None:
        """Only its packages are taken. Its standard library may belong to another build of Python."""
        if os.path.realpath(folder) == self.venv:
            return
        if self.venv:
            raise Mistake(f"venv: {origin} is {folder}, but another node uses {self.venv}; a process has one virtual environment")
        settings = check_venv(folder, origin)
        self.venv = sys.prefix = sys.exec_prefix = os.path.realpath(folder)
        if os.access(program := os.path.join(self.venv, "bin", "python"), os.X_OK):
            sys.executable = program
        before = list(sys.path)
        site.addsitedir(os.path.join(self.venv, "lib", f"python{VERSION}", "site-packages"))
        system = [path for path in before if path.endswith(("site-packages", "dist-packages"))]
        sys.path[:] = [path for path in sys.path if path not in system] + system
        if settings.get("include-system-site-packages", "").lower() == "true":
            site.addsitepackages(set(sys.path), [sys.base_prefix])
        site.setquit()

    def use_active(self, folder: str) -> None:
        """Ignores an environment that does not suit, such as that of another Python into which pip has put Leat."""
        try:
            check_venv(folder, "$VIRTUAL_ENV")
        except Mistake as unfit:
            self.warning = "the packages of the active environment are not used: " + str(unfit).removeprefix("venv: ")
        else:
            self.use_venv(folder, "$VIRTUAL_ENV")

    def cure(self) -> str:
        """What to do about a module that is missing."""
        if self.venv:
            return f"install it with {self.venv}/bin/python -m pip"
        if self.warning:
            return f'$VIRTUAL_ENV is not used, so name an environment of Python {VERSION} that has it in "venv"'
        return f'install it for {sys.executable}, or name a virtual environment that has it in "venv"'


def takes(function: types.FunctionType, count: int) -> bool:
    code = function.__code__
    least = code.co_argcount - len(function.__defaults__ or ())
    return least <= count and (count <= code.co_argcount or bool(code.co_flags & HAS_VARARGS))


def read_args(items: list[str]) -> dict[str, str]:
    args = {}
    for item in items:
        name, equals, text = item.partition("=")
        if not name or not equals:
            raise Mistake(f'args: expected "name=text", found "{item}"')
        if name in args:
            raise Mistake(f'args: "{name}" is given twice')
        args[name] = text
    return args


class Script:
    """The file of one node, as a module."""

    def __init__(self, path: str) -> None:
        self.path = os.path.abspath(path)
        self.folder = os.path.dirname(self.path)
        # pickle finds a class by the name of its module, so two nodes of one file need two names.
        self.module = types.ModuleType(f"leat_script_{id(self):x}")
        self.module.__file__ = self.path
        self.process: Function | None = None
        self.timer: Function | None = None
        self.prepare: Function | None = None
        # The file runs in a context of its own, so that what it sets for `decimal` reaches no other node.
        self.variables = contextvars.Context()
        # By record, how often `prepare` got a Timeout for it alone since its last success.
        self.overdue: dict[str, int] = {}
        # script.c logs this after `run`.
        self.warning = b""

    def run(self, venv: str, items: list[str]) -> bool:
        """Returns whether there are args that no init has taken."""
        args = read_args(items)
        if venv:
            packages.use_venv(venv, '"venv"')
        elif os.environ.get("VIRTUAL_ENV") and not packages.warning:
            packages.use_active(os.environ["VIRTUAL_ENV"])
            self.warning = packages.warning.encode(errors="backslashreplace")
        packages.use_system()
        try:
            with open(self.path, "rb") as file:
                source = file.read()
        except OSError as error:
            raise Mistake(f"file: cannot read {self.path}: {error.strerror}") from None
        has_init = self.variables.run(self.execute, source, args)
        self.process, self.timer, self.prepare = map(self.function, ("process", "timer", "prepare"))
        if self.process is None:
            raise Mistake(f"file: {self.path} defines no function process(record, ctx)")
        return bool(args) and not has_init

    def execute(self, source: bytes, args: dict[str, str]) -> bool:
        """Returns whether the file has an init."""
        sys.modules[self.module.__name__] = self.module
        with leat_imports.running_file(self.folder):
            exec(compile(source, self.path, "exec", dont_inherit=True), vars(self.module))
            leat_children.send_by_value(self.module)
            if init := self.function("init"):
                init(args)
        return init is not None

    def copy_variables(self) -> contextvars.Context:
        context = contextvars.Context()
        context.run(leat_imports.set_variables, self.variables)
        return context

    def function(self, name: str) -> Function | None:
        found = vars(self.module).get(name)
        if isinstance(found, types.FunctionType) and found.__code__.co_flags & SUSPENDS:
            raise Mistake(f"file: {name} is async or has a yield, so a call would not run it; write a plain function, "
                          f"and give results to ctx.emit (at {self.place(None, found)})")
        # Otherwise each record would fail, and "on_error" could skip them all.
        if isinstance(found, types.FunctionType) and not takes(found, len(PARAMETERS[name])):
            raise Mistake(f"file: {name} has the wrong number of parameters; it must be written "
                          f"{name}({', '.join(PARAMETERS[name])}) (at {self.place(None, found)})")
        return found if callable(found) else None

    def close(self) -> None:
        """The interpreter is never finalised, so this is what closes the files that globals hold."""
        sys.modules.pop(self.module.__name__, None)
        vars(self.module).clear()
        sys.stderr.flush()

    def answer(self, records: list[object]) -> list[bytes | BaseException | None]:
        assert self.prepare
        # The group gives up a worker in so long a call, so the record comes again, and must in the end fail at once.
        keys = list(map(repr, records)) if self.overdue else []
        if any(self.overdue.get(key, 0) >= MOST_TIMEOUTS for key in keys):
            raise Timeout
        count, first = len(records), records[0]
        try:
            given = self.prepare(records)
        except Timeout:
            if count == 1:
                key = repr(first)
                self.overdue[key] = self.overdue.get(key, 0) + 1
            raise
        for key in keys:
            self.overdue.pop(key, None)
        if isinstance(given, (str, bytes, dict, set)) or not hasattr(given, "__iter__"):
            raise TypeError(f"prepare must return a list with one answer for each record, not {type(given).__name__}")
        answers = [item if item is None or isinstance(item, BaseException) else pickle.dumps(item, -1) for item in given]
        if len(answers) != count:
            raise ValueError(f"prepare returned {len(answers)} answers for {count} records")
        return answers

    def place(self, error: BaseException | None, function: object) -> str:
        """The last line in the user's own files that led to the error, or else where the function begins."""
        code = getattr(function, "__code__", None)
        places = [(code.co_filename, code.co_firstlineno) if code else (self.path, 1)]
        places += [(frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error.__traceback__ if error else None)]
        if isinstance(error, SyntaxError) and error.filename and error.lineno:
            places.append((error.filename, error.lineno))
        own = [place for place in places if place[0].startswith(os.path.join(self.folder, "")) and "-packages/" not in place[0]]
        file, line = (own or places)[-1]
        return f"{os.path.relpath(file, self.folder)}:{line}"

    def describe(self, error: BaseException, function: object) -> bytes:
        if isinstance(error, Mistake):
            return str(error).encode(errors="backslashreplace")
        if isinstance(error, SystemExit):
            text = f"sys.exit({'' if error.code is None else repr(error.code)}) was called"
        else:
            message = error.msg if isinstance(error, SyntaxError) else str(error)
            text = type(error).__name__ + (f": {message}" if message else "")
        text = text.encode(errors="backslashreplace")[:MESSAGE_SIZE].decode(errors="ignore").replace("\0", " ")
        cure = f"; {packages.cure()}" if isinstance(error, ModuleNotFoundError) else ""
        if "SQLite objects created in a thread" in text:
            cure = "; workers are other threads than the one that runs the file, so connect with check_same_thread=False"
        # Without a function the file is still being run.
        return f"{'' if function else 'file: '}{text} (at {self.place(error, function)}){cure}".encode(errors="backslashreplace")

    def trace(self, error: BaseException) -> list[bytes]:
        """The lines of the traceback without the frames of this file, or none if it would say nothing new."""
        frames = error.__traceback__
        while frames and frames.tb_frame.f_globals is globals():
            frames = frames.tb_next
        lines = "".join(traceback.format_exception(type(error), error, frames)).splitlines() if frames else []
        return [line.encode(errors="backslashreplace") for line in lines if line.strip(" ^~")]

    def stack(self, thread: int) -> list[bytes]:
        """The lines that tell where a thread is, without the frames of this file."""
        frames = [frame for frame in traceback.extract_stack(sys._current_frames()[thread]) if frame.filename != "<leat>"]
        lines = ["The call that has exceeded callback_timeout is here:", *"".join(traceback.format_list(frames)).splitlines()]
        return [line.encode(errors="backslashreplace") for line in lines if line.strip(" ^~")]


# The C code calls these.
to_plain, has_labels = leat_values.to_plain, leat_values.has_labels
parse_json, write_json, unpickle = json.loads, json.dumps, pickle.loads

packages = Packages()
set_up_process()
