"""Passes the classes of `protocol=` to the command's workers, through a file."""

from __future__ import annotations

import io
import linecache
import marshal
import os
import pickle
import sys
import types
from collections.abc import Mapping
from typing import Any

from ._command import Error
from ._declaration import Invalid, annotated_messages, classes_of_nodes, dashed
from ._loading import CLASSES_VARIABLE
from ._patches import Origins, Uses
from ._source import is_users, resolve_lazy_imports
from .actor import Actor


def pass_classes(flags: Mapping[str, Any], folder: str) -> tuple[dict[str, Any], dict[str, str]]:
    """Returns the flags that select the classes, and the variables of the environment. The file is written to `folder`."""
    given = flags["protocol"]
    classes = dict(given) if isinstance(given, Mapping) else {dashed(getattr(given, "__name__", "")): given}
    if not classes or not all(isinstance(actor, type) and issubclass(actor, Actor) for actor in classes.values()):
        raise TypeError(f"protocol must be a subclass of quorate.Actor, or a dict of them by their names, not {given!r}")
    settings = {f"protocol.{name}.python": name.replace("-", "_") for name in classes} | dict(flags.get("set") or {})
    if "protocol" not in (flags.get("vary") or {}):
        settings.setdefault("protocol", next(iter(classes)))
    # Tracebacks need the text of a notebook's cells.
    cells = {name: entry for name, entry in linecache.cache.items() if len(entry) > 1 and not os.path.exists(name)}
    pickled = {name.replace("-", "_"): pickle_class(actor) for name, actor in classes.items()}
    path = os.path.join(folder, "classes")
    with open(path, "wb") as file:
        pickle.dump(([os.path.abspath(entry) for entry in sys.path], cells, pickled), file)
    return {**flags, "protocol": None, "set": settings, "allow_programs": True}, {
        CLASSES_VARIABLE: path,
        "QUORATE_PYTHON": sys.executable,
    }


def pickle_class(actor: type) -> tuple[bytes, Origins]:
    resolve_lazy_imports()
    try:
        # Only this process has the names in the annotation.
        content = (actor, list(map(annotated_messages, classes_of_nodes(actor))))
    except Invalid as problem:
        raise Error(str(problem), 2) from None
    try:
        import cloudpickle
    except ImportError:
        raise Error("protocol= needs the package cloudpickle; pip install cloudpickle", 4) from None
    if int(cloudpickle.__version__.partition(".")[0]) < 3:
        print("warning: cloudpickle before version 3 drops the fields of dataclasses; upgrade it", file=sys.stderr)
    # By reference, a worker would import the files as they are now, and miss what this process has changed in their modules.
    registered = cloudpickle.list_registry_pickle_by_value()
    modules = [module for name, module in list(sys.modules.items()) if name not in registered and is_users_module(name, module)]
    try:
        for module in modules:
            cloudpickle.register_pickle_by_value(module)
        # cloudpickle's own reducer drops the name of the file, which tracebacks need.
        reducers = {**cloudpickle.Pickler.dispatch_table, types.CodeType: lambda code: (marshal.loads, (marshal.dumps(code),))}
        members = {"dispatch_table": reducers, "persistent_id": staticmethod((uses := Uses()).note)}
        type("Pickler", (cloudpickle.Pickler,), members)(data := io.BytesIO()).dump(content)
    finally:
        for module in modules:
            cloudpickle.unregister_pickle_by_value(module)
    return data.getvalue(), uses.origins()


def is_users_module(name: str, module: Any) -> bool:
    is_source = str(getattr(module, "__file__", None)).endswith(".py") and getattr(module, "__name__", None) == name
    # These two load the classes, wherever they are installed.
    return is_source and is_users(module.__file__) and name.partition(".")[0] not in ("quorate", "cloudpickle")
