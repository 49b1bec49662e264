"""Tests of the dashboard on real nodes: the cluster's accounts, outages, leader changes and forks."""

import json
import os
import shutil
from pathlib import Path
from typing import Any

import pytest
from flask import Flask
from werkzeug.exceptions import Forbidden, ServiceUnavailable

from glassraft import JobQueue
from glassraft.auth.secret_generation import create_secrets_file, make_certificates, rotate_account_secret
from glassraft.rpc.client import Connection
from glassraft.web import cluster_accounts
from glassraft.web.models import ALL_PERMISSIONS, ClusterStatus, Permissions
from tests.conftest import MakeCluster
from tests.support.forks import run_in_fork
from tests.support.live_cluster import PortAllocator, eventually
from tests.web.support import LOGIN, REMOTE, allow_slow_nodes, open_app, open_data, post, submit_dead_job

pytestmark = pytest.mark.thorough

PAGES = ("/", "/queues", "/queue?name=mail", "/jobs", "/schedules", "/workers", "/nodes")


@pytest.fixture(autouse=True)
def _slow_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    allow_slow_nodes(monkeypatch)


def create_accounts(path: Path) -> dict[str, tuple[str, str]]:
    """Create a secrets file with additional accounts that may only watch, and return the logins by name."""
    create_secrets_file(path)
    rotate_account_secret(path, "viewer", ["watch"], only_new=False)
    rotate_account_secret(path, "TLS", ["watch"], only_new=False)  # The nodes quote this name in their rejections.
    secrets = {name: row["secret"] for name, row in json.loads(path.read_text()).items()}
    return {name: (name, secret if isinstance(secret, str) else secret[0]) for name, secret in secrets.items()}


def describe_nodes(app: Flask) -> ClusterStatus:
    with open_data(app) as data:
        return data.nodes()


