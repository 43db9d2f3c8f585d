"""Starts a worker. It reads the modules of the package from standard input, so that nothing is installed or written."""

import sys

if sys.hexversion < 0x030A0000:
    sys.exit(f"a protocol needs Python 3.10 or later, and {sys.executable} is {sys.version.split()[0]}")
# A file such as random.py in the working directory must not replace a module that the worker uses.
sys.path[:] = [folder for folder in sys.path if folder]

import gc
import marshal
import os
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any


def read(size: int) -> bytes:
    data = b""
    while len(data) < size:
        data += os.read(0, size - len(data)) or sys.exit()
    return data


class Importer:
    def __init__(self, sources: "dict[str, str]", compiled: bytes) -> None:
        """`compiled` is empty, or the `codes` of an earlier worker."""
        self.codes: dict[tuple[int, int, str], bytes] = marshal.loads(compiled) if compiled else {}
        self.sources = {f"quorate.{name}".removesuffix(".__init__"): source for name, source in sources.items()}

    def find_spec(self, name: str, path: object = None, target: object = None) -> "ModuleSpec | None":
        loader: Any = self
        return ModuleSpec(name, loader, is_package=name == "quorate") if name in self.sources else None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        key = (sys.hexversion, sys.flags.optimize, module.__name__)
        if key in self.codes:
            code = marshal.loads(self.codes[key])
        else:
            code = compile(self.sources[module.__name__], "<quorate>", "exec")
            self.codes[key] = marshal.dumps(code)
        exec(code, vars(module))  # noqa: S102


# The package's own imports leave no garbage that is worth a collection.
gc.disable()
importer = Importer(*marshal.loads(read(int.from_bytes(read(4), "little"))))
sys.meta_path.insert(0, importer)
worker = __import__("quorate._main", fromlist=["main"])
gc.freeze()
gc.enable()
worker.main(marshal.dumps(importer.codes))
