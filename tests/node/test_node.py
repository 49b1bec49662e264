"""Tests of node.py as a process: startup, startup errors, serving, shutdown and restart."""

import json
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import time
import xmlrpc.client
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import pytest

from glassraft.config import Config, load
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.node_identity import read_identity_from_file
from tests.node.conftest import RunNode
from tests.node.in_process import fail_to_start
from tests.node.node_process import ROOT, NodeProcess
from tests.support.live_cluster import PortAllocator, eventually, write_config

pytestmark = pytest.mark.thorough

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such signals")
TIMEOUT_S = 20.0
EXIT_REJECTED, EXIT_PORT_IN_USE, EXIT_DISK_FAILED = 2, 3, 4


def fail_with_one_line(config: Config, *options: str) -> tuple[int, str]:
    """Start n1, assert that it prints a single line of errors, and return the exit status and that line."""
    status, errors = fail_to_start(config, *options)
    assert errors.startswith("n1: "), errors
    assert errors.count("\n") == 1, errors
    return status, errors


@pytest.fixture(scope="module")
def stopped_node(ports: PortAllocator, tmp_path_factory: pytest.TempPathFactory) -> Config:
    """The configuration of a node that was started with `--new abc123` and then stopped."""
    config = write_config(tmp_path_factory.mktemp("stopped"), ports.take(1))
    with closing(NodeProcess(config, "--new", "abc123")) as node:
        assert node.wait_until_serving().stop() == 0
    return config


@pytest.fixture
def used_config(stopped_node: Config, tmp_path: Path) -> Config:
    """The configuration of a copy of `stopped_node` and its files."""
    return load(shutil.copytree(stopped_node.path.parent, tmp_path / "used") / "config.json")


# Single-node operation


def test_single_node_serves_whole_job_lifecycle(shared_node: NodeProcess, own_queue: str) -> None:
    job = shared_node.submit(args=[1], queue=own_queue)
    taken = shared_node.call("Take", "", 1, 1, "w1", json.dumps([own_queue]), 1, 30_000, 0)
    [leased] = json.loads(taken["jobs"])
    assert leased["id"] == job
    assert shared_node.call("Complete", job, leased["token"], "7") == {"state": "succeeded"}
    [done] = json.loads(shared_node.call("Wait", json.dumps([job]), 1000)["jobs"])
    assert done == {"id": job, "state": "succeeded", "result": 7, "task": leased["task"]}


def test_files_record_node_and_cluster_identity(used_config: Config) -> None:
    identity = read_identity_from_file(used_config.raft_file(1))
    assert identity is not None
    assert (identity.node_id, identity.cluster) == (1, used_config.cluster)
    assert re.fullmatch(rf"{LATEST_STATE_MACHINE_VERSION}-[0-9a-f]{{32}}-abc123", identity.cluster_id)


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_memory_is_released_after_large_calls(config: Config, run_node: RunNode) -> None:
    """The connections stay open, so their threads must not retain the memory either."""
    node = run_node(config, "--new").wait_until_leader()
    address = config.node(1)
    too_large = json.dumps({"task": "t", "args": ["x" * 8 * 1024 * 1024]})

    def rss_kib() -> int:
        status = Path(f"/proc/{node.process.pid}/status").read_text()
        return int(re.findall(r"VmRSS:\s*(\d+) kB", status)[0])

    before = rss_kib()
    with ExitStack() as stack:
        for _ in range(6):
            client = stack.enter_context(closing(Connection(address.host, address.port)))
            with pytest.raises(Fault, match="the limit is 4,194,304"):
                client.call("Submit", "", 0, 0, too_large, timeout_s=TIMEOUT_S)
        eventually(lambda: rss_kib() < before + 16 * 1024)


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_peak_memory_is_bounded_under_concurrent_large_calls(config: Config, run_node: RunNode) -> None:
    """Without a limit, eight threads that send 20 MiB each could grow a node to 500 MB."""
    node = run_node(config, "--new").wait_until_leader()
    address = config.node(1)
    too_large = json.dumps({"task": "t", "args": ["x" * 8 * 1024 * 1024]})

    def send() -> None:
        with closing(Connection(address.host, address.port)) as client:
            for _ in range(2):
                with pytest.raises(Fault, match="the limit is 4,194,304"):
                    client.call("Submit", "", 0, 0, too_large, timeout_s=TIMEOUT_S)

    with ThreadPoolExecutor(8) as threads:
        for each in [threads.submit(send) for _ in range(8)]:
            each.result()
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    peak_kib, now_kib = (int(re.findall(rf"{name}:\s*(\d+) kB", status)[0]) for name in ("VmHWM", "VmRSS"))
    assert peak_kib < now_kib + 10 * 8 * 1024


