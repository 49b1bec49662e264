"""Tests of `Supervisor`: starting, pausing, killing and stopping processes, reporting exits, and cleanup."""

import os
import signal
import subprocess
import sys
import textwrap
import threading
from pathlib import Path

import pytest

from glassraft.config import Config
from glassraft.events import read_file
from glassraft.supervisor import Supervisor, SupervisorError
from tests.cluster.cluster_process import is_running
from tests.supervisor.fake_nodes import SERVING_SCRIPT, ExitRecorder, MakeSupervisor
from tests.support.live_cluster import eventually

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no signals")

IGNORE_SIGTERM_SCRIPT = """
import signal, sys, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("n1 serves 127.0.0.1:1 (pid 1)", flush=True)
while True:
    time.sleep(60)
"""
EXIT_ON_SIGTERM_SCRIPT = """
import signal, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
print("n1 serves 127.0.0.1:1 (pid 1)", flush=True)
while True:
    time.sleep(0.05)  # If the signal arrives just before a sleep, Python runs its handler only afterwards.
"""
FAILING_SCRIPT = """
import sys
print("n1: warming up", file=sys.stderr)
sys.exit("port 7401 is in use")
"""


def test_started_nodes_become_ready_and_running(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()
    assert supervisor.statuses() == {1: "exited", 2: "exited", 3: "exited"}
    assert supervisor.node(1).last_exit is None
    supervisor.start_all()
    assert all(supervisor.wait_ready(node_id, 10) for node_id in (1, 2, 3))
    assert supervisor.statuses() == {1: "running", 2: "running", 3: "running"}
    assert supervisor.alive() == [1, 2, 3]


def test_node_is_starting_until_it_prints_ready_line(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor("import sys; sys.stdin.read()")
    supervisor.start(1)
    assert not supervisor.wait_ready(1, 0.2)
    assert supervisor.node(1).status == "starting"


def test_startup_failure_is_reported_with_last_error_line(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor(FAILING_SCRIPT)
    supervisor.start(2)
    assert not supervisor.wait_ready(2, 10)
    eventually(lambda: exits.list)
    node_exit = exits.list[0]
    assert (node_exit.name, node_exit.returncode, node_exit.ending) == ("n2", 1, None)
    assert node_exit.reason == "exit status 1: port 7401 is in use"
    assert node_exit.last_errors == ("n1: warming up", "port 7401 is in use")
    assert supervisor.node(2).status == "exited"
    assert supervisor.node(2).last_exit == node_exit


def test_killed_node_can_be_restarted(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor()
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    first = supervisor.node(1).pid
    supervisor.kill(1)
    assert supervisor.node(1).status == "killed"
    assert supervisor.node(1).pid is None
    (node_exit,) = exits.list
    assert (node_exit.name, node_exit.pid, node_exit.ending, node_exit.reason) == ("n1", first, "killed", "killed")
    supervisor.restart(1)
    assert supervisor.wait_ready(1, 10)
    assert supervisor.node(1).pid != first


def test_restart_stops_running_node_first(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor(EXIT_ON_SIGTERM_SCRIPT if sys.platform != "win32" else SERVING_SCRIPT)
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    supervisor.restart(1)
    assert supervisor.wait_ready(1, 10)
    assert [(node_exit.ending, node_exit.reason) for node_exit in exits.list] == [("stopped", "stopped")]


def test_starting_running_node_raises_supervisor_error(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()
    supervisor.start(1)
    with pytest.raises(SupervisorError, match="n1 is already running"):
        supervisor.start(1)


def test_missing_executable_raises_supervisor_error(config: Config) -> None:
    with Supervisor(config, node_command=lambda _: ["/no/such/program"]) as supervisor:
        with pytest.raises(SupervisorError, match="n1 cannot be started"):
            supervisor.start(1)
        assert supervisor.node(1).status == "exited"


@posix_only
def test_exit_reason_names_external_signal(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor()
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    pid = supervisor.node(1).pid
    assert pid is not None
    os.kill(pid, signal.SIGKILL)
    assert supervisor.node(1).wait_gone(10)
    eventually(lambda: exits.list)
    assert (exits.list[0].ending, exits.list[0].reason) == (None, "killed by signal 9 (SIGKILL)")
    assert supervisor.node(1).status == "exited"


@posix_only
def test_node_can_be_paused_and_resumed(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    supervisor.pause(1)
    assert supervisor.node(1).status == "paused"
    assert supervisor.can("pause", 1).reason == "n1 is already paused"
    supervisor.resume(1)
    assert supervisor.node(1).status == "running"
    with pytest.raises(SupervisorError, match="n1 is not paused"):
        supervisor.resume(1)


@posix_only
@pytest.mark.parametrize("how", ["kill", "stop"])
def test_paused_node_can_be_killed_or_stopped(make_supervisor: MakeSupervisor, how: str) -> None:
    supervisor = make_supervisor(EXIT_ON_SIGTERM_SCRIPT)
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    supervisor.pause(1)
    getattr(supervisor, how)(1)
    assert supervisor.node(1).status == {"kill": "killed", "stop": "exited"}[how]


@posix_only
def test_node_that_ignores_sigterm_is_killed_after_grace_period(
    make_supervisor: MakeSupervisor, exits: ExitRecorder
) -> None:
    supervisor = make_supervisor(IGNORE_SIGTERM_SCRIPT)
    supervisor.start(1)
    assert supervisor.wait_ready(1, 10)
    supervisor.stop(1, grace_s=0.1)
    assert exits.list[0].returncode == -9
    assert exits.list[0].reason == "killed by signal 9 (SIGKILL)"


@posix_only
def test_stop_all_kills_nodes_that_ignore_sigterm(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor(IGNORE_SIGTERM_SCRIPT)
    supervisor.start_all()
    assert all(supervisor.wait_ready(node_id, 10) for node_id in (1, 2, 3))
    supervisor.stop_all(grace_s=0.2)
    assert supervisor.alive() == []


@posix_only
def test_killing_node_kills_its_children(make_supervisor: MakeSupervisor, tmp_path: Path) -> None:
    pid_file = tmp_path / "left"
    supervisor = make_supervisor(f"""
        import os, sys, time
        print("n1 serves 127.0.0.1:1 (pid 1)", flush=True)
        child = os.fork()
        if child == 0:
            time.sleep(60)
        with open({str(pid_file)!r}, "w") as file:
            file.write(str(child))
        sys.stdin.read()
    """)
    supervisor.start(1)
    eventually(lambda: pid_file.exists() and pid_file.read_text())
    child = int(pid_file.read_text())
    assert is_running(child)
    supervisor.kill(1)
    eventually(lambda: not is_running(child))


def test_captured_stderr_is_bounded_and_tolerates_invalid_utf8(
    make_supervisor: MakeSupervisor, exits: ExitRecorder
) -> None:
    supervisor = make_supervisor("""
        import sys
        sys.stderr.write("x" * 5000 + "\\n")
        for number in range(1000):
            print("line", number, "caf\\xe9", file=sys.stderr)
        sys.stderr.buffer.write(b"\\xff\\xfe no text\\n")
        sys.exit(4)
    """)
    supervisor.start(1)
    eventually(lambda: exits.list)
    lines = exits.list[0].last_errors
    assert len(lines) == 40
    assert lines[-2] == "line 999 café"
    assert lines[-1].endswith("no text")


def test_output_is_forwarded_except_ready_line(make_supervisor: MakeSupervisor) -> None:
    lines: list[tuple[str, str]] = []
    supervisor = make_supervisor(
        'print("n1 serves 127.0.0.1:1 (pid 1)"); print("job done")', on_line=lambda *line: lines.append(line)
    )
    supervisor.start(1)
    assert supervisor.node(1).wait_gone(10)
    assert lines == [("n1", "job done")]


def test_stderr_of_running_node_and_worker_is_forwarded(make_supervisor: MakeSupervisor) -> None:
    lines: list[tuple[str, str]] = []
    script = "import sys; print('careful', file=sys.stderr); sys.stdin.read()"
    supervisor = make_supervisor(script, worker=script, on_line=lambda *line: lines.append(line))
    supervisor.start(1)
    supervisor.workers.start_all()
    eventually(lambda: sorted(lines) == [("n1", "careful"), ("w1", "careful")])


def test_ready_line_is_recognised_after_unfinished_line(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor("print('my vote', end='')" + SERVING_SCRIPT)
    supervisor.start(1)
    assert supervisor.wait_ready(1, 60)


def test_allowed_actions_depend_on_node_status(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()
    assert supervisor.can("restart", 1)
    assert supervisor.can("kill", 1).reason == "n1 is not running"
    supervisor.start(1)
    assert supervisor.can("kill", 1)
    assert supervisor.can("start", 1).reason == "n1 is already running"
    assert not supervisor.can("resume", 1)
    with pytest.raises(SupervisorError, match="there is no node n9"):
        supervisor.can("kill", 9)
    supervisor.stop_all(grace_s=0)
    assert supervisor.can("restart", 1).reason == "the cluster is stopping"
    with pytest.raises(SupervisorError, match="the cluster is stopping"):
        supervisor.restart(1)


def test_pause_is_rejected_on_platform_without_sigstop(
    make_supervisor: MakeSupervisor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("glassraft.supervisor.restartable_process.CAN_PAUSE_PROCESSES", False)
    supervisor = make_supervisor()
    supervisor.start(1)
    assert "cannot pause a process" in supervisor.can("pause", 1).reason
    with pytest.raises(SupervisorError, match="cannot pause a process"):
        supervisor.pause(1)


def test_closing_one_supervisor_does_not_affect_another(make_supervisor: MakeSupervisor) -> None:
    one, other = make_supervisor(), make_supervisor()
    one.start_all()
    other.start_all()
    assert all(one.wait_ready(node_id, 10) and other.wait_ready(node_id, 10) for node_id in (1, 2, 3))
    one.close()
    assert one.alive() == []
    assert other.statuses() == {1: "running", 2: "running", 3: "running"}


def test_close_does_not_leak_threads(make_supervisor: MakeSupervisor) -> None:
    before = set(threading.enumerate())
    supervisor = make_supervisor()
    supervisor.start_all()
    supervisor.workers.start_all()
    supervisor.close()
    assert set(threading.enumerate()) <= before


def test_concurrent_starts_create_one_process(make_supervisor: MakeSupervisor) -> None:
    supervisor = make_supervisor()

    def start() -> None:
        try:
            supervisor.start(1)
        except SupervisorError:
            rejected.append(1)

    rejected: list[int] = []
    threads = [threading.Thread(target=start) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(rejected) == 7


@posix_only
def test_nodes_exit_when_supervisor_process_is_killed(tmp_path: Path) -> None:
    """The children see EOF on their standard input, which works on every platform."""
    parent = tmp_path / "parent.py"
    node = tmp_path / "node.py"
    node.write_text(SERVING_SCRIPT, encoding="utf-8")
    parent.write_text(
        textwrap.dedent(f"""
            import json, os, sys, time
            from pathlib import Path
            from glassraft.config import parse
            from glassraft.supervisor import Supervisor
            command = [sys.executable, {str(node)!r}]
            nodes = [dict(id=id, host="127.0.0.1", port=id) for id in range(1, 6)]
            config = parse(json.dumps(dict(nodes=nodes)), Path(__file__).with_name("config.json"))
            supervisor = Supervisor(config, node_command=lambda _: command)
            supervisor.start_all()
            ids = supervisor.config.members()
            assert all(supervisor.wait_ready(node_id, 10) for node_id in ids)
            supervisor.pause(1)
            os.waitpid(supervisor.node(1).pid, os.WUNTRACED)  # until it stands still
            print(*(supervisor.node(node_id).pid for node_id in ids), flush=True)
            time.sleep(60)
        """),
        encoding="utf-8",
    )
    root = Path(__file__).parents[2]
    process = subprocess.Popen(
        [sys.executable, str(parent)], stdout=subprocess.PIPE, text=True, env={**os.environ, "PYTHONPATH": str(root)}
    )
    with process:
        assert process.stdout is not None
        pids = [int(word) for word in process.stdout.readline().split()]
        assert len(pids) == 5
        assert all(is_running(pid) for pid in pids)
        process.kill()
    # n1 is paused and cannot read, but the kernel resumes a stopped process group when it is orphaned.
    eventually(lambda: not any(is_running(pid) for pid in pids))


@posix_only
def test_stop_signals_leaves_ignored_sighup_ignored() -> None:
    """nohup ignores SIGHUP so that a process can outlive its terminal."""
    code = (
        "import signal; from glassraft.supervisor import StopSignals;"
        "signal.signal(signal.SIGHUP, signal.SIG_IGN); StopSignals();"
        "print(signal.getsignal(signal.SIGHUP) is signal.SIG_IGN, callable(signal.getsignal(signal.SIGTERM)))"
    )
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True).stdout == "True True\n"


@posix_only
def test_exits_are_detected_if_sigchld_is_ignored(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    """A process can inherit an ignored SIGCHLD, and the kernel then discards the exit status of its children."""
    before = signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    try:
        supervisor = make_supervisor()
        supervisor.start_all()
        supervisor.stop_all()
        assert supervisor.alive() == []
        assert len(exits.list) == 3
    finally:
        signal.signal(signal.SIGCHLD, before)


@pytest.mark.thorough
@posix_only
def test_stop_signals_restores_child_exit_statuses_if_sigchld_is_ignored() -> None:
    code = (
        "import signal, subprocess; from glassraft.supervisor import StopSignals;"
        "signal.signal(signal.SIGCHLD, signal.SIG_IGN); StopSignals();"
        "print(subprocess.run(['/bin/sh', '-c', 'exit 3']).returncode)"
    )
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True).stdout == "3\n"


@posix_only
def test_pauses_kills_and_unexpected_exits_are_recorded(make_supervisor: MakeSupervisor, config: Config) -> None:
    config.make_folders()
    supervisor = make_supervisor(EXIT_ON_SIGTERM_SCRIPT)
    supervisor.start_all()
    assert all(supervisor.wait_ready(id, 60) for id in (1, 2, 3))
    first, second = supervisor.node(1).pid, supervisor.node(2).pid
    assert second is not None
    supervisor.pause(1)
    supervisor.resume(1)
    supervisor.kill(1)
    os.kill(second, signal.SIGKILL)
    assert supervisor.node(2).wait_gone(60)
    supervisor.stop(3, grace_s=60)
    events = read_file(config.folders.logs / "launcher.jsonl")
    assert [(event["node"], event["process"], event["kind"], event["text"]) for event in events] == [
        (1, first, "pause", ""),
        (1, first, "resume", ""),
        (1, first, "kill", ""),
        (2, second, "kill", "killed by signal 9 (SIGKILL)"),
    ]


def test_kill_succeeds_if_it_cannot_be_recorded(make_supervisor: MakeSupervisor, config: Config) -> None:
    (config.folders.logs / "launcher.jsonl").mkdir(parents=True)
    supervisor = make_supervisor()
    supervisor.start(1)
    supervisor.kill(1)
    assert supervisor.node(1).status == "killed"
