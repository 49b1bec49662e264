"""Tests that a cluster without secrets on a network is upgraded from 0.10.4, and then closed without a failed call.

Each host is a network namespace. The steps are those of the nodes' messages and of docs/how-to/authentication.md.
"""

import json
import shlex
import shutil
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.package.commands import COMMAND_TIMEOUT_S
from tests.package.hosts import Process
from tests.package.manual_page import ManualPage
from tests.package.pods import NETWORK, Namespace, PodNetwork, can_create_pods
from tests.released.mixed_cluster import CURRENT_CHECKOUT
from tests.support.live_cluster import NO_DISK_RESERVE, eventually

LAST_OPEN_RELEASE = "9489039b"
IDS = (1, 2, 3)

pytestmark = [pytest.mark.lengthy, pytest.mark.parametrize("commit", [LAST_OPEN_RELEASE])]

SUBMITTER = """
import signal, threading, time
from glassraft import JobQueue

stopped = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopped.set())
with JobQueue(timeout_s=60) as queue:
    while not stopped.is_set():
        print(queue.submit("report", delay=3600).id, flush=True)
        time.sleep(0.02)
"""


class Site:
    """Three hosts with a node each, and one with an application that keeps submitting jobs."""

    def __init__(self, network: PodNetwork, release: Path) -> None:
        self.hosts = {id: network.add(f"n{id}", id) for id in IDS}
        self.application = network.add("application", 9)
        self.acknowledged: list[str] = []
        self._nodes: dict[int, Process] = {}
        self._submitter: Process | None = None
        for host in (*self.hosts.values(), self.application):
            host.environment["PYTHONPATH"] = str(release)

    def run(self, id: int, command: str) -> str:
        return self.hosts[id].run(sys.executable, "-m", *shlex.split(command))

    def write_config(self, *ids: int, **settings: str) -> None:
        nodes = [{"id": id, "host": f"{NETWORK}{id}", "port": 7401} for id in IDS]
        for id in ids:
            text = json.dumps({"nodes": nodes, "disk": NO_DISK_RESERVE, **settings})
            (self.hosts[id].directory / "config.json").write_text(text)
            self.hosts[id].environment["GLASSRAFT_CLUSTER"] = "config.json"

    def copy(self, host: Namespace, *names: str) -> None:
        """Copy files from n1's host, unless that is `host`."""
        for name in names if host is not self.hosts[1] else ():
            (host.directory / name).parent.mkdir(exist_ok=True)
            shutil.copy(self.hosts[1].directory / name, host.directory / name)

    def copy_certificates(self) -> None:
        for id, host in self.hosts.items():
            self.copy(host, "tls/authority.pem", f"tls/node-{id}.pem", f"tls/node-{id}.key")
        self.copy(self.application, "tls/authority.pem")

    def start(self, id: int) -> Process:
        options = "--id", str(id), "--new-once", "--config", "config.json"
        self._nodes[id] = self.hosts[id].start(sys.executable, "-m", "glassraft", "node", *options)
        return self._nodes[id]

    def stop(self, id: int) -> None:
        self._nodes.pop(id).stop()

    def restart_one_at_a_time(self) -> None:
        for id in IDS:
            self.stop(id)
            self.start(id)
            self.wait_until_ready(id)

    def get(self, id: int, path: str) -> str:
        """Request a page as a stranger, and return its status."""
        curl = f"curl --silent --output /dev/null --write-out '%{{http_code}}' http://{NETWORK}{id}:7401{path}"
        return self.application.run("sh", "-c", f"{curl} || true")

    def wait_until_ready(self, *ids: int) -> None:
        eventually(lambda: all(self.get(id, "/readyz") == "200" for id in ids), COMMAND_TIMEOUT_S)

    def stop_and_upgrade(self) -> None:
        self.stop_application()
        for id in IDS:
            self.stop(id)
        for host in (*self.hosts.values(), self.application):
            host.environment["PYTHONPATH"] = str(CURRENT_CHECKOUT)

    def read_refusal(self, id: int) -> str:
        """Return the error of a node's start, after checking that it changed no file."""
        host = self.hosts[id]
        files = [path for name in ("data", "logs") for path in (host.directory / name).iterdir()]
        before = [path.read_bytes() for path in files]
        node = self.start(id)
        node.wait_for("docs/how-to/authentication.md")
        assert [path.read_bytes() for path in files] == before
        return node.output

    def restart_application(self, *, tls: bool, secret: bool) -> None:
        self.stop_application()
        environment = self.application.environment
        environment["GLASSRAFT_CLUSTER"] = ",".join(f"http{'s' * tls}://{NETWORK}{id}:7401" for id in IDS)
        if tls:
            environment["GLASSRAFT_AUTHORITY"] = "tls/authority.pem"
        if secret:
            accounts = json.loads((self.hosts[1].directory / "secrets.json").read_text())
            environment["GLASSRAFT_SECRET"] = f"apps:{accounts['apps']['secret']}"
        self._submitter = self.application.start(sys.executable, "-c", SUBMITTER)
        self._submitter.wait_for("\n")

    def stop_application(self) -> None:
        """Stop the application, and fail if any submission raised an error."""
        if self._submitter is not None:
            self._submitter.stop()
            self.acknowledged += self._submitter.output.split()
            self._submitter = None

    def check_closed_and_complete(self) -> None:
        self.stop_application()
        assert [self.get(id, "/metrics") for id in IDS] == ["401"] * 3
        assert json.loads(self.run(1, "glassraft stats --json"))["states"]["scheduled"] == len(self.acknowledged)
        self.run(1, "glassraft doctor")


