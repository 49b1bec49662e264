"""Static checks of the systemd units and the container configuration in deploy/."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import node
from glassraft.config import load

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="systemd is not installed")
@pytest.mark.parametrize("name", ["glassraft@.service", "glassraft-worker.service"])
def test_systemd_unit_passes_verification(tmp_path: Path, name: str) -> None:
    text = (DEPLOY / name).read_text(encoding="utf-8")
    command = "/opt/glassraft/bin/glassraft"
    assert command in text
    unit = tmp_path / name.replace("@", "@1")
    unit.write_text(text.replace(command, shutil.which("true") or "/bin/true"))
    process = subprocess.run(["systemd-analyze", "verify", str(unit)], capture_output=True, text=True, timeout=60)
    assert [line for line in process.stderr.splitlines() if unit.name in line] == []


@pytest.mark.parametrize("name", ["glassraft@.service", "glassraft-worker.service"])
def test_unit_keeps_its_state_directory_private(name: str) -> None:
    assert "StateDirectoryMode=0700" in (DEPLOY / name).read_text(encoding="utf-8").splitlines()


def test_worker_unit_keeps_grace_period_and_survives_killed_job_process() -> None:
    text = (DEPLOY / "glassraft-worker.service").read_text(encoding="utf-8")
    settings = dict(re.findall(r"^(\w+)=(.*)", text, re.MULTILINE))
    assert (settings["KillMode"], settings["OOMPolicy"]) == ("mixed", "continue")
    [grace_s] = re.findall(r"--grace (\d+)", settings["ExecStart"])
    assert int(settings["TimeoutStopSec"]) > int(grace_s)


def test_reboot_stops_worker_before_node() -> None:
    """systemd stops units in the reverse of their start order, and a draining worker must still report its jobs."""
    text = (DEPLOY / "glassraft@.service").read_text(encoding="utf-8")
    assert re.findall(r"^Before=(.*)", text, re.MULTILINE) == ["glassraft-worker.service"]


@pytest.mark.parametrize("name", ["config.json", "kubernetes.yaml", "../docs/how-to/deployment.md"])
def test_deployed_nodes_do_not_log_heartbeats(name: str) -> None:
    assert '"log_heartbeats": false' in (DEPLOY / name).read_text(encoding="utf-8")


def test_container_config_loads_and_matches_compose_file() -> None:
    config = load(DEPLOY / "config.json")
    services = (DEPLOY / "compose.yaml").read_text(encoding="utf-8")
    for member in config.nodes:
        assert f"hostname: {member.host}\n" in services
        assert f'"--id", "{member.id}"' in services
    assert json.loads((DEPLOY / "config.json").read_text())["secrets"] == "secrets.json"


def test_systemd_unit_does_not_restart_node_that_needs_an_operator() -> None:
    """A full disk and an address that is not up yet can clear by themselves, so those statuses do cause a restart."""
    text = (DEPLOY / "glassraft@.service").read_text(encoding="utf-8")
    assert re.findall(r"^RestartPreventExitStatus=(.*)", text, re.MULTILINE) == [str(node.EXIT_REJECTED)]


def test_containers_start_again_after_a_reboot() -> None:
    """A node exits with 0 when its host shuts down, so `on-failure` would leave it stopped."""
    services = (DEPLOY / "compose.yaml").read_text(encoding="utf-8")
    assert re.findall(r"^ +restart: (.*)", services, re.MULTILINE) == ["unless-stopped"] * 2  # nodes and worker


def test_only_one_service_builds_the_image() -> None:
    """Compose builds services concurrently, and a second export of the same tag can fail."""
    shared, services = (DEPLOY / "compose.yaml").read_text(encoding="utf-8").split("\nservices:\n")
    assert ("build:" in shared, services.count("build:")) == (False, 1)
    assert "pull_policy: never" in shared
