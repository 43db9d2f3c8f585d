"""Lets the tests import the scripts."""

import importlib.util
import sys
import tempfile
import unittest
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any

SCRIPTS = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(SCRIPTS))


def load(file: str) -> Any:
    """Imports a script whose name need not be that of a module."""
    name = Path(file).stem.replace("-", "_")
    if name not in sys.modules:
        loader = SourceFileLoader(name, str(SCRIPTS / file))
        spec = importlib.util.spec_from_loader(name, loader)
        assert spec
        sys.modules[name] = importlib.util.module_from_spec(spec)
        loader.exec_module(sys.modules[name])
    return sys.modules[name]


def folder_with(test: unittest.TestCase, files: dict[str, str]) -> Path:
    """A temporary folder that lasts until the end of the test."""
    folder = tempfile.TemporaryDirectory()
    test.addCleanup(folder.cleanup)
    for name, text in files.items():
        path = Path(folder.name, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return Path(folder.name)
