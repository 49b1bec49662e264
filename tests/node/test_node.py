"""Tests of node.py as a process: startup, startup errors, serving, shutdown and restart."""

import json
import re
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

from glassraft.config import Config
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.faults import Fault
from glassraft.storage.identity import read_identity
from tests.node.conftest import RunNode
from tests.node.node_process import ROOT, Hand
from tests.support.live_cluster import Ports, eventually, write_config

POSIX = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such signals")
PATIENCE_S = 20.0
REFUSED, PORT_IN_USE, DISK_FAILED = 2, 3, 4


def one_line(hand: Hand) -> tuple[int, str]:
    """Wait for the node to exit, assert that its stderr is a single line, and return the status and that line."""
    status, errors = hand.end_with_errors()
    assert errors.startswith("n1: "), errors
    assert errors.count("\n") == 1, errors
    return status, errors


# Single-node operation


def test_a_lone_node_works_alone(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    job = node.submit(args=[1])
    taken = node.call("Take", "", 1, 1, "w1", '["default"]', 1, 30_000, 0)
    [leased] = json.loads(taken["jobs"])
    assert leased["id"] == job
    assert node.call("Complete", job, leased["token"], "7") == {"state": "succeeded"}
    [done] = json.loads(node.call("Wait", json.dumps([job]), 1000)["jobs"])
    assert done == {"id": job, "state": "succeeded", "result": 7}
    assert node.stop() == 0 or sys.platform == "win32"


def test_its_files_say_whose_they_are(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new", "abc123").serves().stop()
    identity = read_identity(config.raft_file(1))
    assert identity is not None
    assert (identity.node_id, identity.cluster) == (1, config.cluster)
    assert re.fullmatch(rf"{VERSION}-[0-9a-f]{{32}}-abc123", identity.cluster_id)


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.thorough
def test_it_does_not_keep_the_memory_of_large_calls(config: Config, run_node: RunNode) -> None:
    """The connections stay open, so their threads must not retain the memory either."""
    node = run_node(config, "--new").leads()
    address = config.node(1)
    too_large = json.dumps({"task": "t", "args": ["x" * 8 * 1024 * 1024]})

    def kib() -> int:
        status = Path(f"/proc/{node.process.pid}/status").read_text()
        return int(re.findall(r"VmRSS:\s*(\d+) kB", status)[0])

    before = kib()
    with ExitStack() as stack:
        for _ in range(6):
            client = stack.enter_context(closing(Connection(address.host, address.port)))
            with pytest.raises(Fault, match="the limit is 262,144"):
                client.call("Submit", "", 0, 0, too_large, timeout_s=PATIENCE_S)
        eventually(lambda: kib() < before + 16 * 1024)


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_its_memory_is_bounded_however_many_send_large_calls(config: Config, run_node: RunNode) -> None:
    """Without a limit, eight threads that send 20 MiB each could grow a node to 500 MB."""
    node = run_node(config, "--new").leads()
    address = config.node(1)
    too_large = json.dumps({"task": "t", "args": ["x" * 8 * 1024 * 1024]})

    def send() -> None:
        with closing(Connection(address.host, address.port)) as client:
            for _ in range(3):
                with pytest.raises(Fault, match="the limit is 262,144"):
                    client.call("Submit", "", 0, 0, too_large, timeout_s=PATIENCE_S)

    with ThreadPoolExecutor(8) as threads:
        for each in [threads.submit(send) for _ in range(8)]:
            each.result()
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    peak_kib, now_kib = (int(re.findall(rf"{name}:\s*(\d+) kB", status)[0]) for name in ("VmHWM", "VmRSS"))
    assert peak_kib < now_kib + 10 * 8 * 1024


# Stopping


@POSIX
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_it_cleanly(config: Config, run_node: RunNode, number: signal.Signals) -> None:
    node = run_node(config, "--new").leads()
    node.submit()
    began = time.monotonic()
    node.signal(number)
    assert node.end_with_errors() == (0, "")
    assert time.monotonic() - began < 3.0
    last = node.events()[-1]
    assert (last["event"], last["reason"]) == ("stop", f"stopped by {number.name}")
    with closing(sqlite3.connect(config.queue_file(1))) as connection:
        assert connection.execute("SELECT applied_index FROM applied").fetchone()[0] == 2


@POSIX
def test_whoever_waits_is_told_that_it_stops(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    job = node.submit(queue="other")
    with open_call(config, "Take") as take, open_call(config, "Wait", job) as wait:
        assert take.stdout is not None
        assert wait.stdout is not None
        assert take.stdout.readline() == wait.stdout.readline() == "calling\n"
        node.signal(signal.SIGTERM)
        assert node.end() == 0
        # A call still in transit finds its connection closed. A call that had not started waiting gets fault 8 too.
        assert take.stdout.read().strip() in ("fault 8", "broken")
        assert wait.stdout.read().strip() in ("[]", "fault 8", "broken")


def open_call(config: Config, *words: str) -> "subprocess.Popen[str]":
    """Start a client process that makes a long-polling call and prints the outcome."""
    command = [sys.executable, "-c", CALLER, str(config.node(1)), *words]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


CALLER = """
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


def test_it_says_what_is_probably_not_meant(ports: Ports, tmp_path: Path, run_node: RunNode) -> None:
    """cluster.py prints the same warning, but many operators start nodes without it."""
    node = run_node(write_config(tmp_path, ports.take(2)), "--new")
    eventually(lambda: "n1: 2 nodes tolerate no more failures than 1" in node.errors)


@POSIX
def test_a_closed_terminal_stops_it_cleanly(config: Config, run_node: RunNode) -> None:
    """Closing a terminal sends SIGHUP twice: once from the shell and once from the kernel."""
    node = run_node(config, "--new", preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL)).leads()
    node.signal(signal.SIGHUP)
    node.signal(signal.SIGHUP)
    assert node.end_with_errors() == (0, "")
    assert node.events()[-1]["reason"] == "stopped by SIGHUP"


@POSIX
def test_a_node_under_nohup_goes_on_without_its_terminal(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new", preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN)).leads()
    node.signal(signal.SIGHUP)
    node.signal(signal.SIGTERM)
    assert node.end() == 0
    assert node.events()[-1]["reason"] == "stopped by SIGTERM"


@POSIX
def test_a_second_signal_ends_it_at_once(config: Config, run_node: RunNode) -> None:
    """A stalled client prolongs the graceful shutdown that the first signal starts."""
    node = run_node(config, "--new").leads()
    with node.open_socket() as stalled:
        stalled.sendall(b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nhalf")
        node.signal(signal.SIGTERM)
        with suppress(ProcessLookupError):
            for _ in range(100):
                node.signal(signal.SIGTERM)
                time.sleep(0.002)
        assert node.end() in (0, 128 + signal.SIGTERM)


def test_a_node_killed_and_started_again_carries_on(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    jobs = [node.submit(args=[n]) for n in range(5)]
    before = node.state()
    node.process.kill()
    node.end()
    node = run_node(config).leads()
    after = node.state()
    assert after["term"] == before["term"] + 1
    assert after["last_log_index"] == before["last_log_index"] + 1
    found = json.loads(node.call("List", "{}", False)["jobs"])
    assert [job["id"] for job in found] == jobs[::-1]
    names = [event["event"] for event in node.events()]
    assert names.count("start") == 2
    assert "stop" not in names


def test_without_supervision_the_end_of_its_input_means_nothing(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    node.end_of_input()
    assert node.submit()
    assert node.process.poll() is None


def test_supervised_it_ends_with_its_input(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new", "--supervised").serves()
    node.end_of_input()
    assert node.end_with_errors() == (0, "")
    assert node.events()[-1]["reason"] == "the program that started it has ended"


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells a process of its parent's death")
def test_supervised_it_does_not_outlive_its_parent_even_if_somebody_holds_its_input(
    config: Config, tmp_path: Path
) -> None:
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
        eventually(lambda: not Path(f"/proc/{node}").exists() or "Z" in state_of(node))
    finally:
        with suppress(ProcessLookupError):
            subprocess.run(["kill", "-9", str(holder)], check=False)


def state_of(pid: int) -> str:
    """Return a process's state from /proc, or "Z" if the process is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except OSError:
        return "Z"


# Startup errors


def test_a_new_node_is_made_only_once(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").serves().stop()
    status, errors = one_line(run_node(config, "--new"))
    assert status == REFUSED
    assert "must not write over it" in errors


def test_a_node_without_files_is_refused(config: Config, run_node: RunNode) -> None:
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert "start it with --new" in errors
    assert not config.raft_file(1).exists()


def test_a_node_whose_files_are_gone_is_refused(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").serves().stop()
    config.raft_file(1).unlink()
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert "must not come back under its old id" in errors


def test_files_of_other_members_are_refused(config: Config, run_node: RunNode, ports: Ports) -> None:
    run_node(config, "--new").serves().stop()
    other = write_config(config.path.parent, [config.node(1).port, *ports.take(2)])
    status, errors = one_line(run_node(other))
    assert status == REFUSED
    assert "was made for 1 nodes" in errors
    assert "a quorum changed by hand loses what was committed" in errors


def test_its_address_may_be_written_in_another_way(config: Config, run_node: RunNode) -> None:
    """Operators may respell an address in config.json without meaning a different node."""
    for host in ("localhost", "LocalHost"):
        text = config.path.read_text().replace("127.0.0.1", host).replace("localhost", host)
        config.path.write_text(text)
        run_node(config, "--new-once").serves().stop()


def test_damaged_files_are_refused(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").serves().stop()
    config.raft_file(1).write_bytes(b"x" * 10_000)
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert "is damaged" in errors


def test_files_of_a_newer_version_of_the_machine_are_refused(config: Config, run_node: RunNode) -> None:
    """Once all nodes have been upgraded, they cannot be downgraded."""
    run_node(config, "--new").serves().stop()
    with closing(sqlite3.connect(config.queue_file(1))) as queue, queue:
        queue.execute("UPDATE applied SET machine_version = 99")
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert (
        f"the queue is at version 99 of the machine, and this program knows up to {VERSION}: update this node's"
        in errors
    )


@pytest.mark.thorough
def test_a_node_that_runs_already_is_refused(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert "is in use by another process: stop that node first" in errors
    assert node.submit()


def test_a_port_in_use_is_told(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").serves().stop()
    with socket.create_server((config.node(1).host, config.node(1).port)):
        status, errors = one_line(run_node(config))
    assert status == PORT_IN_USE
    assert f"port {config.node(1).port} on 127.0.0.1 is in use: stop the program that has it" in errors


@pytest.mark.parametrize(
    ("change", "says"),
    [
        (lambda text: text[:-3], "config.json"),
        (lambda text: text.replace('"nodes"', '"nodez"'), "nodez"),
        (lambda text: text.replace('"port": ', '"port": -'), "port"),
    ],
    ids=["not JSON", "unknown key", "no port"],
)
def test_a_bad_config_is_one_clear_line(
    config: Config, run_node: RunNode, change: Callable[[str], str], says: str
) -> None:
    config.path.write_text(change(config.path.read_text()))
    status, errors = one_line(run_node(config, "--new"))
    assert status == REFUSED
    assert says in errors


def test_an_id_that_is_not_configured_is_told(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new", id=9)
    assert node.end() == REFUSED
    assert node.errors.startswith("n9: ")
    assert "there is no node with id 9; the ids are 1" in node.errors


def test_no_config_at_all_is_told(config: Config, run_node: RunNode) -> None:
    config.path.unlink()
    status, errors = one_line(run_node(config))
    assert status == REFUSED
    assert str(config.path) in errors


def test_a_data_folder_that_cannot_be_is_told(ports: Ports, tmp_path: Path, run_node: RunNode) -> None:
    (tmp_path / "file").write_text("in the way")
    config = write_config(tmp_path, ports.take(1), folders={"data": "file/data", "logs": "logs"})
    status, errors = one_line(run_node(config, "--new"))
    assert status == DISK_FAILED
    assert "choose another data folder" in errors


@pytest.mark.thorough
@POSIX
def test_a_full_disk_stops_the_node_and_nothing_acknowledged_is_lost(config: Config, run_node: RunNode) -> None:
    """A file size limit simulates the full disk."""
    run_node(config, "--new").serves().stop()
    node = run_node(config, preexec_fn=no_large_files).leads()
    acknowledged = []
    with suppress(ConnectionFailed, Fault):
        for n in range(1_000):
            acknowledged.append(node.submit(args=[n, "x" * 20_000]))
    status, errors = node.end_with_errors()
    assert status == DISK_FAILED, errors
    last = errors.strip().splitlines()[-1]
    assert last.startswith("n1: ")
    assert "check the disk's space and permissions" in last
    assert 0 < len(acknowledged) < 1_000
    again = run_node(config).leads()
    page = again.call("List", '{"limit": 1000}', False)
    found = [job["id"] for job in json.loads(page["jobs"])]
    assert found[::-1][: len(acknowledged)] == acknowledged
    assert len(found) - len(acknowledged) <= 1, "only the one that was under way may be there beside"


def no_large_files() -> None:
    """Limit the size of files to 6 MiB. This runs in the node's process before node.py starts."""
    import resource

    resource.setrlimit(resource.RLIMIT_FSIZE, (6 << 20, resource.RLIM_INFINITY))


# Serving


def test_a_stock_client_calls_it(config: Config, run_node: RunNode) -> None:
    run_node(config, "--new").leads()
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


def test_events_go_on_where_they_were(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    first = node.call("Events", 0)
    events = json.loads(first["events"])
    assert first["next"] == events[-1]["seq"]
    node.submit()
    later = eventually(lambda: json.loads(node.call("Events", first["next"])["events"]))
    assert later[0]["seq"] == first["next"] + 1
    assert "append" in [event["event"] for event in later]


@pytest.mark.thorough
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
def test_what_is_no_call_leaves_it_serving(config: Config, run_node: RunNode, request_bytes: bytes) -> None:
    node = run_node(config, "--new").leads()
    with node.open_socket() as stalled:
        stalled.sendall(request_bytes)
        assert node.submit(), "another client is served while this one stalls"
    assert node.submit()


def test_its_queue_is_readable_with_plain_sqlite_while_it_runs(config: Config, run_node: RunNode) -> None:
    node = run_node(config, "--new").leads()
    job = node.submit(task="count", args=[1, 2])
    with closing(sqlite3.connect(config.queue_file(1))) as connection:
        row = eventually(
            lambda: connection.execute("SELECT task, state, args FROM jobs JOIN arguments ON job = id").fetchone()
        )
        assert row == ("count", "ready", "[1,2]")
        connection.execute("BEGIN")
        connection.execute("SELECT * FROM jobs").fetchall()
        assert node.submit() != job, "a reader in the middle of a transaction holds nobody up"
