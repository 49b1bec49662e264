"""Imports every module of checks, which registers them."""

from importlib import import_module
from pathlib import Path

import pytest

CHECK_MODULES = [f"tests.truth.{file.stem}" for file in sorted(Path(__file__).parent.glob("*_checks.py"))]

pytest.register_assert_rewrite("tests.truth.registry", *CHECK_MODULES)
for name in CHECK_MODULES:
    import_module(name)
