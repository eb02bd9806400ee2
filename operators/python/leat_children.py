# SPDX-License-Identifier: Apache-2.0
"""What children.c needs of Python, for the processes that a script starts."""
import contextlib
import os
import subprocess
import sys
import threading
import types
from collections.abc import Callable

EXIT_SECONDS = 5


def set_up_children(watch_host: Callable[[], None]) -> None:
    os.register_at_fork(after_in_child=watch_host)
    # Only fork runs the handler that unblocks SIGINT and SIGTERM in the child.
    vars(subprocess).update(_USE_VFORK=False, _USE_POSIX_SPAWN=False)
    # The interpreter was started as with -S, which pools would pass on, so that their processes found no packages.
    flags = vars(subprocess)["_args_from_interpreter_flags"]
    vars(subprocess)["_args_from_interpreter_flags"] = lambda: [flag for flag in flags() if flag != "-S"]


def send_by_value(module: types.ModuleType) -> None:
    """A new process cannot import a script, so joblib must send the code of its functions, as it does for __main__."""
    for name in ("cloudpickle", "joblib.externals.cloudpickle"):
        if register := getattr(sys.modules.get(name), "register_pickle_by_value", None):
            register(module)


def end_pools() -> None:
    for function in reversed(vars(threading).get("_threading_atexits", [])):
        with contextlib.suppress(Exception):
            function()
    vars(sys.modules["multiprocessing.util"])["_exit_function"]()


def end_children() -> None:
    """Ends pools as the exit of Python does, but waits only for a while."""
    if "multiprocessing.util" in sys.modules:
        thread = threading.Thread(target=end_pools, daemon=True)
        thread.start()
        thread.join(EXIT_SECONDS)
        for child in sys.modules["multiprocessing"].active_children():
            child.terminate()
