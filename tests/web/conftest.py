"""A cache of compiled templates, which the dashboards of all tests share."""

from collections.abc import Iterator

import pytest


@pytest.fixture(scope="session", autouse=True)
def compile_each_template_once(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Most tests create an application, and would otherwise spend most of their time compiling its templates."""
    from flask import Flask  # lazy: pytest cannot skip a conftest.py that the command line leads to
    from jinja2 import FileSystemBytecodeCache

    cache = FileSystemBytecodeCache(str(tmp_path_factory.mktemp("templates")))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(Flask.jinja_options, "bytecode_cache", cache)
        yield
