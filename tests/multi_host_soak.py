"""A soak test of cluster operations on separate hosts: `python -m tests.multi_host_soak --minutes 60`.

It needs Linux and root. Each host is a network namespace with its own address and disk, on which the commands of the
guides in docs/how-to/ are run verbatim. Clients submit jobs and workers run them throughout, and no call may be
rejected. The cluster starts on the last release and is upgraded, secrets and TLS are enabled, a disk fills up, a host
fails permanently and is replaced, and a backup is taken and restored. At the end, every acknowledged job must exist
once and have had its effect once. This is not part of the test suite: run it before a release, and after changing how
clusters are operated.
"""

import argparse
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count, pairwise
from pathlib import Path
from typing import NamedTuple

from glassraft.auth.credentials import load_user_credentials
from glassraft.client.client import JobQueue
from glassraft.config import Config, load
from glassraft.errors import GlassraftError, OutcomeUnknown
from glassraft.evaluation.benchmarks.exactly_once import KillCounts, check_exactly_once
from glassraft.evaluation.harness.benchmark_tasks import RECORD_SIDE_EFFECT_TASK_NAME, SideEffectDatabase
from glassraft.evaluation.harness.job_audit import SubmissionOutcomes
from glassraft.jobqueue.states import UNFINISHED_STATES
from glassraft.rpc.client import Connection
from tests.released.mixed_cluster import PREVIOUS_RELEASE
from tests.support.live_cluster import eventually

ROOT = Path(__file__).resolve().parents[1]
BRIDGE = "glassraft0"
NETWORK = "10.231.7."
PORT, REHEARSAL_PORT = 7401, 7501
DISK_BYTES = 4 * 1024**3
NOBODY_UID = 65534
READY_TIMEOUT_S = 60.0
SUBMITTERS, SUBMIT_INTERVAL_S = 3, 0.15
WORKERS = 2

MOUNTS = {"opt": "/opt/glassraft", "etc": "/etc/glassraft", "var": "/var/lib/glassraft"}
"""The directories that are private to each host, and their mount points as given in the documentation."""


def run_command(*command: object, **options: object) -> str:
    """Run a command and return its output. Raise `GlassraftError` if it fails."""
    result = subprocess.run([str(part) for part in command], capture_output=True, text=True, **options)  # type: ignore[call-overload]
    if result.returncode:
        raise GlassraftError(f"{' '.join(map(str, command))}: {result.stderr or result.stdout}")
    return str(result.stdout)


