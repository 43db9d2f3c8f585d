"""Gives each run a copy of the process as the import has left it, and ends both with the command."""

from __future__ import annotations

import contextlib
import gc
import os
import random
import signal
import stat
import sys
import threading
import warnings
from collections.abc import Callable, Container
from pathlib import Path
from typing import Any, NoReturn

from ._guards import module_of
from ._source import is_users

if sys.platform == "win32":
    import _winapi
else:
    import fcntl

SWITCH = "QUORATE_FORK_PYTHON"
#: The exit status of a copy that the command has no more use for.
DISMISSED = 213
PR_SET_PDEATHSIG, KILL = 1, 9
PROCESS = Path("/proc/self")
#: This allocator, which pyarrow brings, starts its thread again after a fork.
HARMLESS_THREAD = "jemalloc_bg_thd"


class Isolation:
    """Exists before the import, to see what that adds to the process."""

    def __init__(self) -> None:
        self.can_fork = hasattr(os, "fork") and os.environ.get(SWITCH) != "0"
        self.copy_id: int | None = None
        #: The position in each file that the import has opened for reading. All copies share it.
        self.positions: dict[int, int] = {}
        #: Whether a handler of forks may change the user's variables: in the copy, and in the original.
        self.changes_copy = self.changes_original = False
        if self.can_fork:
            self.watch_fork_handlers()
        self.libc = find_libc()
        if self.libc:
            self.libc.prctl(PR_SET_PDEATHSIG, KILL)
        else:
            threading.Thread(target=self.await_command, daemon=True).start()
        self.descriptors, self.mappings, self.thread_count = open_descriptors(), shared_mappings(), count_threads()

    def watch_fork_handlers(self) -> None:
        real_register = os.register_at_fork

        def register_at_fork(**handlers: Any) -> None:
            real_register(**handlers)
            caller = sys._getframe(1)
            self.changes_copy |= module_of(caller).partition(".")[0] not in sys.stdlib_module_names
            self.changes_original |= handlers.keys() != {"after_in_child"} and is_users(caller.f_code.co_filename)

        os.register_at_fork = register_at_fork

    def await_command(self) -> NoReturn:
        """A handler that never returns would not notice that the command has been killed."""
        if sys.platform == "win32":
            # On Windows, an orphan keeps the id of its parent.
            command = _winapi.OpenProcess(_winapi.SYNCHRONIZE, False, int(os.environ["QUORATE_PARENT"]))
            _winapi.WaitForSingleObject(command, _winapi.INFINITE)
        else:
            parent, never = os.getppid(), threading.Event()
            while not never.wait(1) and os.getppid() == parent:
                pass
            if self.copy_id:
                os.kill(self.copy_id, signal.SIGKILL)
        os._exit(0)

    def end_import(self, outputs: Container[int]) -> None:
        """A copy would lack the threads of the import, and share its connections and its shared memory with the other copies."""
        if not self.can_fork:
            return
        added = [descriptor for descriptor in open_descriptors() - self.descriptors if descriptor not in outputs]
        self.positions = {descriptor: os.lseek(descriptor, 0, os.SEEK_CUR) for descriptor in added if is_input(descriptor)}
        others = [descriptor for descriptor in added if descriptor not in self.positions and not is_device(descriptor)]
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        # Python warns of a fork with threads, although those that remain here are harmless.
        warnings.filterwarnings("ignore", category=DeprecationWarning, module=__name__)
        self.can_fork = not others and shared_mappings() <= self.mappings and not self.needs_threads()
        # The collector would write to all objects, and so copy their pages.
        gc.freeze()

    def needs_threads(self) -> bool:
        if count_threads() <= self.thread_count:
            return False
        # A library that is prepared for forks, such as NumPy's OpenBLAS, ends its threads at the first one.
        os.waitpid(os.fork() or os._exit(0), 0)
        pause = threading.Event()
        return all(pause.wait(seconds) or count_threads() > self.thread_count for seconds in (0, 0.002, 0.02))

    def fork(self, leave: Callable[[int], NoReturn]) -> bool:
        """Returns True in the process that is to serve a run. In the original, it returns False once the copy is dismissed.

        If the copy ends otherwise, the original leaves with the same status, because the command sees only that.
        """
        if not self.can_fork:
            return True
        for descriptor, position in self.positions.items():
            os.lseek(descriptor, position, os.SEEK_SET)
        original = os.getpid()
        # Python's own fork takes a millisecond longer, and the standard library's handlers matter only with several threads.
        self.copy_id = self.libc.fork() if self.libc and not self.changes_copy else fork_and_keep_generator()
        if self.copy_id < 0:
            self.copy_id, self.can_fork = None, False
            return True
        if self.copy_id == 0:
            if self.libc:
                self.libc.prctl(PR_SET_PDEATHSIG, KILL)
            return os.getppid() == original or os._exit(0)
        status = os.waitstatus_to_exitcode(os.waitpid(self.copy_id, 0)[1])
        self.copy_id = None
        if status != DISMISSED:
            leave(status)
        return False

    def describe_copy(self) -> tuple[int, ...]:
        """The ids of the copy and of its parent. Empty if the original cannot make an equal copy for a further run."""
        return (os.getpid(), os.getppid()) if self.can_fork and not self.changes_original else ()


def find_libc() -> Any:
    """None except on Linux. Its `fork` skips Python's handlers."""
    with contextlib.suppress(ImportError, OSError, AttributeError):
        if sys.platform == "linux":
            import ctypes

            libc = ctypes.PyDLL(None)
            return libc if libc.fork and libc.prctl else None
    return None


def fork_and_keep_generator() -> int:
    """Negative if the system refuses. Python's handlers seed the module `random` anew."""
    generator = random._inst
    state = generator.getstate()
    try:
        return os.fork()
    except OSError:
        return -1
    finally:
        generator.setstate(state)


def open_descriptors() -> set[int]:
    found = set()
    for name in os.listdir("/dev/fd") if os.path.isdir("/dev/fd") else ():
        # The list includes the descriptor that has read it.
        with contextlib.suppress(OSError):
            os.fstat(int(name))
            found.add(int(name))
    return found


def is_input(descriptor: int) -> bool:
    return stat.S_ISREG(os.fstat(descriptor).st_mode) and fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY


def is_device(descriptor: int) -> bool:
    return stat.S_ISCHR(os.fstat(descriptor).st_mode)


def shared_mappings() -> set[bytes]:
    maps = PROCESS / "maps"
    return {line for line in maps.read_bytes().splitlines() if b" rw-s " in line} if maps.exists() else set()


def count_threads() -> int:
    if not (PROCESS / "task").exists():
        return threading.active_count()
    count = 0
    for task in (PROCESS / "task").iterdir():
        with contextlib.suppress(OSError):
            count += (task / "comm").read_bytes().strip() != HARMLESS_THREAD.encode()
    return count
