"""The life of a worker: it imports the class, and then has a copy of itself serve each run."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import sys

from ._caches import Caches
from ._clocks import Clocks
from ._declaration import Invalid
from ._entropy import Entropy
from ._exit import Exit
from ._files import Access, Files
from ._globals import Globals
from ._guards import Guards
from ._inputs import describe_inputs
from ._installation import describe_installation
from ._isolation import Isolation
from ._loading import checksum, describe_error, files_of, is_passed, load
from ._pipes import Output, Pipes
from ._sharing import SharedState
from ._values import WARNINGS, forget_classes
from ._worker import Worker


def main(compiled: bytes) -> None:
    """The command passes `compiled` to the bootstrap script of later workers."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    pipes, output = Pipes(), Output()
    sys.stdout = sys.stderr = output
    isolation, guards = Isolation(), Guards()
    folder, name, invariants_file, is_first, may_write, is_compared = pipes.converse(
        (json.dumps(describe_installation()), compiled)
    )
    files = Files(Access.WRITE if may_write else Access.REPEAT)
    output.is_quiet = not is_first
    Clocks(guards, files.distrust_names if is_compared else None)
    caches, entropy, ending = Caches(guards), Entropy(guards), Exit(guards, files, output)
    pipes.leave = ending.leave
    try:
        os.chdir(folder)
        declaration, namespaces, of_invariants = load(name, invariants_file, warns=is_first)
        shared, sources = Globals(declaration.classes, namespaces), files_of(namespaces)
        variables = [(label, value) for (_, label), value in shared.variables()]
        code = checksum([], variables) if is_passed(name) else checksum(sources, [])
        description = json.dumps({**declaration.description, "files": sources, "checksum": code})
        inputs = json.dumps(describe_inputs(name, invariants_file, namespaces, files) if is_first else None)
        of_handlers = Globals(declaration.classes, [namespace for namespace in namespaces if namespace is not of_invariants])
        worker = Worker(pipes, output, guards, ending, files, declaration, shared, SharedState(of_handlers, caches))
        entropy.draw_seed = worker.draw_seed
    except Invalid as problem:
        pipes.converse((False, str(problem)))
    except BaseException as error:  # noqa: BLE001
        pipes.converse((False, describe_error("importing the class", error)))
    else:
        print("".join(f"warning: {text}\n" for text in WARNINGS), end="")
        WARNINGS.clear()
        forget_classes()
        files.end_import()
        isolation.end_import(files.outputs)
        pipes.prefer_own_engine()
        (access,) = pipes.converse((True, description, inputs))
        while not isolation.fork(ending.leave):
            (access,) = pipes.converse(None)
        if isolation.changes_copy:
            worker.shared_state.remember_again()
        ending.begin_run()
        files.begin_run(Access(access))
        # An embedded worker has to notice prints, to leave the run to an ordinary one.
        output.is_quiet = access != Access.WRITE and not pipes.has_own_engine
        with contextlib.suppress(EOFError):
            worker.serve(isolation.describe_copy())
    ending.leave(0)
