"""Provoke errors in common libraries, and write their messages to messages.json, grouped by cause.

Run `python -m tests.jobqueue.library_errors.collect` on Linux, with PostgreSQL and the `LIBRARIES` installed.
"""

import json
import socket
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from http.server import BaseHTTPRequestHandler
from importlib.metadata import version
from pathlib import Path
from socketserver import TCPServer
from typing import Any, Literal

import django
import httpx
import psycopg
import pydantic
import requests
import sqlalchemy
from django.conf import settings
from django.db import connections, models

from glassraft.jobqueue.validators import MAX_ERROR_BYTES, keep_first_utf8_bytes
from tests.support.postgresql import USER, PostgreSQL, running_postgresql

LIBRARIES = ("SQLAlchemy", "Django", "pydantic", "psycopg", "requests", "httpx")
HOSTS = ("127.0.0.2", "127.0.0.3")
VALUES = ("Alana", "Zoë O'Neil (2)", 'a "b", [c]\nand a second line that is long enough to be shortened')
"""Each cause is provoked once with each of these."""

Causes = Iterator[tuple[str, Callable[[str], object]]]

TABLE = """CREATE TABLE users (
    name text UNIQUE, email text UNIQUE, note text, code varchar(2), boss text REFERENCES users (name),
    line1 text NOT NULL DEFAULT '', line2 text NOT NULL DEFAULT '',
    age int CONSTRAINT age_check1 CHECK (age > 0) CONSTRAINT age_check2 CHECK (age < 200)
)"""
STATEMENTS = {
    "missing column plan1": "INSERT INTO users (note, plan1) VALUES (:value, 1)",
    "missing column plan2": "INSERT INTO users (note, plan2) VALUES (:value, 1)",
    "missing column in query": "SELECT :value, users.tier FROM users",
    "missing table": "SELECT :value FROM orders",
    "duplicate name": "INSERT INTO users (name) VALUES (:value), (:value)",
    "duplicate email": "INSERT INTO users (email) VALUES (:value), (:value)",
    "null line1": "INSERT INTO users (note, line1) VALUES (:value, NULL)",
    "null line2": "INSERT INTO users (note, line2) VALUES (:value, NULL)",
    "first check": "INSERT INTO users (note, age) VALUES (:value, 0)",
    "second check": "INSERT INTO users (note, age) VALUES (:value, 200)",
}
POSTGRESQL_STATEMENTS = STATEMENTS | {
    "foreign key": "INSERT INTO users (boss) VALUES (:value)",
    "too long": "INSERT INTO users (code) VALUES (:value)",
    "bad integer": "SELECT CAST(:value AS int)",
    "bad date": "SELECT CAST(:value AS date)",
    "bad JSON": "SELECT CAST(:value AS json)",
}


def sql_causes(label: str, statements: dict[str, str], execute: Callable[[str, str], object]) -> Causes:
    for cause, statement in statements.items():
        yield f"{label}: {cause}", partial(execute, statement)


def execute_on_cursor(cursor: Any, statement: str, value: str) -> None:
    cursor.execute(statement.replace(":value", "%(value)s"), {"value": value})


def psycopg_causes(server: PostgreSQL) -> Causes:
    def copy_into(column: str, value: str) -> None:
        with connection.cursor().copy(f"COPY sizes ({column}) FROM STDIN") as copy:
            copy.write_row([value])

    with server.connect() as connection:
        yield from sql_causes("psycopg", POSTGRESQL_STATEMENTS, partial(execute_on_cursor, connection))
        connection.execute("CREATE TABLE sizes (width int, height int)")
        for column in ("width", "height"):
            yield f"psycopg: bad {column} in COPY", partial(copy_into, column)
    for host in HOSTS:
        with socket.socket() as closed:
            closed.bind((host, server.port))
            yield f"psycopg: {host} refuses", lambda _, host=host: psycopg.connect(host=host, port=server.port)


def sqlalchemy_causes(server: PostgreSQL) -> Causes:
    def execute(engine: sqlalchemy.Engine, statement: str, value: str) -> None:
        with engine.begin() as connection:
            connection.execute(sqlalchemy.text(statement), {"value": value})

    sqlite = sqlalchemy.create_engine("sqlite://")
    execute(sqlite, TABLE, "")
    yield from sql_causes("SQLAlchemy on SQLite", STATEMENTS, partial(execute, sqlite))
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://{USER}@127.0.0.1:{server.port}/postgres")
    yield from sql_causes("SQLAlchemy", POSTGRESQL_STATEMENTS, partial(execute, engine))
    insert = sqlalchemy.table("users", sqlalchemy.column("nick")).insert()
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        yield "SQLAlchemy: many rows", lambda value: connection.execute(insert.values([(value,)] * len(value)))
    yield "SQLAlchemy: bad enum", sqlalchemy.Enum("free", "paid", name="plan").result_processor(sqlite.dialect, None)