class Host:
    """A network namespace with its own address and its own disk of limited size."""

    def __init__(self, id: int, directory: Path, stack: contextlib.ExitStack) -> None:
        self.id, self.address, self.name = id, f"{NETWORK}{id}", f"glassraft-m{id}"
        self.directory = directory / f"m{id}"
        self.service: subprocess.Popen[bytes] | None = None
        for part, mount_point in MOUNTS.items():
            (self.directory / part).mkdir(parents=True)
            Path(mount_point).mkdir(parents=True, exist_ok=True)
        disk = self.directory / "disk"
        with disk.open("wb") as file:
            file.truncate(DISK_BYTES)
        run_command("mkfs.ext4", "-q", disk)
        run_command("mount", "-o", "loop", disk, self.directory / "var")
        stack.callback(run_command, "umount", "--lazy", self.directory / "var")
        os.chown(self.directory / "var", NOBODY_UID, NOBODY_UID)
        run_command("ip", "netns", "add", self.name)
        stack.callback(run_command, "ip", "netns", "delete", self.name)
        interface = f"gr-m{id}"
        run_command("ip", "link", "add", interface, "type", "veth", "peer", "name", "eth0", "netns", self.name)
        stack.callback(
            run_command, "ip", "link", "delete", interface
        )  # Deleting the namespace would remove it only later.
        run_command("ip", "link", "set", interface, "master", BRIDGE, "up")
        for line in (f"addr add {self.address}/24 dev eth0", "link set eth0 up", "link set lo up"):
            run_command("ip", "-n", self.name, *line.split())
        stack.callback(self.stop)

    def wrap_command(self, *command: object) -> list[str]:
        """Return the command line that runs `command` on this host, in /etc/glassraft."""
        mounts = "".join(f'mount --bind "$0/{part}" {mount_point}\n' for part, mount_point in MOUNTS.items())
        script = f'set -e\n{mounts}cd /etc/glassraft\nexec "$@"'
        inside = ("ip", "netns", "exec", self.name, "unshare", "--mount", "sh", "-c", script)
        return [*inside, str(self.directory), *map(str, command)]

    def run(self, *command: object) -> str:
        """Run a command on this host and return its output."""
        return run_command(*self.wrap_command(*command))

    def spawn(self, *command: object) -> "subprocess.Popen[bytes]":
        """Start a process on this host as the user `nobody`."""
        user = ("setpriv", f"--reuid={NOBODY_UID}", f"--regid={NOBODY_UID}", "--clear-groups")
        with (self.directory / "journal").open("ab") as journal:
            return subprocess.Popen(
                self.wrap_command(*user, *command), stdin=subprocess.DEVNULL, stdout=journal, stderr=journal
            )

    def start(self, *command: object) -> None:
        """Start the host's service, as systemd would."""
        self.service = self.spawn(*command)

    def stop(self) -> None:
        """Stop the host's service with SIGTERM, as systemd would."""
        if self.service is not None:
            self.service.terminate()
            self.service.wait(30)

    def is_ready(self, config: Config, port: int = PORT) -> bool:
        """Return True if the host's node responds and has caught up, by the same criteria as /readyz."""
        connection = Connection(self.address, port, access=load_user_credentials(config))
        try:
            state = connection.call("State", timeout_s=2.0)
        except GlassraftError:
            return False
        finally:
            connection.close()
        return bool(state["leader_id"]) and state["last_applied"] >= state["commit_index"] > 0


class TimedSubmission(NamedTuple):
    """An acknowledged submission: its start and end times, and the stage during which it started."""

    started: float
    ended: float
    stage: str


class Load:
    """Clients that submit jobs continuously, and workers that run them."""

    def __init__(self, config: Path, sink: Path) -> None:
        self.submissions, self.calls, self.rejections = SubmissionOutcomes(), list[TimedSubmission](), list[str]()
        self.stage = "beginning"
        self._config, self._sink = config, sink
        self._marks, self._lock = count(1), threading.Lock()
        self._generation, self._is_stopped = 0, False
        """Clients reconnect with the current config.json whenever `_generation` increases."""
        self._threads = [threading.Thread(target=self._submit, daemon=True) for _ in range(SUBMITTERS)]
        self._workers: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        """Start the workers and the clients."""
        self.restart_workers()
        for thread in self._threads:
            thread.start()

    def reload_config(self) -> None:
        """Make the clients and the workers use the current config.json."""
        self._generation += 1
        self.restart_workers()

    def restart_workers(self) -> None:
        """Replace the workers one at a time."""
        old, self._workers = self._workers, []
        for number in range(WORKERS):
            command = [
                sys.executable,
                "-m",
                "glassraft.evaluation.harness.benchmark_tasks",
                "worker",
                "--cluster",
                str(self._config),
            ]
            command += ["--name", f"w{self._generation}-{number}"]
            with self._sink.with_name("workers").open("ab") as log_file:
                self._workers.append(subprocess.Popen(command, cwd=ROOT, stdout=log_file, stderr=log_file))
            if old:
                old[number].terminate()
                old[number].wait(60)

    def stop_clients(self) -> None:
        """Stop the clients and leave the workers running."""
        self._is_stopped = True
        for thread in self._threads:
            thread.join()

    def close(self) -> None:
        """Stop the workers."""
        for worker in self._workers:
            worker.terminate()
            worker.wait(60)

    def _submit(self) -> None:
        while not self._is_stopped:
            generation = self._generation
            with JobQueue(self._config, timeout_s=60.0) as queue:
                while generation == self._generation and not self._is_stopped:
                    self._submit_one(queue)
                    time.sleep(SUBMIT_INTERVAL_S)

    def _submit_one(self, queue: JobQueue) -> None:
        with self._lock:
            mark = next(self._marks)
        started, stage = time.monotonic(), self.stage
        try:
            job = queue.submit(RECORD_SIDE_EFFECT_TASK_NAME, str(self._sink), mark)
        except OutcomeUnknown:
            self.submissions.unknown.add(mark)
        except GlassraftError as error:
            self.submissions.rejected.add(mark)
            self.rejections.append(f"{stage}: {error}")
        else:
            self.submissions.acknowledged[mark] = str(job)
            self.calls.append(TimedSubmission(started, time.monotonic(), stage))

    def report(self) -> Iterator[str]:
        """Yield a line per stage with the number of jobs, the longest call and the longest gap between responses."""
        stages = dict.fromkeys(call.stage for call in self.calls)
        for stage in stages:
            calls = [call for call in self.calls if call.stage == stage]
            ends = sorted(call.ended for call in calls)
            longest_gap_s = max((after - before for before, after in pairwise(ends)), default=0.0)
            longest_s = max(call.ended - call.started for call in calls)
            yield (
                f"{stage:<28}{len(calls):>7,} jobs, longest call {longest_s:6.3f} s, "
                f"no answer for {longest_gap_s:6.3f} s"
            )


