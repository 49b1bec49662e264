"""Tests of a dashboard that an application mounts at import, with a client that has no address."""

import pytest

from glassraft import BadArgument, JobQueue
from glassraft.testing import isolated_queue
from glassraft.web import create_app
from tests.web.test_pages import Visitor


@pytest.fixture(autouse=True)
def no_cluster(tmp_path, monkeypatch):
    monkeypatch.setattr("glassraft.client.addresses.DEFAULT_PATH", tmp_path / "config.json")
    monkeypatch.delenv("GLASSRAFT_CLUSTER", raising=False)


def test_dashboard_shows_the_queue_of_each_test_and_otherwise_the_error():
    with JobQueue() as client:
        visitor = Visitor(client)
        for task in ("first_task", "second_task"):
            with isolated_queue() as queue:
                queue.submit(task)
                assert task in visitor.open("/jobs")
        assert "no cluster is specified" in visitor.open("/jobs", 503)


def test_dashboard_without_a_queue_needs_a_configured_cluster():
    with pytest.raises(BadArgument, match="no cluster is specified"):
        create_app()
