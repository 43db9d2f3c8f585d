"""Lets handlers write files once, although several processes import the class, and some runs repeat others."""

from __future__ import annotations

import builtins
import contextlib
import enum
import functools
import io
import os
import pathlib
import sys
import weakref
from collections.abc import Callable
from typing import IO, Any

WRITING = os.O_WRONLY | os.O_RDWR
#: Each takes a descriptor.
SINKS_MAX = 64


class Access(enum.IntEnum):
    """What a process may do to the user's files. The codes are those of worker.rs."""

    WRITE = 0
    #: The files that exist are the output of the original, and stay as they are. New ones are for the process itself.
    REPEAT = 1
    #: The original is yet to come.
    REHEARSE = 2


class Files:
    """Replaces the functions before the protocol is imported. What it must not write goes to a *sink*, a file without a name."""

    def __init__(self, access: Access) -> None:
        self.access = access
        self.may_write_at_exit, self.is_importing = access == Access.WRITE, True
        #: False once the names of files may contain a date that is not the real one.
        self.trusts_names = True
        #: The folders that the import has created, although it may not write.
        self.extra_folders: list[str] = []
        self.outputs_of_import: dict[int, tuple[str, int, int]] = {}
        self.streams: weakref.WeakSet[IO[Any]] = weakref.WeakSet()
        #: For each descriptor that was opened for writing: its path, its flags, and its inode at that time.
        self.outputs: dict[int, tuple[str, int, int]] = {}
        self.sinks: dict[str, IO[bytes]] = {}
        #: The files and folders that no other process has a use for.
        self.own_paths: set[str] = set()
        #: The path of each descriptor that was opened for a folder. shutil removes files relative to those.
        self.folders: dict[int | None, str] = {}
        self.read_paths: set[str] = set()
        self.written_paths: set[str] = set()
        self.real_open, self.real_os_open, self.real_rmdir = builtins.open, os.open, os.rmdir
        replacements: dict[str, Any] = {
            name: self.guarded(getattr(os, name)) for name in ("remove", "unlink", "rmdir", "truncate")
        }
        replacements |= {name: functools.partial(self.rename, getattr(os, name), os.remove) for name in ("rename", "replace")}
        replacements["mkdir"] = functools.partial(self.make_folder, os.mkdir)
        vars(os).update(replacements, open=self.open_descriptor)
        builtins.open = io.open = self.open
        # Python 3.10 has copied the functions.
        if accessor := getattr(pathlib, "_normal_accessor", None):
            vars(accessor).update(replacements, open=self.open)

    def open(self, file: Any, mode: str = "r", *arguments: Any, **keywords: Any) -> Any:
        stream = self.real_open(file, mode, *arguments, **{"opener": self.open_for_stream, **keywords})
        if stream.writable():
            self.streams.add(stream)
            # Runs on other threads append to the same file, and a handler may never return.
            if isinstance(stream, io.TextIOWrapper):
                stream.reconfigure(line_buffering=True)
        return stream

    def open_for_stream(self, path: Any, flags: int) -> int:
        return self.open_descriptor(path, flags, 0o666)

    def open_descriptor(self, path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
        name = absolute(self.within(dir_fd, path))
        may_create = self.access == Access.REPEAT and self.trusts_names
        is_scratch = is_called_by_tempfile() or (may_create and not os.path.lexists(name))
        if flags & os.O_CREAT and is_scratch:
            self.own_paths.add(name)
        if dir_fd is not None or self.is_own(name) or os.path.isdir(name):
            descriptor = self.real_os_open(path, flags, mode, dir_fd=dir_fd)
            self.folders[descriptor] = name
            return descriptor
        if not flags & (os.O_WRONLY | os.O_CREAT):
            self.read_paths.add(name)
        if flags & WRITING:
            self.written_paths.add(name)
        is_diverted = self.access != Access.WRITE and (flags & os.O_CREAT or flags & os.O_WRONLY or name in self.sinks)
        descriptor = self.open_sink(name, flags) if is_diverted else self.real_os_open(path, flags, mode)
        if flags & (os.O_WRONLY | os.O_CREAT):
            self.outputs[descriptor] = (name, flags, os.fstat(descriptor).st_ino)
        return descriptor

    def open_sink(self, name: str, flags: int) -> int:
        import tempfile

        if name not in self.sinks:
            if len(self.sinks) == SINKS_MAX:
                self.sinks.pop(next(iter(self.sinks))).close()
            self.sinks[name] = tempfile.TemporaryFile()  # noqa: SIM115
        sink = self.sinks[name].fileno()
        # A descriptor with a position of its own lets the process read what it has written.
        with contextlib.suppress(OSError):
            return self.real_os_open(f"/proc/self/fd/{sink}", flags & ~(os.O_EXCL | os.O_CREAT))
        return os.dup(sink)

    def within(self, dir_fd: int | None, path: Any) -> Any:
        return os.path.join(self.folders[dir_fd], os.fsdecode(path)) if dir_fd in self.folders else path

    def is_own(self, name: str) -> bool:
        while self.own_paths and name not in self.own_paths and name != (parent := os.path.dirname(name)):
            name = parent
        return name in self.own_paths

    def may_change(self, path: Any) -> bool:
        return self.access == Access.WRITE or isinstance(path, int) or self.is_own(absolute(path))

    def guarded(self, change: Callable[..., None]) -> Callable[..., None]:
        def guard(path: Any, *arguments: Any, **keywords: Any) -> None:
            target = self.within(keywords.get("dir_fd"), path)
            if self.may_change(target):
                change(path, *arguments, **keywords)
            else:
                self.written_paths.add(absolute(target))

        return guard

    def rename(self, rename: Callable[..., None], remove: Callable[..., None], src: Any, dst: Any, **keywords: Any) -> None:
        if self.may_change(src) and self.may_change(dst):
            rename(src, dst, **keywords)
        elif self.may_change(src) and os.path.isfile(src):
            remove(src)
        if not self.is_own(absolute(dst)):
            self.written_paths.add(absolute(dst))

    def make_folder(self, make: Callable[..., None], path: Any, *arguments: Any, **keywords: Any) -> None:
        if is_called_by_tempfile():
            self.own_paths.add(absolute(path))
        if self.may_change(path):
            make(path, *arguments, **keywords)
        elif not os.path.isdir(path) and (self.is_importing or self.trusts_names):
            make(path, *arguments, **keywords)
            if self.is_importing:
                self.extra_folders.append(absolute(path))

    def distrust_names(self) -> None:
        self.trusts_names = False

    def flush(self) -> None:
        # A handler of logs may hold records for one of the streams.
        log_handlers = [reference() for reference in getattr(sys.modules.get("logging"), "_handlerList", ())]
        for stream in [*log_handlers, *self.streams]:
            with contextlib.suppress(Exception):
                stream.flush()

    def end_import(self) -> None:
        """Keeps only the outputs that are still open."""
        self.flush()
        self.outputs = {descriptor: output for descriptor, output in self.outputs.items() if inode_of(descriptor) == output[2]}
        while self.sinks:
            self.sinks.popitem()[1].close()
        self.read_paths, self.written_paths = set(), set()
        self.is_importing, self.outputs_of_import = False, dict(self.outputs)
        if self.outputs:
            __import__("tempfile")

    def begin_run(self, access: Access) -> None:
        """Connects the outputs that the import has left open. Only the first import has emptied them, or written a header."""
        self.access = access
        for descriptor, (name, flags, _) in self.outputs.items():
            flags = flags & ~(os.O_TRUNC | os.O_EXCL) | os.O_APPEND | os.O_CREAT
            target = self.real_os_open(name, flags, 0o666) if access == Access.WRITE else self.open_sink(name, flags)
            os.dup2(target, descriptor, inheritable=False)
            os.close(target)

    def begin_exit(self) -> None:
        """The exit handlers of each import may remove what that has created. Only those of the first write anything else."""
        self.flush()
        self.own_paths.update(self.extra_folders)
        self.outputs = self.outputs_of_import
        self.begin_run(Access.WRITE if self.may_write_at_exit else Access.REHEARSE)

    def remove_misdated_folders(self) -> None:
        """Their files have gone to sinks, so they are empty."""
        for folder in [] if self.trusts_names else reversed(self.extra_folders):
            with contextlib.suppress(OSError):
                self.real_rmdir(folder)

    def has_withheld(self) -> bool:
        """Whether a run that may not write has tried to."""
        self.flush()
        return bool(self.written_paths) or any(os.fstat(sink.fileno()).st_size for sink in self.sinks.values())

    def describe_memory(self) -> str | None:
        """Names a file that the run has both written and read, with the remedy."""
        for name in filter(os.path.isfile, sorted(self.written_paths & self.read_paths)):
            return f"the file {os.path.basename(name)}, which the run also reads and all nodes share; store records with ctx.save"
        return None


def absolute(path: Any) -> str:
    return os.path.abspath(os.fsdecode(path))


def is_called_by_tempfile() -> bool:
    return sys._getframe(2).f_globals.get("__name__") == "tempfile"


def inode_of(descriptor: int) -> int | None:
    try:
        return os.fstat(descriptor).st_ino
    except OSError:
        return None
