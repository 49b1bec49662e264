"""Tests of deploy/kubernetes.yaml: its schema, and its commands, environment and probes in imitations of pods."""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.package.hosts import Process
from tests.package.pods import NETWORK, PodNetwork, can_create_pods
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough

OLDEST_KUBERNETES = "1.31"
NODE_IDS = (1, 2, 3)
TASKS = "from glassraft import task\n\n@task\ndef double(number: int) -> int:\n    return 2 * number\n"

WAIT_FOR_STATUS = """
import contextlib, http.client, sys, time
address, path, status = sys.argv[1:]
while True:
    with contextlib.suppress(OSError, http.client.HTTPException):
        connection = http.client.HTTPConnection(address, timeout=5)
        connection.request("GET", path)
        if connection.getresponse().status == int(status):
            break
    time.sleep(0.1)
"""


class Manifest(NamedTuple):
    config_map: dict[str, Any]
    service: dict[str, Any]
    nodes: dict[str, Any]
    disruption_budget: dict[str, Any]
    workers: dict[str, Any]


@cache
def manifest() -> Manifest:
    import yaml  # The default test run imports this module too, but does not install PyYAML.

    return Manifest(*yaml.safe_load_all((ROOT / "deploy" / "kubernetes.yaml").read_text(encoding="utf-8")))


def container_of(workload: dict[str, Any]) -> Any:
    return workload["spec"]["template"]["spec"]["containers"][0]


def host_name(id: int) -> str:
    """Return the name that Kubernetes gives to a pod of the StatefulSet."""
    metadata, spec = manifest().nodes["metadata"], manifest().nodes["spec"]
    return f"{metadata['name']}-{id}.{spec['serviceName']}.{metadata['namespace']}.svc.cluster.local"


class Kubelet:
    """Starts and probes the manifest's containers. It restarts none, so a process that exits fails the test."""

    def __init__(self, network: PodNetwork, entry_point: Path, secrets: str) -> None:
        self._entry_point = str(entry_point)
        self.network = network
        self.config_map = dict(manifest().config_map["data"])
        self._secret = {"secrets.json": secrets, "apps": f"apps:{json.loads(secrets)['apps']['secret']}"}

    def start_node(self, id: int, address: int) -> Process:
        pod = self.network.add(host_name(id), address)
        config = json.loads(self.config_map["config.json"].replace('"/data/', '"volume/'))
        config["disk"] = {"min_free_bytes": 0, "min_free_percent": 0}  # the test's disk may be nearly full
        (pod.directory / "config.json").write_text(json.dumps(config))
        return self._start_container(host_name(id), manifest().nodes, id)

    def start_worker(self) -> Process:
        (self.network.add("worker", 100).directory / "reports.py").write_text(TASKS)
        return self._start_container("worker", manifest().workers)

    def wait_for_probe(self, probe: str, status: int = 200) -> None:
        request = container_of(manifest().nodes)[probe]["httpGet"]
        for name in map(host_name, NODE_IDS):
            address = f"{NETWORK}{self.network.addresses[name]}:{request['port']}"
            arguments = address, request["path"], str(status)
            self.network.pods[name].run(sys.executable, "-S", "-c", WAIT_FOR_STATUS, *arguments)

    def exec(self, name: str, command: str) -> str:
        """Run a `glassraft` command in a pod, as `kubectl exec` does."""
        return self.network.pods[name].run(self._entry_point, *command.split()).strip()

    def _start_container(self, name: str, workload: dict[str, Any], index: int = 0) -> Process:
        pod, container = self.network.pods[name], container_of(workload)
        pod.environment |= {variable["name"]: self._read_variable(variable, index) for variable in container["env"]}
        arguments = [
            re.sub(r"\$\((\w+)\)", lambda match: pod.environment[match[1]], each) for each in container["args"]
        ]
        return pod.start(self._entry_point, *arguments)

    def _read_variable(self, variable: dict[str, Any], index: int) -> Any:
        match variable.get("valueFrom"):
            case {"fieldRef": {"fieldPath": "metadata.labels['apps.kubernetes.io/pod-index']"}}:
                return str(index)
            case {"configMapKeyRef": {"name": "glassraft", "key": key}}:
                return self.config_map[key]
            case {"secretKeyRef": {"name": "glassraft", "key": key}}:
                return self._secret[key]
        return variable["value"]