class SoakTest:
    """The hosts, the load and the operational stages that the soak test runs through."""

    def __init__(self, minutes: float, directory: Path, stack: contextlib.ExitStack) -> None:
        self._pause_s = minutes * 60 / 10
        self._directory = directory
        run_command("ip", "link", "add", BRIDGE, "type", "bridge")
        stack.callback(run_command, "ip", "link", "delete", BRIDGE)
        run_command("ip", "addr", "add", f"{NETWORK}254/24", "dev", BRIDGE)
        run_command("ip", "link", "set", BRIDGE, "up")
        self.hosts = {id: Host(id, directory, stack) for id in (1, 2, 3, 4)}
        self.members = [1, 2, 3]
        self._client_dir = directory / "client"
        self._client_dir.mkdir()
        self.config: dict[str, object] = {
            "nodes": [{"id": id, "host": f"{NETWORK}{id}", "port": PORT} for id in self.members],
            "folders": {"data": "/var/lib/glassraft/data", "logs": "/var/lib/glassraft/logs"},
            "access": "offered",  # The cluster has no secrets at first.
        }
        self._distribute_config(*self.hosts)
        self.load = Load(self._client_dir / "config.json", directory / "sink.db")
        stack.callback(self.load.close)
        with SideEffectDatabase(directory / "sink.db") as sink:
            sink.create_tables()

    def stages(self) -> Iterator[tuple[str, Callable[[], None]]]:
        """Yield the name and the function of each stage, in order."""
        yield "the last release", self._install_release
        yield "upgrade", partial(self._restart_all, upgrade=True)
        yield "rolling restart", self._restart_all
        yield "secrets and TLS offered", self._offer_secrets
        yield "secrets and TLS required", self._require_secrets
        yield "a full disk", self._fill_disk
        yield "a machine is replaced", self._replace_host
        yield "backup and restore", self._back_up_and_restore
        yield "as ever", lambda: None

    def run(self) -> None:
        """Run all stages, with a pause after each."""
        for name, stage in self.stages():
            self.load.stage = name
            started = time.monotonic()
            stage()
            if name == "the last release":
                self.load.start()
            print(f"{name}: done after {time.monotonic() - started:.0f} s", flush=True)
            time.sleep(max(0.0, self._pause_s - (time.monotonic() - started)))

    @property
    def client_config(self) -> Config:
        """The configuration that the clients use."""
        return load(self._client_dir / "config.json")

    def _distribute_config(self, *ids: int) -> None:
        """Write config.json to the given hosts and the client, and copy the secrets and certificates from host 1."""
        source = self.hosts[1].directory / "etc"
        for directory in (self._client_dir, *(self.hosts[id].directory / "etc" for id in ids)):
            (directory / "config.json").write_text(json.dumps(self.config, indent=2))
            for name in ("secrets.json", "tls"):
                if directory != source and (source / name).exists():
                    run_command("cp", "-r", source / name, directory)
        for id in ids:
            run_command("chown", "-R", f"{NOBODY_UID}:{NOBODY_UID}", self.hosts[id].directory / "etc")

    def _run_cli(self, *arguments: object) -> str:
        """Run a `glassraft` command on host 1."""
        return self.hosts[1].run("/opt/glassraft/bin/glassraft", *arguments)

    def _install_release(self) -> None:
        archive = subprocess.check_output(["git", "-C", str(ROOT), "archive", PREVIOUS_RELEASE])
        for id in self.members:
            opt = self.hosts[id].directory / "opt"
            subprocess.run(["tar", "-x", "-C", str(opt)], input=archive, check=True)
            self.hosts[id].start(*self._release_command(id), "--new")
        self._wait_until_ready(*self.members)

    def _release_command(self, id: int) -> tuple[object, ...]:
        return (sys.executable, "-B", "/opt/glassraft/node.py", "--id", id, "--config", "/etc/glassraft/config.json")

    def _install(self, id: int) -> None:
        """Install the current version as in docs/how-to/deployment.md. The wheel is built only once."""
        wheels = self._directory / "wheels"
        if not wheels.exists():
            copy = self._directory / "source"
            run_command("git", "clone", "-q", ROOT, copy)
            run_command(sys.executable, "-m", "pip", "wheel", "-q", "--no-deps", "-w", wheels, copy)
        host = self.hosts[id]
        shutil.rmtree(host.directory / "opt")
        (host.directory / "opt").mkdir()
        host.run(sys.executable, "-m", "venv", "/opt/glassraft")
        host.run("/opt/glassraft/bin/pip", "install", "-q", "--no-index", *wheels.glob("*.whl"))

    def _start_node(self, id: int, *arguments: object) -> None:
        """Start the node with the `ExecStart` command of the systemd unit."""
        unit = (ROOT / "deploy" / "glassraft@.service").read_text("utf-8")
        [line] = [line for line in unit.splitlines() if line.startswith("ExecStart=")]
        self.hosts[id].start(*line.removeprefix("ExecStart=").replace("%i", str(id)).split(), *arguments)

    def _wait_until_ready(self, *ids: int) -> None:
        for host in map(self.hosts.__getitem__, ids):
            eventually(partial(host.is_ready, self.client_config), timeout_s=READY_TIMEOUT_S)

    def _restart_all(self, *, upgrade: bool = False) -> None:
        for id in self.members:
            self.hosts[id].stop()
            if upgrade:
                self._install(id)
            self._start_node(id)
            self._wait_until_ready(id)

    def _offer_secrets(self) -> None:
        """Enable secrets and TLS without requiring them: the first step in docs/how-to/authentication.md."""
        self._run_cli("secrets", "secrets.json")
        self._run_cli("certs", "tls", "--config", "config.json")
        self.config |= {"secrets": "secrets.json", "tls": "tls", "access": "offered"}
        self._distribute_config(*self.members)
        self._restart_all()
        self.load.reload_config()

    def _require_secrets(self) -> None:
        self.config["access"] = "required"
        self._distribute_config(*self.members)
        self._restart_all()
        self.load.reload_config()

    def _fill_disk(self) -> None:
        var = self.hosts[2].directory / "var"
        free = shutil.disk_usage(var).free
        run_command("fallocate", "-l", free - 200_000_000, var / "somebody-s-logs")
        with JobQueue(self._client_dir / "config.json") as queue:
            eventually(lambda: "room on n2" in json.dumps(queue.get_cluster()), timeout_s=READY_TIMEOUT_S)
            time.sleep(self._pause_s / 3)
            (var / "somebody-s-logs").unlink()
            eventually(lambda: "room on n2" not in json.dumps(queue.get_cluster()), timeout_s=READY_TIMEOUT_S)
        self._wait_until_ready(2)

    def _replace_host(self) -> None:
        """Kill the leader's host for good. Then replace its node, as in docs/how-to/membership.md."""
        dead, new = self.hosts[3], self.hosts[4]
        self._run_cli("cluster", "lead", 3)
        assert dead.service is not None
        dead.service.kill()
        dead.service.wait()
        run_command("ip", "-n", dead.name, "link", "set", "eth0", "down")
        self._install(4)
        self._run_cli("certs", "tls", "--config", "config.json", "--node", f"4={new.address}")
        self._distribute_config(4)
        self._start_node(4, "--join", f"{NETWORK}1:{PORT}", "--host", new.address, "--port", PORT)
        self._wait_until_ready(4)
        self._run_cli("cluster", "remove", 3)
        self.members = [1, 2, 4]

    def _back_up_and_restore(self) -> None:
        """Take a backup and rehearse a restore next to the running cluster, on other ports and in another directory."""
        self._run_cli("backup", "orders.backup", "--config", "config.json")
        with JobQueue(self._client_dir / "config.json") as queue:
            known = sum(queue.stats()["states"].values())
        config = {
            **self.config,
            "nodes": [{"id": id, "host": f"{NETWORK}{id}", "port": REHEARSAL_PORT} for id in self.members],
            "folders": {"data": "/var/lib/glassraft/rehearsal", "logs": "/var/lib/glassraft/rehearsal"},
        }
        (self._client_dir / "rehearsal.json").write_text(json.dumps(config))
        shutil.copy(self.hosts[1].directory / "etc" / "orders.backup", self._client_dir)
        nodes = []
        for id in self.members:
            etc = self.hosts[id].directory / "etc"
            run_command("cp", self._client_dir / "rehearsal.json", self._client_dir / "orders.backup", etc)
            run_command("chown", "-R", f"{NOBODY_UID}:{NOBODY_UID}", etc)
            command = f"/opt/glassraft/bin/glassraft node --id {id} --config rehearsal.json --new --from orders.backup"
            nodes.append(self.hosts[id].spawn(*command.split()))
        rehearsal = load(self._client_dir / "rehearsal.json")
        try:
            for id in self.members:
                eventually(partial(self.hosts[id].is_ready, rehearsal, REHEARSAL_PORT), timeout_s=READY_TIMEOUT_S)
            with JobQueue(rehearsal.path) as queue:
                restored = sum(queue.stats()["states"].values())
            print(f"the backup had {restored:,} jobs, and the cluster {known:,} soon after it")
        finally:
            for node in nodes:
                node.terminate()
                node.wait(30)


