"""Tests of the manual's recipe for submitting jobs after a commit of SQLAlchemy."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from glassraft import BadArgument, JobQueue, NoQuorum, task, using
from tests.support.examples import find_examples
from tests.support.live_cluster import PortAllocator
from tests.support.scripts import ROOT

pytestmark = [pytest.mark.thorough, pytest.mark.usefixtures("tasks_as_before")]


class Shop:
    """An application whose task records the orders that another connection can see."""

    def __init__(self, path: Path, submit_on_commit: Callable[..., None]) -> None:
        from sqlalchemy import create_engine, orm

        self.engine = create_engine(f"sqlite:///{path}")
        self.sessions = orm.sessionmaker(self.engine)
        self.found: dict[int, bool] = {}
        self._submit_on_commit = submit_on_commit
        with self.engine.begin() as connection:
            connection.exec_driver_sql("CREATE TABLE orders (id INTEGER)")

        @task
        def find_order(id: int) -> None:
            assert id not in self.found
            self.found[id] = id in self.list_orders()

        self._find_order = find_order

    def list_orders(self) -> list[int]:
        with self.engine.connect() as connection:
            return list(connection.exec_driver_sql("SELECT id FROM orders").scalars())

    def order(self, session: Any, id: int) -> None:
        session.connection().exec_driver_sql("INSERT INTO orders VALUES (?)", (id,))
        self._submit_on_commit(session, self._find_order, id)


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[Shop]:
    """The application, with a queue that runs each job as early as possible."""
    from sqlalchemy import event, orm

    examples = find_examples(ROOT / "docs" / "how-to" / "web-frameworks.md")
    [source] = [each for each in examples if each.startswith("# on_commit.py\n")]
    recipe: dict[str, Any] = {}
    exec(source, recipe)
    shop = Shop(tmp_path / "shop.db", recipe["submit_on_commit"])
    with JobQueue.inline(raise_errors=True) as queue, using(queue):
        yield shop
    shop.engine.dispose()
    event.remove(orm.Session, "after_commit", recipe["note_commit"])
    event.remove(orm.Session, "after_transaction_end", recipe["submit_or_discard_jobs"])


def test_jobs_run_once_and_find_their_rows(shop: Shop) -> None:
    with shop.sessions() as session:
        shop.order(session, 1)
        with session.begin_nested():
            shop.order(session, 2)
        assert shop.found == {}
        session.commit()
        shop.order(session, 3)
        session.commit()
    assert shop.found == {1: True, 2: True, 3: True}


@pytest.mark.parametrize("end", ["rollback", "close"])
def test_jobs_of_an_abandoned_transaction_are_discarded(shop: Shop, end: str) -> None:
    with shop.sessions() as session:
        session.commit()
        shop.order(session, 1)
        session.begin_nested().commit()
        getattr(session, end)()
        shop.order(session, 2)
        session.commit()
    assert shop.found == {2: True}


@pytest.mark.parametrize("end", ["rollback", "close"])
def test_rolled_back_savepoint_discards_only_its_own_jobs_and_those_of_inner_ones(shop: Shop, end: str) -> None:
    with shop.sessions() as session:
        shop.order(session, 1)
        with session.begin_nested():
            shop.order(session, 2)
            savepoint = session.begin_nested()
            shop.order(session, 3)
            with session.begin_nested():
                shop.order(session, 4)
            getattr(savepoint, end)()
            shop.order(session, 5)
        session.begin_nested()  # The commit releases it.
        shop.order(session, 6)
        session.commit()
    assert list(shop.found) == shop.list_orders() == [1, 2, 5, 6]


def test_savepoint_whose_flush_fails_discards_its_jobs(shop: Shop) -> None:
    from sqlalchemy import Column, Integer, exc, orm

    class Order(orm.declarative_base()):
        __tablename__ = "orders"
        id = Column(Integer, primary_key=True)

    with shop.sessions.begin() as session:
        session.connection().exec_driver_sql("CREATE UNIQUE INDEX ids ON orders (id)")
        shop.order(session, 1)
        for id, added_id in ((2, 1), (3, 4)):
            with suppress(exc.IntegrityError), session.begin_nested():
                shop.order(session, id)
                session.add(Order(id=added_id))
    assert (shop.found, shop.list_orders()) == ({1: True, 3: True}, [1, 3, 4])


def test_scoped_session_submits_its_jobs(shop: Shop) -> None:
    from sqlalchemy import orm

    session = orm.scoped_session(shop.sessions)
    shop.order(session, 1)
    session.rollback()
    shop.order(session, 2)
    session.commit()
    session.remove()
    assert shop.found == {2: True}


@pytest.mark.parametrize("is_scoped", [False, True])
def test_async_session_submits_its_jobs(shop: Shop, is_scoped: bool) -> None:
    from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker

    async def submit() -> None:
        sessions = async_sessionmaker()
        session = async_scoped_session(sessions, asyncio.current_task) if is_scoped else sessions()
        async with session.begin():
            shop._submit_on_commit(session, shop._find_order, 1)
        shop._submit_on_commit(session, shop._find_order, 2)
        await session.rollback()
        shop._submit_on_commit(session, shop._find_order, 3)
        await session.commit()

    asyncio.run(submit())
    assert list(shop.found) == [1, 3]


def test_rollback_discards_a_job_that_preceded_every_statement(shop: Shop) -> None:
    with shop.sessions() as session:
        shop._submit_on_commit(session, shop._find_order, 1)
        session.rollback()
        session.commit()
    assert shop.found == {}


@pytest.mark.parametrize("args", [(), (object(),), (float("nan"),)], ids=["missing", "object", "nan"])
def test_bad_arguments_raise_before_the_commit_and_spare_later_jobs(shop: Shop, args: tuple[object, ...]) -> None:
    with shop.sessions() as session:
        with pytest.raises((BadArgument, TypeError, ValueError)):
            shop._submit_on_commit(session, shop._find_order, *args)
        shop.order(session, 1)
        session.commit()
    assert shop.found == {1: True}


def test_later_change_of_an_argument_does_not_reach_the_job(shop: Shop) -> None:
    received: list[int] = []

    @task
    def collect(ids: list[int]) -> None:
        received.extend(ids)

    ids = [1]
    with shop.sessions() as session:
        shop._submit_on_commit(session, collect, ids)
        ids.append(2)
        session.commit()
    assert received == [1]


def test_commit_raises_but_keeps_the_row_if_the_cluster_is_down(shop: Shop, ports: PortAllocator) -> None:
    [port] = ports.take(1)
    with shop.sessions() as session:
        with (
            JobQueue(f"127.0.0.1:{port}", timeout_s=0.05) as down,
            using(down),
            pytest.raises(NoQuorum),
            session.begin(),
        ):
            shop.order(session, 1)
        shop.order(session, 2)
        session.commit()
    assert shop.list_orders() == [1, 2]
    assert shop.found == {2: True}