@pytest.mark.lengthy
def test_visitor_can_do_only_what_their_secret_allows(
    make_cluster: MakeCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    logins = create_accounts(tmp_path / "secrets.json")
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"))
    with JobQueue(cluster.config.path) as queue, open_app(cluster.config.path) as app:  # Both use `operator`.
        job, client = submit_dead_job(queue), app.test_client()
        assert [client.get("/", auth=auth).status_code for auth in (None, ("apps", "wrong"))] == [401, 401]
        assert client.get("/jobs", auth=logins["nodes"]).status_code == 403
        expected = {"viewer": Permissions(), "apps": Permissions(change_jobs=True), "operator": ALL_PERMISSIONS}
        for name, permissions in expected.items():
            assert {client.get(page, auth=logins[name], environ_base=REMOTE).status_code for page in PAGES} == {200}
            with open_data(app, auth=logins[name]) as data:
                assert (data.user, data.permissions) == (name, permissions)
                assert data.nodes().nodes[0].lag == (None if name == "apps" else 0)
        assert client.get("/", auth=logins["TLS"]).status_code == 200
        with open_data(app, auth=logins["viewer"]) as data:
            data.permissions = ALL_PERMISSIONS  # The nodes have the last word.
            with pytest.raises(Forbidden, match="viewer is not allowed"):
                data.apply("retry", job)
        assert post(client, f"/jobs/{job}/retry", auth=logins["viewer"]).status_code == 403
        post(client, f"/jobs/{job}/retry", auth=logins["apps"])
        assert queue.get(job)["state"] == "ready"

        monkeypatch.setattr(cluster_accounts, "RECHECK_INTERVAL_S", 0)
        rotate_account_secret(tmp_path / "secrets.json", "viewer", [], only_new=False)
        rotate_account_secret(tmp_path / "secrets.json", "viewer", [], only_new=True)
        eventually(lambda: client.get("/", auth=logins["viewer"]).status_code == 401)


@pytest.mark.lengthy
@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_dashboard_needs_no_secret_of_its_own_and_own_login_is_limited_by_it(
    make_cluster: MakeCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    logins = create_accounts(tmp_path / "secrets.json")
    make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"})
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"), tls=str(tmp_path / "tls"))
    cluster.leader()
    address = f"127.0.0.1:{cluster.config.node(1).port}"
    monkeypatch.setenv("GLASSRAFT_AUTHORITY", str(tmp_path / "tls" / "authority.pem"))
    with open_app(address) as app:
        assert "requires TLS" in app.test_client().get("/").text
    with open_app(f"https://{address}") as app:
        assert [app.test_client().get("/", auth=auth).status_code for auth in (None, logins["apps"])] == [401, 200]
        assert app.extensions["glassraft"].authenticator.lacks_own_secret()
    monkeypatch.setenv("GLASSRAFT_SECRET", ":".join(logins["viewer"]))
    with open_app(f"https://{address}", login=":".join(LOGIN)) as app, open_data(app, auth=LOGIN) as data:
        assert (data.queues(), data.permissions) == ([], Permissions())


@pytest.mark.lengthy
def test_secrets_that_are_not_enforced_yet_are_no_authentication(make_cluster: MakeCluster, tmp_path: Path) -> None:
    create_accounts(tmp_path / "secrets.json")
    cluster = make_cluster(1, secrets=str(tmp_path / "secrets.json"), access="offered")
    with open_app(cluster.config.path) as app:
        assert app.test_client().get("/", auth=("operator", "a guess"), environ_base=REMOTE).status_code == 403


def test_nobody_is_let_in_while_no_node_can_check_their_secret(ports: PortAllocator) -> None:
    [port] = ports.take(1)
    with open_app(f"apps:unchecked@127.0.0.1:{port}") as app:
        assert [app.test_client().get("/nodes", auth=auth).status_code for auth in (None, LOGIN)] == [401, 503]
    with open_app(f"127.0.0.1:{port}") as app:
        client = app.test_client()
        assert client.get("/nodes", auth=LOGIN, environ_base=REMOTE).status_code == 403
        assert [client.get(page).status_code for page in ("/nodes", "/jobs")] == [200, 503]


@pytest.mark.lengthy
@pytest.mark.parametrize("failure", ["kill", "pause"])
def test_dashboard_follows_leader_and_shows_stale_data_without_quorum(
    make_cluster: MakeCluster, failure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = make_cluster(3)
    stopped_ports, real_call = set[int](), Connection.call

    def stop(node: int) -> None:
        getattr(cluster.supervisor, failure)(node)
        stopped_ports.add(cluster.config.node(node).port)

    def call(self: Connection, *params: Any, **options: Any) -> Any:
        """Time out early on a stopped node. The other nodes keep the long timeouts."""
        if self.port in stopped_ports:
            options["timeout_s"] = min(options["timeout_s"], 0.1)
        return real_call(self, *params, **options)

    monkeypatch.setattr(Connection, "call", call)
    with JobQueue(cluster.config.path) as queue:
        job, waiting = submit_dead_job(queue), queue.submit("later", delay=3_600)
        operation = queue.purge_where(task="none")
    cluster.wait_until_caught_up()
    first = cluster.leader()
    with open_app(f"localhost:{cluster.config.node(first.id).port}") as app:  # It discovers the other nodes.
        assert [(node.id, node.is_reachable) for node in describe_nodes(app).nodes] == [(n, True) for n in (1, 2, 3)]
        stop(first.id)
        second = cluster.leader(other_than=first.id)
        with open_data(app) as data:
            assert data.job(job)["state"] == "dead"
        leader = eventually(lambda: describe_nodes(app).leader)
        assert leader.id != first.id
        assert [node.id for node in describe_nodes(app).nodes if not node.is_reachable] == [first.id]

        stop(second.id)
        [survivor] = {1, 2, 3} - {first.id, second.id}
        eventually(lambda: describe_nodes(app).leader is None)
        with open_data(app) as data:
            assert (data.job(job)["state"], data.why(waiting), data.workers()) == ("dead", None, None)
            assert data.bulk(operation)["op"] == "Purge"
            assert data.staleness is not None
            assert data.staleness[:2] == ("No quorum: 1 of 3 nodes reachable, 2 needed.", f"n{survivor}")
            with pytest.raises(ServiceUnavailable, match="Nothing was changed"):
                data.apply("retry", job)
        for page in (*PAGES, f"/jobs/{waiting}"):
            response = app.test_client().get(page)
            assert (response.status_code, "No quorum" in response.text) == (200, True), page
        missing = app.test_client().get("/jobs/c16j00")
        assert (missing.status_code, "No quorum" in missing.text) == (404, True)
        confirmation = app.test_client().get("/matching/purge?state=dead").text
        assert ("Purge 1 job?" in confirmation, "<form" in confirmation) == (True, False)


def test_progress_page_waits_for_read_barrier_only_if_operation_is_missing(
    make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = make_cluster(1)
    stale_flags, real_call = list[bool](), Connection.call

    def call(self: Connection, method: str, *params: Any, **options: Any) -> Any:
        if method in ("GetBulk", "Stats"):
            stale_flags.append(params[-1])
        return real_call(self, method, *params, **options)

    with JobQueue(cluster.config.path) as queue, open_app(cluster.config.path) as app:
        operation = queue.purge_where(task="none")
        queue.get_bulk(operation)  # This linearizable read puts the operation into the leader's file.
        monkeypatch.setattr(Connection, "call", call)
        assert (app.test_client().get(f"/bulk/{operation}").status_code, stale_flags) == (200, [True, True])
        stale_flags.clear()
        assert (app.test_client().get("/bulk/c16j00").status_code, stale_flags) == (404, [True, False])


@pytest.mark.lengthy
@pytest.mark.skipif(not hasattr(os, "fork"), reason="there is no fork on this system")
def test_dashboard_that_was_used_before_fork_works_in_both_processes(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with JobQueue(cluster.config.path) as queue, open_app(cluster.config.path) as app:
        jobs = [submit_dead_job(queue) for _ in range(3)]
        app.testing = False  # so that it samples

        def retry(job: str) -> str:
            post(app.test_client(), f"/jobs/{job}/retry")
            return str(app.extensions["glassraft"].sampler._thread.is_alive())

        assert [retry(jobs[0]), run_in_fork(lambda: retry(jobs[1])), retry(jobs[2])] == ["True"] * 3
        assert [queue.get(job)["state"] for job in jobs] == ["ready"] * 3
