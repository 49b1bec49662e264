"""Imitations of Kubernetes pods: Linux namespaces on a private bridge, with no route to any other network.

A pod resolves names only through its own hosts file. That file always has the pod's own name, as the kubelet's does,
and also the records that the test has published, which replace DNS. The namespaces end with their processes.
"""

import shlex
import shutil
import subprocess
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path

from tests.package.commands import COMMAND_TIMEOUT_S
from tests.package.hosts import Process

NETWORK = "192.0.2."
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


def can_create_pods() -> bool:
    """Return True if this user may create namespaces, and the tools are installed."""
    if not all(shutil.which(program, path=SYSTEM_PATH) for program in ("ip", "nsenter", "unshare")):
        return False
    probe = ["unshare", "--net", "--mount", "ip", "link", "add", "type", "bridge"]
    return subprocess.run(probe, env={"PATH": SYSTEM_PATH}, capture_output=True).returncode == 0


class Namespace:
    """A network and mount namespace, whose processes run in `directory`."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environment = {"PATH": SYSTEM_PATH, "PWD": str(directory)}
        self.cleanup = ExitStack()
        command = ["unshare", "--net", "--mount", "--propagation=private", "sh", "-c", "echo ready; exec cat"]
        holder = self.cleanup.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout is not None
        assert holder.stdout.readline() == b"ready\n"
        self.pid = holder.pid
        self._enter = ["nsenter", f"--target={self.pid}", "--net", "--mount", "env", f"--chdir={directory}"]

    def run(self, *command: str) -> str:
        """Run a command, check that it succeeds, and return its output."""
        result = subprocess.run(
            [*self._enter, *command], env=self.environment, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S
        )
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def run_lines(self, *lines: str) -> None:
        self.run("sh", "-ec", "\n".join(lines))

    def start(self, *command: str) -> Process:
        process = Process(shlex.join([*self._enter, *command]), self.environment, self.directory / "output.log")
        self.cleanup.callback(process.kill)
        return process


class PodNetwork:
    """The pods of one test, by host name. An address is given as its last number."""

    def __init__(self, directory: Path) -> None:
        self.pods: dict[str, Namespace] = {}
        self.addresses: dict[str, int] = {}
        self._records: dict[str, int] = {}
        self._switch = Namespace(directory)
        self._switch.run_lines("ip link add pods type bridge", "ip link set pods up")

    def add(self, name: str, address: int) -> Namespace:
        """Create a pod, without publishing its address. It has the directory of any earlier pod of that name."""
        directory = self._switch.directory / name
        directory.mkdir(exist_ok=True)
        (directory / "nsswitch.conf").write_text("hosts: files\n")
        (directory / "hosts").write_text("")
        pod = self.pods[name] = Namespace(directory)
        self.addresses[name] = address
        self._write_hosts_file(name)
        self._switch.run_lines(
            f"ip link add pod{address} type veth peer name eth0 netns {pod.pid}",
            f"ip link set pod{address} master pods up",
        )
        pod.run_lines(
            "mount --no-mtab --bind hosts /etc/hosts",
            "mount --no-mtab --bind nsswitch.conf /etc/nsswitch.conf",
            "if [ -d /run/nscd ]; then mount --no-mtab -t tmpfs none /run/nscd; fi",  # the host's name cache
            f"ip address add {NETWORK}{address}/24 dev eth0",
            f"ip link set eth0 address 02:00:00:00:00:{address:02x} up",  # ARP caches stay valid if it is reused
            "ip link set lo up",
        )
        return pod

    def remove(self, name: str) -> None:
        """Disconnect a pod and then kill it, so that, as after a host failure, no peer sees a connection close."""
        self._switch.run_lines(f"ip link delete pod{self.addresses.pop(name)}")
        self.pods.pop(name).cleanup.close()

    def publish(self, records: Mapping[str, int] | None = None) -> None:
        """Make all pods resolve names to these addresses, by default the current ones."""
        self._records = dict(records or self.addresses)
        for name in self.pods:
            self._write_hosts_file(name)

    def close(self) -> None:
        for namespace in (*self.pods.values(), self._switch):
            namespace.cleanup.close()

    def _write_hosts_file(self, name: str) -> None:
        records = {name: self.addresses[name]}
        records |= {other: address for other, address in self._records.items() if other != name}
        with (self.pods[name].directory / "hosts").open("r+") as file:  # The pod's own line never disappears.
            file.writelines(f"{NETWORK}{address} {host}\n" for host, address in records.items())
            file.truncate()
