"""Tests of deploy/compose.yaml and its guide, whose commands run as plain processes in network namespaces."""

import json
import re
import shlex
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from tests.package import port_forwarder
from tests.package.commands import COMMAND_TIMEOUT_S
from tests.package.hosts import Process
from tests.package.manual_page import ManualPage
from tests.package.pods import NETWORK, SYSTEM_PATH, PodNetwork, can_create_pods
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough

DEPLOY = ROOT / "deploy"
NODES = ("n1", "n2", "n3")

APPLICATION = """
from glassraft import JobQueue
with JobQueue(timeout_s=60) as queue:
    print(queue.submit("greet", "before").result(60), flush=True)
    open("failover").read()
    print(queue.submit("greet", "after").result(60), flush=True)
"""


@cache
def services() -> dict[str, Any]:
    import yaml  # The default test run imports this module too, but does not install PyYAML.

    return yaml.safe_load((DEPLOY / "compose.yaml").read_text(encoding="utf-8"))["services"]


def environment_of(service: str, variables: Mapping[str, str]) -> dict[str, str]:
    """Return a service's environment, with `${NAME:-}` replaced as Compose does."""
    return {
        name: re.sub(r"\$\{(\w+):-\}", lambda match: variables.get(match[1], ""), value)
        for name, value in services()[service]["environment"].items()
    }


def copy_mounted_files(service: str, directory: Path) -> None:
    """Put the files that a service mounts from the host into its working directory."""
    source = DEPLOY / services()[service]["volumes"][0].partition(":")[0]
    if source.is_dir():
        shutil.copytree(source, directory, dirs_exist_ok=True)
        return
    config = json.loads(source.read_text(encoding="utf-8").replace('"/data', '"volume'))
    config["disk"] = {"min_free_bytes": 0, "min_free_percent": 0}  # the test's disk may be nearly full
    (directory / source.name).write_text(json.dumps(config))


class Project:
    """The file's containers, and a host that cannot resolve their names."""

    def __init__(self, network: PodNetwork, bin_dir: Path) -> None:
        self.network = network
        self.processes: dict[str, Process] = {}
        for address, name in enumerate((*services(), "host"), 1):
            network.add(name, address).environment["PATH"] = f"{bin_dir}:{SYSTEM_PATH}"
        network.publish()
        self.host = network.pods["host"]
        (self.host.directory / "hosts").write_text("")

    def up(self) -> None:
        assignments = shlex.split((self.host.directory / ".env").read_text())
        variables = dict(each.split("=", 1) for each in assignments)
        for name, service in services().items():
            container = self.network.pods[name]
            container.environment |= environment_of(name, variables)
            copy_mounted_files(name, container.directory)
            self.processes[name] = container.start("glassraft", *service["command"])
        self._publish_ports()
        for name in NODES:
            self.processes[name].wait_for(f"{name} serves")

    def check_health(self, name: str) -> None:
        service = services()[name]
        check = shlex.join(service["healthcheck"]["test"][1:])
        self.network.pods[name].run("unshare", "--uts", "sh", "-ec", f"hostname {service['hostname']}; {check}")

    def find_leader(self) -> str:
        def search() -> re.Match[str] | None:
            members = self.network.pods["n1"].run("glassraft", "cluster", "members")
            return re.search(r"^(n\d) .*\bleader\b", members, re.MULTILINE)

        return eventually(search, COMMAND_TIMEOUT_S)[1]

    def _publish_ports(self) -> None:
        mappings = []
        for name in NODES:
            [port] = services()[name]["ports"]
            published, _, target_port = port.rpartition(":")
            mappings.append(f"{published}:{NETWORK}{self.network.addresses[name]}:{target_port}")
        self.host.start(sys.executable, port_forwarder.__file__, *mappings).wait_for("forwarding")


@pytest.fixture
def project(bin_dir: Path, tmp_path: Path) -> Iterator[Project]:
    if not can_create_pods():
        pytest.skip("network namespaces need Linux, root and iproute2")
    with closing(PodNetwork(tmp_path)) as network:
        yield Project(network, bin_dir)


def test_ports_are_published_only_on_loopback() -> None:
    ports = [port for service in services().values() for port in service.get("ports", ())]
    assert [port.partition(":")[0] for port in ports] == ["127.0.0.1"] * len(NODES)


def test_worker_drains_before_nodes_stop() -> None:
    worker = services()["worker"]
    assert tuple(worker["depends_on"]) == NODES
    grace_s = worker["command"][worker["command"].index("--grace") + 1]
    assert int(worker["stop_grace_period"].removesuffix("s")) > int(grace_s)


@pytest.mark.lengthy
@pytest.mark.parametrize(("name", "error"), [("n1", "GLASSRAFT_SECRETS is empty"), ("worker", "NAME:SECRET")])
def test_service_refuses_to_start_without_secrets(project: Project, name: str, error: str) -> None:
    container = project.network.pods[name]
    container.environment |= environment_of(name, {})
    copy_mounted_files(name, container.directory)
    output = container.run("sh", "-c", f"! glassraft {shlex.join(services()[name]['command'])} 2>&1")
    assert error in output


@pytest.mark.lengthy
def test_application_on_host_runs_jobs_before_and_after_failover(project: Project) -> None:
    page = ManualPage("deployment.md")
    project.host.run_lines(*page.block(">> .env"))
    project.up()
    for name in NODES:
        project.check_health(name)
    *exports, submit = page.block("submit greet")
    project.host.run_lines(*exports, f"{submit} | grep 'Hello, Ada!'", "mkfifo failover")

    script = "\n".join([*exports, shlex.join(["python", "-c", APPLICATION])])
    application = project.host.start("sh", "-ec", script)
    application.wait_for("Hello, before!")
    project.processes[project.find_leader()].kill()
    project.host.run_lines("echo > failover")
    application.wait_for("Hello, after!")
    project.host.run_lines(*exports, submit)
    project.processes["worker"].stop()