def django_causes(server: PostgreSQL) -> Causes:
    settings.configure(DATABASES={"default": server.django_settings})
    django.setup()

    class User(models.Model):
        name = models.TextField(primary_key=True)
        line1 = models.TextField(choices=[("a", "a")], default="a")
        line2 = models.TextField(choices=[("a", "a")], default="a")
        age = models.IntegerField(default=1)

        class Meta:
            app_label = "shop"
            db_table = "users"

    def validate(field: str, value: str) -> None:
        User(name="a", **{field: value}).clean_fields()

    yield from sql_causes("Django", POSTGRESQL_STATEMENTS, partial(execute_on_cursor, connections["default"].cursor()))
    yield "Django: no such row", lambda value: User.objects.get(name=value)
    yield "Django: not a number", lambda value: User.objects.filter(age=value)
    yield "Django: unknown field plan1", lambda value: User.objects.filter(plan1=value)
    yield "Django: unknown field plan2", lambda value: User.objects.filter(plan2=value)
    yield "Django: not a UUID", models.UUIDField().to_python
    yield "Django: not a date", models.DateField().to_python
    for field in ("line1", "line2", "age"):
        yield f"Django: invalid {field}", partial(validate, field)


def pydantic_causes() -> Causes:
    class Order(pydantic.BaseModel):
        id: int
        line1: int = 0
        line2: int = 0
        plan: Literal["free", "paid"] = "free"
        items: list[int] = []
        token: pydantic.UUID4 | None = None

    wide = pydantic.create_model("Wide", **{f"field_{letter}": (int, ...) for letter in "abcdefghijklmnopqrst"})
    yield "Pydantic: missing field", lambda value: Order(note=value)
    for field in ("id", "line1", "line2", "plan", "items"):
        yield f"Pydantic: invalid {field}", lambda value, field=field: Order(**{"id": 1, field: value})
    yield "Pydantic: invalid UUID", lambda value: Order(id=1, token=value)
    yield "Pydantic: two fields", lambda value: Order(id=value, plan=value)
    yield "Pydantic: one or many items", lambda value: Order(id=1, items=[value] * (len(value) - 4))
    yield "Pydantic: more errors than are stored", lambda value: wide(note=value)
    yield "Pydantic: not JSON", Order.model_validate_json


class StatusHandler(BaseHTTPRequestHandler):
    """Responds with the status that the request names in a header."""

    def do_GET(self) -> None:
        self.send_response(int(self.headers["Status"]))
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


def fetch(client: Any, address: tuple[str, int], value: str, status: int = 200, timeout_s: float = 30) -> None:
    host, port = address
    url = f"http://{host}:{port}/users/{value.splitlines()[0]}"
    client.get(url, params={"q": value}, headers={"Status": str(status)}, timeout=timeout_s).raise_for_status()


def http_causes(port: int) -> Causes:
    session = requests.Session()
    session.trust_env = False
    client = httpx.Client(trust_env=False)
    for host in HOSTS:
        address = host, port
        with ExitStack() as stack:
            server = stack.enter_context(TCPServer(address, StatusHandler, bind_and_activate=False))
            server.allow_reuse_address = True
            server.server_bind()
            yield f"requests: {host} refuses", partial(fetch, session, address)
            yield "httpx: an unnamed host refuses", partial(fetch, client, address)
            server.server_activate()
            threading.Thread(target=server.serve_forever).start()
            stack.callback(server.shutdown)
            for status in (404, 503, 520, 521):  # The last two have no reason phrase.
                yield f"requests: {status} from {host}", partial(fetch, session, address, status=status)
                yield f"httpx: {status} from {host}", partial(fetch, client, address, status=status)
        with socket.create_server(address):
            yield f"requests: {host} is silent", partial(fetch, session, address, timeout_s=0.1)
            yield "httpx: an unnamed host is silent", partial(fetch, client, address, timeout_s=0.1)


def capture(provoke: Callable[[str], object], value: str) -> str:
    """Return the error that would be stored for a task that calls `provoke`."""
    try:
        provoke(value)
    except Exception as error:
        return keep_first_utf8_bytes("".join(traceback.format_exception_only(error)).strip(), MAX_ERROR_BYTES)
    raise AssertionError(f"{provoke} accepted {value!r}")


def main() -> None:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    versions = {name: version(name) for name in LIBRARIES}
    messages = {}
    with running_postgresql(port) as server, server.connect() as connection:
        connection.execute(TABLE)
        versions["PostgreSQL"] = server.query("SHOW server_version")[0][0]
        databases = psycopg_causes(server), sqlalchemy_causes(server), django_causes(server)
        for causes in (*databases, pydantic_causes(), http_causes(port)):
            for cause, provoke in causes:
                messages[cause] = sorted({capture(provoke, value) for value in VALUES})
    text = json.dumps({"versions": versions, "messages": messages}, indent=1, ensure_ascii=False)
    Path(__file__).with_name("messages.json").write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