# Stopping


@pytest.mark.lengthy
@posix_only
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_signal_stops_node_cleanly(config: Config, run_node: RunNode, number: signal.Signals) -> None:
    node = run_node(config, "--new").wait_until_leader()
    node.submit()
    started = time.monotonic()
    node.signal(number)
    assert node.wait_for_status_and_errors() == (0, "")
    assert time.monotonic() - started < 3.0
    assert node.process.stdout is not None
    assert node.process.stdout.read() == "", "on a pipe, a node prints only that it serves"
    last = node.events()[-1]
    assert (last["event"], last["reason"]) == ("stop", f"stopped by {number.name}")
    with closing(sqlite3.connect(config.queue_file(1))) as connection:
        assert connection.execute("SELECT applied_index FROM applied").fetchone()[0] == 2


@posix_only
def test_shutdown_ends_long_polls(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").wait_until_leader()
    job = node.submit(queue="other")
    with start_long_poll(config, "Take") as take, start_long_poll(config, "Wait", job) as wait:
        assert take.stdout is not None
        assert wait.stdout is not None
        assert take.stdout.readline() == wait.stdout.readline() == "calling\n"
        node.signal(signal.SIGTERM)
        assert node.wait_for_exit() == 0
        # A call still in transit finds its connection closed. A call that had not started waiting gets fault 8 too.
        assert take.stdout.read().strip() in ("fault 8", "broken")
        assert wait.stdout.read().strip() in ("[]", "fault 8", "broken")


def start_long_poll(config: Config, *arguments: str) -> "subprocess.Popen[str]":
    """Start a client process that makes a long-polling call and prints the outcome."""
    command = [sys.executable, "-c", LONG_POLL_SCRIPT, str(config.node(1)), *arguments]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


LONG_POLL_SCRIPT = """
import http.client, sys, xmlrpc.client
proxy = xmlrpc.client.ServerProxy(f"http://{sys.argv[1]}/RPC2")
proxy.Ping()
print("calling", flush=True)
try:
    if sys.argv[2] == "Take":
        print(proxy.Take("", 1, 1, "w1", '["default"]', 1, 30000, 30000)["jobs"])
    else:
        print(proxy.Wait(f'["{sys.argv[3]}"]', 30000)["jobs"])
except xmlrpc.client.Fault as fault:
    print("fault", fault.faultCode)
except (OSError, http.client.HTTPException):
    print("broken")
"""


def test_even_node_count_prints_warning(ports: PortAllocator, tmp_path: Path, run_node: RunNode) -> None:
    """cluster.py prints the same warning, but many operators start nodes without it."""
    node = run_node(write_config(tmp_path, ports.take(2)), "--new")
    eventually(lambda: "n1: 2 nodes tolerate no more failures than 1" in node.errors)


@posix_only
def test_second_signal_exits_despite_stalled_client(config: Config, run_node: RunNode) -> None:
    """A stalled client prolongs the graceful shutdown that the first signal starts."""
    node = run_node(config, "--new").wait_until_leader()
    with node.open_socket() as stalled:
        stalled.sendall(b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nhalf")
        node.signal(signal.SIGTERM)
        with suppress(ProcessLookupError):
            for _ in range(100):
                node.signal(signal.SIGTERM)
                time.sleep(0.002)
        assert node.wait_for_exit() in (0, 128 + signal.SIGTERM)


def test_killed_node_keeps_its_jobs_after_restart(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").wait_until_leader()
    jobs = [node.submit(args=[n]) for n in range(5)]
    before = node.state()
    node.process.kill()
    node.wait_for_exit()
    node = run_node(config).wait_until_leader()
    after = node.state()
    assert after["term"] == before["term"] + 1
    assert after["last_log_index"] == before["last_log_index"] + 1
    found = json.loads(node.call("List", "{}", False)["jobs"])
    assert [job["id"] for job in found] == jobs[::-1]
    names = [event["event"] for event in node.events()]
    assert names.count("start") == 2
    assert "stop" not in names


def test_unsupervised_node_ignores_stdin_eof(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").wait_until_leader()
    node.close_stdin()
    assert node.submit()
    assert node.process.poll() is None


def test_supervised_node_exits_on_stdin_eof(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new", "--supervised").wait_until_serving()
    node.close_stdin()
    assert node.wait_for_status_and_errors() == (0, "")
    assert node.events()[-1]["reason"] == "the program that started it has ended"


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux notifies a process of its parent's death")
def test_supervised_node_exits_with_parent_even_if_stdin_stays_open(config: Config, tmp_path: Path) -> None:
    """The parent is killed with SIGKILL while a third process holds the write end of the node's stdin."""
    parent = (
        "import subprocess, sys, time\n"
        "node = subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE, stdout=subprocess.PIPE)\n"
        "node.stdout.readline()\n"
        "holder = subprocess.Popen(['sleep', '60'], stdout=node.stdin.fileno())\n"
        "print(node.pid, holder.pid, flush=True)\n"
        "time.sleep(60)\n"
    )
    command = [sys.executable, str(ROOT / "node.py"), "--id", "1", "--config", str(config.path)]
    with subprocess.Popen(
        [sys.executable, "-c", parent, *command, "--new", "--supervised"], stdout=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout is not None
        node, holder = map(int, process.stdout.readline().split())
        process.kill()
    try:
        eventually(lambda: not Path(f"/proc/{node}").exists() or "Z" in process_state(node))
    finally:
        with suppress(ProcessLookupError):
            subprocess.run(["kill", "-9", str(holder)], check=False)


def process_state(pid: int) -> str:
    """Return a process's state from /proc, or "Z" if the process is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except OSError:
        return "Z"


# Startup errors


def test_new_option_does_not_overwrite_existing_files(used_config: Config) -> None:
    status, errors = fail_with_one_line(used_config, "--new")
    assert status == EXIT_REJECTED
    assert "must not overwrite it" in errors


def test_first_start_without_new_option_is_rejected(config: Config, run_node: RunNode) -> None:
    status, errors = run_node(config).wait_for_status_and_errors()
    assert status == EXIT_REJECTED
    [line] = errors.splitlines()
    assert line.startswith("n1: ")
    assert "start it with --new" in line
    assert not config.raft_file(1).exists()


def test_start_with_missing_raft_file_is_rejected(used_config: Config) -> None:
    used_config.raft_file(1).unlink()
    status, errors = fail_with_one_line(used_config)
    assert status == EXIT_REJECTED
    assert "no other node has a copy" in errors


def test_start_with_changed_member_list_is_rejected(used_config: Config, ports: PortAllocator) -> None:
    other = write_config(used_config.path.parent, [used_config.node(1).port, *ports.take(2)])
    status, errors = fail_with_one_line(other)
    assert status == EXIT_REJECTED
    assert "was created for 1 nodes" in errors
    assert "Editing the member list can lose committed entries" in errors


@pytest.mark.lengthy
def test_equivalent_address_spelling_is_accepted(config: Config, run_node: RunNode) -> None:
    """Operators may respell an address in config.json without meaning a different node."""
    for host in ("localhost", "LocalHost"):
        text = config.path.read_text().replace("127.0.0.1", host).replace("localhost", host)
        config.path.write_text(text)
        run_node(config, "--new-once").wait_until_serving().stop()


def test_start_with_damaged_file_is_rejected(used_config: Config) -> None:
    used_config.raft_file(1).write_bytes(b"x" * 10_000)
    status, errors = fail_with_one_line(used_config)
    assert status == EXIT_REJECTED
    assert "is damaged" in errors


def test_start_with_newer_state_machine_version_is_rejected(used_config: Config) -> None:
    """Once all nodes have been upgraded, they cannot be downgraded."""
    with closing(sqlite3.connect(used_config.queue_file(1))) as queue, queue:
        queue.execute("UPDATE applied SET machine_version = 99")
    checksum_file_path(used_config.queue_file(1)).unlink()  # otherwise the edit counts as damage
    status, errors = fail_with_one_line(used_config)
    assert status == EXIT_REJECTED
    assert (
        "the cluster uses state machine version 99, "
        f"but this node supports only up to {LATEST_STATE_MACHINE_VERSION}: upgrade Glassraft" in errors
    )


def test_second_process_for_same_node_is_rejected(shared_node: NodeProcess) -> None:
    status, errors = fail_with_one_line(shared_node.config)
    assert status == EXIT_REJECTED
    assert "is in use by another process: stop that node first" in errors
    assert shared_node.submit()


def test_port_in_use_fails_with_one_line_error(used_config: Config) -> None:
    with socket.create_server((used_config.node(1).host, used_config.node(1).port)):
        status, errors = fail_with_one_line(used_config)
    assert status == EXIT_PORT_IN_USE
    assert f"port {used_config.node(1).port} on 127.0.0.1 is in use: stop the process that is using it" in errors


@pytest.mark.parametrize(
    ("change", "says"),
    [
        (lambda text: text[:-3], "config.json"),
        (lambda text: text.replace('"nodes"', '"nodez"'), "nodez"),
        (lambda text: text.replace('"port": ', '"port": -'), "port"),
    ],
    ids=["not JSON", "unknown key", "no port"],
)
def test_invalid_config_fails_with_one_line_error(config: Config, change: Callable[[str], str], says: str) -> None:
    config.path.write_text(change(config.path.read_text()))
    status, errors = fail_with_one_line(config, "--new")
    assert status == EXIT_REJECTED
    assert says in errors


def test_unknown_node_id_is_rejected(config: Config) -> None:
    status, errors = fail_to_start(config, "--new", id=9)
    assert status == EXIT_REJECTED
    assert errors.startswith("n9: ")
    assert "there is no node with ID 9; the IDs are 1" in errors


def test_missing_config_fails_with_one_line_error(config: Config) -> None:
    config.path.unlink()
    status, errors = fail_with_one_line(config)
    assert status == EXIT_REJECTED
    assert str(config.path) in errors


def test_unusable_data_directory_fails_with_one_line_error(ports: PortAllocator, tmp_path: Path) -> None:
    (tmp_path / "file").write_text("in the way")
    config = write_config(tmp_path, ports.take(1), folders={"data": "file/data", "logs": "logs"})
    status, errors = fail_with_one_line(config, "--new")
    assert status == EXIT_DISK_FAILED
    assert "choose another data directory" in errors


@pytest.mark.lengthy
@posix_only
def test_full_disk_stops_node_without_losing_acknowledged_jobs(used_config: Config, run_node: RunNode) -> None:
    """A file size limit simulates the full disk."""
    node = run_node(used_config, preexec_fn=limit_file_size).wait_until_leader()
    acknowledged = []
    with suppress(ConnectionFailed, Fault):
        for n in range(1_000):
            acknowledged.append(node.submit(args=[n, "x" * 20_000]))
    status, errors = node.wait_for_status_and_errors()
    assert status == EXIT_DISK_FAILED, errors
    last = errors.strip().splitlines()[-1]
    assert last.startswith("n1: ")
    assert "check the free disk space and the permissions" in last
    assert 0 < len(acknowledged) < 1_000
    restarted = run_node(used_config).wait_until_leader()
    page = restarted.call("List", '{"limit": 1000}', False)
    found = [job["id"] for job in json.loads(page["jobs"])]
    assert found[::-1][: len(acknowledged)] == acknowledged
    assert len(found) - len(acknowledged) <= 1, "only the submission in flight may be stored unacknowledged"


def limit_file_size() -> None:
    """Limit the size of files to 6 MiB. This runs in the node's process before node.py starts."""
    import resource

    resource.setrlimit(resource.RLIMIT_FSIZE, (6 << 20, resource.RLIM_INFINITY))


# Serving


def test_stdlib_client_can_call_node(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").wait_until_leader()
    with xmlrpc.client.ServerProxy(f"http://{config.node(1)}/RPC2") as proxy:
        job = str(proxy.Submit("", 1, 1, '{"task": "nothing"}')["job"])  # type: ignore[index,call-overload]
        ping, state = proxy.Ping(), proxy.State(0)
        assert ping["role"] == state["role"] == "leader"  # type: ignore[index,call-overload]
        wanted = {"id", "role", "term", "voted_for", "leader_id", "commit_index", "last_applied", "pid"}
        wanted |= {"last_log_index", "last_log_term", "first_log_index", "peers", "members", "seq", "clock"}
        assert wanted <= set(state)  # type: ignore[arg-type]
        assert json.loads(proxy.Get(job)["job"])["id"] == job  # type: ignore[index,call-overload,arg-type]
        assert json.loads(proxy.List()["jobs"])[0]["id"] == job  # type: ignore[index,call-overload,arg-type]
        assert json.loads(proxy.Stats(True)["stats"])["states"]["ready"] == 1  # type: ignore[index,call-overload,arg-type]
        assert len(proxy.system.listMethods()) > 15  # type: ignore[arg-type]


def test_events_rpc_resumes_from_cursor(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").wait_until_leader()
    first = node.call("Events", 0)
    events = json.loads(first["events"])
    assert first["next"] == events[-1]["seq"]
    node.submit()
    later = eventually(lambda: json.loads(node.call("Events", first["next"])["events"]))
    assert later[0]["seq"] == first["next"] + 1
    assert "append" in [event["event"] for event in later]


@pytest.mark.parametrize(
    "request_bytes",
    [
        b"",
        b"\0" * 100,
        b"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        b"POST /RPC2 HTTP/1.1\r\nHost: x\r\n\r\n",
        b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: 999999999\r\n\r\n",
        b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n<xml>",
        b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: 50\r\n\r\nhalf",
        b"POST /RPC2 HTTP/1.1\r\nHost: x",
    ],
)
def test_node_keeps_serving_after_invalid_or_stalled_request(shared_node: NodeProcess, request_bytes: bytes) -> None:
    with shared_node.open_socket() as stalled:
        stalled.sendall(request_bytes)
        assert shared_node.submit(), "another client is served while this one stalls"
    assert shared_node.submit()


def test_queue_file_is_readable_with_sqlite_while_node_runs(shared_node: NodeProcess) -> None:
    job = shared_node.submit(task="count", args=[1, 2])
    query = "SELECT task, state, args FROM jobs JOIN arguments ON job = id WHERE task = 'count'"
    with closing(sqlite3.connect(shared_node.config.queue_file(1))) as connection:
        assert eventually(lambda: connection.execute(query).fetchone()) == ("count", "ready", "[1,2]")
        connection.execute("BEGIN")
        connection.execute("SELECT * FROM jobs").fetchall()
        assert shared_node.submit() != job, "a reader's open transaction must not block the node"
