"""Tests of examples/minimal_node.py and its tutorial, with real processes."""

import ast
import json
import random
import re
import runpy
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock
from xmlrpc.client import Fault

import pytest

from examples import minimal_node
from examples.minimal_node import LEASE_S, REJECTED, UNKNOWN_COMMAND, JobQueue, connect
from glassraft.lab import reference
from tests.support.examples import find_examples
from tests.support.live_cluster import PortAllocator, eventually
from tests.support.scripts import ROOT

NODE = ROOT / "examples" / "minimal_node.py"
TUTORIAL = ROOT / "docs" / "tutorials" / "minimal-node.md"
SOLUTIONS = sorted((ROOT / "tests" / "lab" / "solutions").glob("*.py"))


class MinimalCluster:
    """Minimal nodes that keep their state files and their output in one directory."""

    def __init__(self, directory: Path, ports: list[int]) -> None:
        self.directory = directory
        self.ports = dict(enumerate(ports, start=1))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def arguments(self, command: str) -> list[str]:
        """Adapt a command as the tutorial prints it to this interpreter and these ports."""
        _python, script, *rest = shlex.split(command)
        return [sys.executable, str(ROOT / script), *rest, "--ports", *map(str, self.ports.values())]

    def run(self, command: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(self.arguments(command), cwd=self.directory, capture_output=True, text=True, timeout=60)

    def start(self, id: int, options: str = "") -> None:
        arguments = self.arguments(f"python examples/minimal_node.py {id} {options}")
        with open(self.directory / f"n{id}.txt", "wb") as output:
            self.processes[id] = subprocess.Popen(arguments, cwd=self.directory, stderr=output)

    def kill(self, id: int) -> None:
        process = self.processes.pop(id)
        has_crashed = process.poll() is not None
        process.kill()
        process.wait()
        assert not has_crashed, self.output(id)

    def output(self, id: int) -> str:
        return (self.directory / f"n{id}.txt").read_text(encoding="utf-8")

    def state_file(self, id: int) -> Path:
        return self.directory / f"minimal-{self.ports[id]}-of-{len(self.ports)}.json"

    def try_execute(self, *words: str) -> tuple[int, Any] | None:
        """Return the leader's ID and the command's result, or None if no node confirms the command."""
        for id, port in self.ports.items():
            with suppress(Exception):
                return id, json.loads(connect(port).Execute(json.dumps(words)))
        return None

    def execute(self, *words: str) -> Any:
        return eventually(lambda: self.try_execute(*words))[1]

    def leader(self) -> int:
        return eventually(lambda: self.try_execute("list"))[0]


MakeCluster = Callable[[int], MinimalCluster]


@pytest.fixture
def minimal_cluster(tmp_path: Path, ports: PortAllocator) -> Iterator[MakeCluster]:
    clusters: list[MinimalCluster] = []

    def make(size: int) -> MinimalCluster:
        clusters.append(MinimalCluster(tmp_path, ports.take(size)))
        return clusters[-1]

    yield make
    for process in (process for cluster in clusters for process in cluster.processes.values()):
        process.kill()
        process.wait()


def read_transcripts() -> list[list[tuple[str, str]]]:
    """Return the commands of each of the tutorial's console blocks, with their output."""
    return [re.findall(r"\$ (.+)\n(.+\n)", block) for block in find_examples(TUTORIAL, "console")]


def start_leader() -> minimal_node.Server:
    """Return the leader of a cluster of one, in this process. It loads the state file of its predecessor."""
    server = minimal_node.Server(reference.Raft, 1, {1: 1})
    server.handle(server.raft.on_election_timeout)
    return server


def apply_all(*commands: list[Any]) -> list[object]:
    queue = JobQueue()
    return [queue.apply(index, command) for index, command in enumerate(commands, start=1)]


def test_node_imports_only_the_standard_library_and_the_lab() -> None:
    source = NODE.read_text(encoding="utf-8")
    modules = re.findall(r"^\s*(?:from|import) (glassraft\.\w+|\w+)", source, re.MULTILINE)
    assert set(modules) - sys.stdlib_module_names == {"glassraft.lab"}


@pytest.mark.lengthy
def test_tutorial_works_as_printed(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(3)
    for id in re.findall(r"^    python examples/minimal_node.py (\d)$", TUTORIAL.read_text("utf-8"), re.MULTILINE):
        cluster.start(int(id))
    eventually(lambda: all("applied index=1" in cluster.output(id) for id in (1, 2, 3)))
    [election] = find_examples(TUTORIAL, "text")
    outputs = re.sub(r"\d+", "N", "".join(map(cluster.output, (1, 2, 3))))
    assert all(line in outputs for line in re.sub(r"\d+", "N", election).splitlines())

    before, after, *_ = read_transcripts()
    [(submit, printed_id)] = before
    job_id = str(int(cluster.run(submit).stdout))
    leader = cluster.leader()
    cluster.kill(leader)
    for command, output in after:
        result = cluster.run(command.replace(printed_id.strip(), job_id))
        assert result.stdout == output.replace(printed_id.strip(), job_id)

    cluster.start(leader)
    eventually(lambda: 'command=["list"]' in cluster.output(leader).partition('["finish"')[2])
    assert "applied index=1 " in cluster.output(leader)


def test_experiment_with_leases_works_as_printed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(sys.modules, "minimal_node", minimal_node)
    monkeypatch.setattr(minimal_node, "connect", lambda port: SimpleNamespace(Status=dict, Execute=leader.execute))
    client = runpy.run_path(str(NODE.with_name("minimal_client.py")))["main"]
    submit, finish, first_worker, second_worker = read_transcripts()
    for now_s, commands in ((0.0, submit), (1.0, finish + first_worker), (1.0 + LEASE_S, second_worker)):
        clock = SimpleNamespace(time=Mock(return_value=now_s), monotonic=lambda: 0.0)
        monkeypatch.setattr(minimal_node, "time", clock)
        leader = start_leader()
        for command, output in commands:
            monkeypatch.setattr(sys, "argv", shlex.split(command)[1:])
            if output.startswith("rejected"):
                with pytest.raises(SystemExit, match=output.strip()):
                    client()
            else:
                client()
                assert capsys.readouterr().out == output


def test_job_is_claimed_again_only_after_its_lease_has_expired() -> None:
    times_s = (100.0, 109.9, 50.0, 110.0, 119.9)  # The third is from a leader whose clock is behind.
    _, *claims = apply_all(["submit", "a"], *(["claim", now_s, 10] for now_s in times_s))
    assert claims == [{"id": "1", "text": "a", "token": 2}, None, None, {"id": "1", "text": "a", "token": 5}, None]


def test_only_the_latest_token_finishes_a_job_however_often_it_is_sent() -> None:
    history = [["submit", "a"], ["claim", 0.0, 10], ["claim", 10.0, 10]]
    wrong = [["finish", "1", "2"], ["finish", "1", "4"], ["finish", "1", "x"], ["finish", "1"], ["finish", "9", "3"]]
    assert apply_all(*history, *wrong, ["list"])[3:] == [REJECTED] * 5 + [{"1": "a"}]
    latest = ["finish", "1", "3"]
    assert apply_all(*history, latest, *wrong, latest, ["claim", 99.0, 10])[3:] == [True, *[REJECTED] * 5, True, None]


def test_late_worker_finishes_its_job_if_no_other_has_claimed_it() -> None:
    history = [["submit", "a"], ["submit", "b"], ["claim", 0.0, 10], ["claim", 99.0, 10]]
    assert apply_all(*history, ["finish", "1", "3"], ["list"])[4:] == [True, {"2": "b"}]


def test_take_skips_a_claimed_job() -> None:
    results = apply_all(["submit", "a"], ["claim", 0.0, 10], ["take"], ["submit", "b"], ["take"], ["take"])
    assert results[2:] == [None, 4, {"4": "b"}, {"4": "b"}]


def test_replay_ignores_the_clock_and_an_edited_lease_length(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    clock = SimpleNamespace(time=Mock(side_effect=[100.0, 100.0 + LEASE_S]), monotonic=lambda: 0.0)
    monkeypatch.setattr(minimal_node, "time", clock)
    leader = start_leader()
    for words in ('["submit", "a"]', '["claim"]', '["claim"]'):
        leader.execute(words)
    assert json.loads(leader.execute('["claim", 1e99, 10]')) == UNKNOWN_COMMAND  # A client cannot supply the time.
    monkeypatch.setattr(minimal_node, "LEASE_S", 1000)
    assert start_leader().queue.leases == leader.queue.leases == {"2": (4, 100.0 + 2 * LEASE_S)}


def test_state_file_from_before_leases_gives_the_same_queue(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    commands = ["no-op", "submit a", "submit b", "submit c", "take", "take", "finish 3", "finish 4 5", "claim 1.0 10"]
    log = [[0, None], *([1, json.dumps(command.split())] for command in commands)]
    Path("minimal-1-of-1.json").write_text(json.dumps([1, 1, log]))
    leader = start_leader()
    assert leader.execute('["list"]') == '{"4": "c", "2": "a"}'
    assert json.loads(leader.execute('["claim"]'))["id"] == "4"


@pytest.mark.lengthy
def test_new_leader_hands_out_a_dead_workers_job_and_rejects_its_token(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(3)
    for id in cluster.ports:
        cluster.start(id)
    job_id = str(cluster.execute("submit", "pay"))

    def claim() -> int:
        deadline = time.monotonic() + 10 * LEASE_S
        while (claimed := cluster.execute("claim")) is None or claimed["id"] != job_id:
            assert time.monotonic() < deadline
            time.sleep(0.5)  # Each claim is a log entry.
        return int(claimed["token"])

    stale = claim()
    cluster.kill(cluster.leader())
    latest = claim()
    assert latest > stale
    results = [cluster.execute("finish", job_id, str(token)) for token in (stale, latest, stale, latest)]
    assert results == [REJECTED, True, REJECTED, True]


@pytest.mark.lengthy
def test_job_text_is_unchanged_after_a_restart(minimal_cluster: MakeCluster) -> None:
    cluster, text = minimal_cluster(1), "<a>&amp; ]]> \x1b\r\n'\" %s \uffff"
    cluster.start(1)
    job_id = cluster.run(f"python examples/minimal_client.py submit {shlex.quote(text)}").stdout.strip()
    cluster.kill(1)
    cluster.state_file(1).with_suffix(".tmp").write_text("[7, nu")  # The node was killed during a write.
    cluster.start(1)
    assert ast.literal_eval(cluster.run("python examples/minimal_client.py list").stdout) == {job_id: text}


@pytest.mark.thorough
def test_node_remembers_its_vote_after_a_kill(minimal_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = minimal_cluster(3)
    (tmp_path / "voter.py").write_text(
        "from glassraft.lab import Node, reference\n"
        "class Raft(reference.Raft):\n"
        "    on_election_timeout = Node.on_election_timeout\n"
    )
    for candidate, is_granted in ((2, True), (3, False)):
        cluster.start(1, "--raft voter.py")
        eventually(lambda: "started" in cluster.output(1))
        assert connect(cluster.ports[1]).RequestVote(5, candidate, 0, 0) == [5, is_granted]
        cluster.kill(1)


@pytest.mark.lengthy
def test_client_is_not_acknowledged_if_another_leader_replaces_its_entry(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(3)
    cluster.start(1)
    cluster.start(2)
    leader = cluster.leader()
    cluster.kill(3 - leader)
    with ThreadPoolExecutor() as pool:
        reply = pool.submit(connect(cluster.ports[leader]).Execute, '["submit", "mine"]')
        eventually(lambda: "mine" in cluster.state_file(leader).read_text())
        term, _, log = json.loads(cluster.state_file(leader).read_text())
        index, entries = len(log) - 1, [[term + 1, '["submit", "theirs"]']]
        connect(cluster.ports[leader]).AppendEntries(term + 1, 3, index - 1, term, entries, index)
        assert f'applied index={index} command=["submit", "theirs"]' in cluster.output(leader)
        with pytest.raises(Fault, match="outcome unknown"):
            reply.result()


@pytest.mark.lengthy
@pytest.mark.parametrize("kills_leader", [False, True])
def test_client_reports_an_unknown_outcome_instead_of_retrying(
    minimal_cluster: MakeCluster, kills_leader: bool
) -> None:
    cluster = minimal_cluster(3)
    cluster.start(2)
    cluster.start(3)
    leader = cluster.leader()
    cluster.kill(5 - leader)
    with ThreadPoolExecutor() as pool:
        client = pool.submit(cluster.run, "python examples/minimal_client.py submit once")
        eventually(lambda: "once" in cluster.state_file(leader).read_text())
        if kills_leader:
            cluster.kill(leader)
    assert client.result().stderr.startswith("The outcome is unknown")
    assert cluster.state_file(leader).read_text().count("once") == 1


@pytest.mark.lengthy
def test_client_passes_over_a_hung_node(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(3)
    with socket.create_server(("127.0.0.1", cluster.ports[1])):
        cluster.start(2)
        cluster.start(3)
        cluster.leader()
        assert cluster.run("python examples/minimal_client.py list").stdout == "{}\n"


def test_client_works_if_an_edit_has_broken_status(monkeypatch: pytest.MonkeyPatch) -> None:
    node = SimpleNamespace(Status=Mock(side_effect=Fault(1, "no attribute 'jobs'")), Execute=lambda words: "7")
    monkeypatch.setattr(minimal_node, "connect", lambda port: node)
    monkeypatch.setitem(sys.modules, "minimal_node", minimal_node)
    execute = runpy.run_path(str(NODE.with_name("minimal_client.py")))["execute"]
    assert execute(["submit", "wash"], [1]) == 7


def test_status_and_results_show_jobs_that_are_objects(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    server = minimal_node.Server(reference.Raft, 1, {1: 1})
    monkeypatch.setattr(server.queue, "jobs", {"2": Path("wash")})
    assert server.status()["jobs"] == '{"2": "wash"}'
    entry = minimal_node.Entry(1, '["list"]')
    server.results[1, entry] = None
    server.apply(entry)
    assert server.results[1, entry] == '{"2": "wash"}'


def test_election_timeout_is_not_rounded_and_heartbeats_keep_their_interval(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = [0.0]
    fired_at = []

    def sleep(duration_s: float) -> None:
        if len(fired_at) == 3:
            raise TimeoutError
        clock[0] += duration_s

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(minimal_node, "time", SimpleNamespace(monotonic=lambda: clock[0], sleep=sleep))
    monkeypatch.setattr(minimal_node, "ELECTION_TIMEOUT_S", (0.637, 0.637))
    server = minimal_node.Server(reference.Raft, 1, {1: 7501})  # It wins, and sends a heartbeat, at its timeout.
    server.raft.on_heartbeat_timeout = lambda: fired_at.append(clock[0])
    with pytest.raises(TimeoutError):
        server.run_timers()
    assert fired_at == pytest.approx([0.637, 0.737, 0.837])


def test_node_exits_without_a_reply_if_it_cannot_persist(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(1)
    cluster.start(1)
    cluster.leader()
    cluster.state_file(1).with_suffix(".tmp").mkdir()
    assert cluster.try_execute("submit", "lost") is None
    assert cluster.processes[1].wait(timeout=60) == 1


def test_node_does_not_start_with_a_damaged_state_file(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(1)
    cluster.state_file(1).write_text("[7, nu")
    assert "is damaged" in cluster.run("python examples/minimal_node.py 1").stderr
    assert cluster.state_file(1).read_text() == "[7, nu"


@pytest.mark.thorough
def test_second_copy_of_a_node_reports_its_port(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(1)
    cluster.start(1)
    eventually(lambda: "started" in cluster.output(1))
    assert cluster.run("python examples/minimal_node.py 1").stderr.startswith("n1 cannot start on port")


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")
def test_ctrl_c_ends_the_node_without_a_traceback(minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(1)
    cluster.start(1)
    eventually(lambda: "started" in cluster.output(1))
    cluster.processes[1].send_signal(signal.SIGINT)
    assert cluster.processes[1].wait(timeout=60) == -signal.SIGINT
    assert "Traceback" not in cluster.output(1)


@pytest.mark.lengthy
@pytest.mark.parametrize(
    "solution", [*SOLUTIONS, ROOT / "glassraft/lab/reference_snapshots.py"], ids=lambda path: path.stem
)
def test_solution_of_the_lab_keeps_a_job_if_the_leader_dies(solution: Path, minimal_cluster: MakeCluster) -> None:
    cluster = minimal_cluster(3)
    for id in cluster.ports:
        cluster.start(id, f"--raft {shlex.quote(str(solution))}")
    job_id = cluster.execute("submit", "kept")
    cluster.kill(cluster.leader())
    assert cluster.execute("list")[str(job_id)] == "kept"


@pytest.mark.lengthy
@pytest.mark.parametrize(("size", "kills"), [(3, 50), (5, 50)])
def test_no_acknowledged_job_is_lost_in_random_kills(size: int, kills: int, minimal_cluster: MakeCluster) -> None:
    cluster, choices, stopped = minimal_cluster(size), random.Random(size), threading.Event()
    acknowledged: list[tuple[int, str, str]] = []  # The leader, the job's ID and its text.

    def submit_jobs(client: int) -> None:
        texts = (f"job {client}.{number}" for number in count())
        while not stopped.wait(0.02):
            text = next(texts)
            leader, job_id = eventually(lambda text=text: cluster.try_execute("submit", text))
            acknowledged.append((leader, str(job_id), text))

    def wait_for_more_jobs() -> None:
        target = len(acknowledged) + choices.randint(5, 30)
        eventually(lambda: len(acknowledged) >= target)

    for id in cluster.ports:
        cluster.start(id)
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(submit_jobs, client) for client in range(3)]
        try:
            remaining = kills
            while remaining:
                wait_for_more_jobs()
                # Any number of nodes die together. In half of the rounds, the leader is the first of them.
                victims = choices.sample(sorted(cluster.ports), size)
                if choices.random() < 0.5:
                    victims.insert(0, victims.pop(victims.index(acknowledged[-1][0])))
                victims = victims[: min(remaining, choices.choice([1, 1, size // 2, size]))]
                for id in victims:
                    cluster.kill(id)
                if 2 * len(victims) < size:
                    wait_for_more_jobs()
                for id in victims:
                    cluster.start(id)
                remaining -= len(victims)
        finally:
            stopped.set()
    for client in clients:
        client.result()

    jobs = cluster.execute("list")
    print(f"{len(acknowledged)} jobs acknowledged, {len(jobs) - len(set(jobs.values()))} duplicated by a retry")
    assert [(id, text) for _, id, text in acknowledged if jobs.get(id) != text] == []
    eventually(lambda: len({str(json.loads(cluster.state_file(id).read_text())[2]) for id in cluster.ports}) == 1)