@pytest.fixture
def kubelet(bin_dir: Path, tmp_path: Path) -> Iterator[Kubelet]:
    if not can_create_pods():
        pytest.skip("network namespaces need Linux, root and iproute2")
    secrets = tmp_path / "secrets.json"
    subprocess.run([bin_dir / "glassraft", "secrets", secrets], cwd=tmp_path, check=True)
    with closing(PodNetwork(tmp_path)) as network:
        yield Kubelet(network, bin_dir / "glassraft", secrets.read_text())


def test_manifest_matches_oldest_and_newest_schema() -> None:
    from kubernetes_validate.utils import ValidationError, latest_version, validate

    for version in (OLDEST_KUBERNETES, latest_version()):
        for resource in manifest():
            validate(resource, version, strict=True)
        with pytest.raises(ValidationError):
            validate(manifest().nodes | {"spec": manifest().nodes["spec"] | {"misspelt": 1}}, version, strict=True)


def test_nodes_start_and_get_their_names_before_any_is_ready() -> None:
    nodes, service = manifest().nodes["spec"], manifest().service["spec"]
    assert nodes["podManagementPolicy"] == "Parallel"
    assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
    assert nodes["serviceName"] == manifest().service["metadata"]["name"]
    labels = nodes["template"]["metadata"]["labels"]
    assert service["selector"] == manifest().disruption_budget["spec"]["selector"]["matchLabels"] == labels
    assert tuple(nodes["ordinals"]["start"] + index for index in range(nodes["replicas"])) == NODE_IDS


@pytest.mark.lengthy
def test_nodes_and_worker_wait_until_names_resolve_and_recover_after_all_addresses_change(kubelet: Kubelet) -> None:
    worker = kubelet.start_worker()
    for node in [kubelet.start_node(id, address=id) for id in NODE_IDS]:
        node.wait_for("is waiting for")
    worker.wait_for(host_name(1))
    kubelet.wait_for_probe("startupProbe")
    kubelet.wait_for_probe("readinessProbe", 503)

    kubelet.network.publish()
    kubelet.wait_for_probe("readinessProbe")
    job = kubelet.exec("worker", "submit double 1")
    assert kubelet.exec("worker", f"result {job}") == "2"

    unused, exchanged = (11, 12, 13), (12, 13, 11)
    for addresses in (unused, exchanged):
        for id in NODE_IDS:
            kubelet.network.remove(host_name(id))
        for id, address in zip(NODE_IDS, addresses, strict=True):
            kubelet.start_node(id, address)
        kubelet.wait_for_probe("livenessProbe")
        kubelet.network.publish()
        kubelet.wait_for_probe("readinessProbe")
        assert kubelet.exec("worker", f"result {job}") == "2"
        assert kubelet.exec("worker", "submit double 21 --wait") == "42"
    worker.stop()


@pytest.mark.lengthy
def test_bootstrap_survives_wrongly_resolved_names_and_node_that_lost_its_volume_joins_again(kubelet: Kubelet) -> None:
    kubelet.network.publish({host_name(id): id % 3 + 1 for id in NODE_IDS})
    for node in [kubelet.start_node(id, address=id) for id in NODE_IDS]:
        node.wait_for("is waiting for")
    kubelet.network.publish()
    kubelet.wait_for_probe("readinessProbe")

    volume = kubelet.network.pods[host_name(2)].directory / "volume"
    kubelet.network.remove(host_name(2))
    shutil.rmtree(volume)
    kubelet.start_node(2, address=12).wait_for("already bootstrapped without this new n2")

    kubelet.exec(host_name(1), "cluster remove 2")
    kubelet.config_map["start-option"] = f"--join={host_name(1)}:7401"
    kubelet.network.remove(host_name(2))
    node = kubelet.start_node(2, address=22)
    kubelet.wait_for_probe("startupProbe")
    kubelet.network.publish()
    node.wait_for("joined the cluster as a voting member")

    kubelet.config_map = dict(manifest().config_map["data"])
    kubelet.network.remove(host_name(2))
    kubelet.start_node(2, address=32)
    kubelet.network.publish()
    kubelet.wait_for_probe("readinessProbe")
