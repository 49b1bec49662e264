"""The dashboard's templates and static files, which are read once.

An upgrade may replace them while the dashboard runs, and the new ones would not match its code.
"""

import io
import zlib
from functools import partial
from pathlib import Path

from flask import Flask, send_file
from jinja2 import DictLoader
from werkzeug.exceptions import NotFound
from werkzeug.wrappers import Response


def load_files(app: Flask) -> None:
    """Give `app` its templates, and the endpoint "static"."""
    app.jinja_loader = DictLoader({name: data.decode() for name, data in _read_directory("templates").items()})
    app.add_url_rule("/static/<path:filename>", "static", partial(_send_static_file, _read_directory("static")))


def _read_directory(name: str) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in Path(__file__).with_name(name).glob("[!.]*")}


def _send_static_file(files: dict[str, bytes], filename: str) -> Response:
    if filename not in files:
        raise NotFound
    data = files[filename]
    return send_file(io.BytesIO(data), download_name=filename, etag=f"{zlib.crc32(data):08x}")
