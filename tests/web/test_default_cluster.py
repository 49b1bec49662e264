"""Tests of a dashboard that an application mounts at import, with a client that has no address."""

import threading

import pytest

from glassraft import BadArgument, JobQueue
from glassraft.testing import isolated_queue
from glassraft.web import create_app
from tests.web.visitor import Visitor


@pytest.fixture(autouse=True)
def no_cluster(tmp_path, monkeypatch):
    monkeypatch.setattr("glassraft.config.reader.DEFAULT_PATH", tmp_path / "config.json")
    monkeypatch.delenv("GLASSRAFT_CLUSTER", raising=False)


def test_dashboard_shows_the_queue_of_each_test_and_otherwise_the_error():
    with JobQueue() as client:
        visitor = Visitor(client)
        for task in ("first_task", "second_task"):
            with isolated_queue() as queue:
                queue.submit(task)
                assert task in visitor.open("/jobs")
        assert "no cluster is specified" in visitor.open("/jobs", 503)


def test_request_during_a_test_starts_no_thread_that_would_outlive_it():
    with JobQueue() as client, isolated_queue():
        assert create_app(client, trust_loopback=True).test_client().get("/jobs").status_code == 200
    assert "glassraft-web-sampler" not in [thread.name for thread in threading.enumerate()]


def test_dashboard_without_a_queue_needs_a_configured_cluster():
    with pytest.raises(BadArgument, match="no cluster is specified"):
        create_app()