def count_unfinished(queue: JobQueue) -> int:
    """Return the number of jobs that are waiting or running."""
    states = queue.stats()["states"]
    return sum(states[state] for state in UNFINISHED_STATES)


def main() -> int:
    """Return 0 if every guarantee held and no submission was rejected."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.multi_host_soak", description="Years of operating in an hour."
    )
    parser.add_argument("--minutes", type=float, default=60.0)
    minutes = parser.parse_args().minutes
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="glassraft-machines-")))
        directory.chmod(0o755)
        soak, started = SoakTest(minutes, directory, stack), time.monotonic()
        try:
            soak.run()
        except BaseException:
            print("\n".join(soak.load.report()))
            for host in soak.hosts.values():
                if (host.directory / "journal").exists():
                    print(host.name, (host.directory / "journal").read_text()[-2000:], file=sys.stderr)
            raise
        load = soak.load
        load.stop_clients()
        with JobQueue(soak.client_config.path) as queue, SideEffectDatabase(directory / "sink.db") as sink:
            eventually(lambda: not count_unfinished(queue), timeout_s=READY_TIMEOUT_S)
            outcome = check_exactly_once(load.submissions, queue, sink, KillCounts(), time.monotonic() - started)
        print("\n".join([*load.report(), *load.rejections[:20], *list(outcome.summary_lines())[1:]]))
        return 0 if outcome.passed and not load.rejections else 1


if __name__ == "__main__":
    sys.exit(main())