@pytest.fixture
def site(release: Path, tmp_path: Path) -> Iterator[Site]:
    if not (can_create_pods() and shutil.which("openssl") and shutil.which("curl")):
        pytest.skip("this test needs network namespaces, openssl and curl")
    with closing(PodNetwork(tmp_path)) as network:
        yield Site(network, release)


def test_open_cluster_is_upgraded_and_then_closed_one_node_at_a_time(site: Site) -> None:
    site.write_config(*IDS)
    for id in IDS:
        site.start(id)
    site.wait_until_ready(*IDS)
    site.restart_application(tls=False, secret=False)

    site.stop_and_upgrade()
    assert 'add "access": "offered"' in site.read_refusal(1)
    site.write_config(*IDS, access="offered")
    for id in IDS:
        site.start(id)
    site.wait_until_ready(*IDS)
    site.restart_application(tls=False, secret=False)

    for command in ManualPage("authentication.md").block("glassraft secrets secrets.json\n"):
        site.run(1, command)
    site.copy_certificates()
    for host in site.hosts.values():
        site.copy(host, "secrets.json")
    site.write_config(*IDS, access="offered", secrets="secrets.json", tls="tls")
    site.restart_one_at_a_time()
    site.restart_application(tls=True, secret=True)
    assert [site.get(id, "/metrics") for id in IDS] == ["200"] * 3
    site.write_config(*IDS, secrets="secrets.json", tls="tls")
    site.restart_one_at_a_time()
    site.check_closed_and_complete()


def test_cluster_with_tls_alone_gets_secrets_in_one_restart(site: Site) -> None:
    site.write_config(*IDS, tls="tls")
    site.run(1, "glassraft certs tls --config config.json")
    site.copy_certificates()
    for id in IDS:
        site.start(id)
    site.wait_until_ready(*IDS)
    site.restart_application(tls=True, secret=False)

    site.stop_and_upgrade()
    assert "Add secrets to a cluster with TLS" in site.read_refusal(1)
    site.run(1, ManualPage("authentication.md").inline("glassraft secrets secrets.json"))
    for host in site.hosts.values():
        site.copy(host, "secrets.json")
    site.write_config(*IDS, secrets="secrets.json", tls="tls")
    for id in IDS:
        site.start(id)
    site.wait_until_ready(*IDS)
    site.restart_application(tls=True, secret=True)
    site.check_closed_and_complete()
