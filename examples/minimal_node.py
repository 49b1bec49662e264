"""A whole node in one sitting: the network, disk, timers and job queue around glassraft/lab/reference.py.

The Raft file is the algorithm. Its calls of `send`, `persist`, `apply` and `reset_election_timer` arrive in `Server`.
A node has one thread for the timers, one for each peer and one for each incoming call. They share one lock, which no
thread holds while it waits for the network. docs/tutorials/minimal-node.md runs a cluster of these nodes.
"""

import argparse
import json
import logging
import os
import random
import runpy
import signal
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from http.client import HTTPConnection
from pathlib import Path
from socketserver import ThreadingMixIn
from typing import Any, NamedTuple, ParamSpec, TypeVar
from xmlrpc.client import Fault, ServerProxy, Transport
from xmlrpc.server import SimpleXMLRPCServer

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))  # The checkout, so that Glassraft need not be installed.

from glassraft.lab import AppendEntries, AppendEntriesReply, Entry, Node, RequestVote, RequestVoteReply, reference
from glassraft.lab.snapshot_interface import NO_SNAPSHOT, Log, Snapshot, SnapshotNode

HOST = "127.0.0.1"  # Calls are not authenticated, so only this machine may connect.
PORTS = [7501, 7502, 7503]
HEARTBEAT_S = 0.1
ELECTION_TIMEOUT_S = (0.6, 1.2)
COMMIT_TIMEOUT_S = 2.0
RPC_TIMEOUT_S = 3.0
LEASE_S = 10
UNKNOWN_COMMAND = "unknown command"
REJECTED = "rejected: not the job's latest token"
NOT_LEADER = "not the leader"

P = ParamSpec("P")
R = TypeVar("R")


class Lease(NamedTuple):
    token: int  # The fencing token is the log index of the claim, so a later claim has a higher one.
    until_s: float


class JobQueue:
    """The state machine. It is never saved: a restarted node rebuilds it by applying the log again.

    It never reads a clock, or the nodes would disagree on whether a lease has expired. The time comes from the log.
    """

    def __init__(self) -> None:
        self.jobs: dict[str, str] = {}  # The text of each unfinished job by ID, in the order of delivery.
        self.leases: dict[str, Lease] = {}  # The latest lease of each job that was ever claimed.

    def apply(self, index: int, command: list[Any]) -> object:
        """Execute the command at a log index and return its result. A job's ID is the index of its submission."""
        match command:  # A syntax error here means that Python is too old. Use 3.15 or newer.
            case ["submit", text]:
                self.jobs[str(index)] = text
                return index
            case ["take"]:
                return self.take()
            case ["claim", float(now_s), lease_s]:  # `Server.execute` has added both numbers.
                return self.claim(now_s, Lease(token=index, until_s=now_s + lease_s))
            case ["finish", job_id] if job_id not in self.leases:
                return self.jobs.pop(job_id, None) is not None
            case ["finish", job_id, token] if job_id in self.leases and token == str(self.leases[job_id].token):
                self.jobs.pop(job_id, None)  # The lease stays, so a retry of this command gets the same result.
                return True
            case ["finish", _] | ["finish", _, _]:  # Fencing: only the worker with the latest token may finish a job.
                return REJECTED
            case ["list"]:  # Even a read goes through the log, or a deposed leader could return stale jobs (§8).
                return self.jobs
        return UNKNOWN_COMMAND  # Any other command is a no-op.

    def take(self) -> object:
        """Return the next job that was never claimed. It gets no lease, so another worker may take it at once."""
        for job_id in self.jobs:
            if job_id not in self.leases:
                self.jobs[job_id] = self.jobs.pop(job_id)  # It moves to the back of the queue.
                return {job_id: self.jobs[job_id]}
        return None

    def claim(self, now_s: float, lease: Lease) -> object:
        """Lease the next job that has no lease, or whose lease has expired because its worker is dead or slow."""
        for job_id in self.jobs:
            if job_id not in self.leases or self.leases[job_id].until_s <= now_s:
                self.leases[job_id] = lease  # This makes the previous worker's token stale.
                self.jobs[job_id] = self.jobs.pop(job_id)
                return {"id": job_id, "text": self.jobs[job_id], "token": lease.token}
        return None


class Server:
    """The lab's `Environment`. Messages and entries are the named tuples of glassraft/lab/interface.py."""

    def __init__(self, raft_class: type[Node], id: int, ports: dict[int, int]) -> None:
        self.raft = raft_class(id, [peer for peer in ports if peer != id], self)
        self.lock = threading.Condition()  # Guards all state. It is reentrant, and `wait_for` releases it.
        # A full outbox drops its oldest request, so nothing piles up for a dead peer. Raft tolerates the loss.
        self.outboxes = {peer: deque[RequestVote | AppendEntries](maxlen=16) for peer in self.raft.peers}
        self.queue = JobQueue()
        self.applied_index = 0
        self.results: dict[tuple[int, Entry], str | None] = {}  # For each waiting client: None until applied.
        self.path = Path(f"minimal-{ports[id]}-of-{len(ports)}.json")  # A cluster of another size starts afresh.
        self.saved = ""  # The text that `persist` last wrote.
        if self.path.exists():
            try:
                self.raft.current_term, self.raft.voted_for, log = json.loads(self.path.read_bytes())
                self.raft.log = [Entry(*entry) for entry in log]
            except (ValueError, TypeError):  # Starting empty would forget a vote and acknowledged entries.
                sys.exit(f"{self.path} is damaged. Run without this node, or delete all nodes' files to start again.")
        if isinstance(self.raft, SnapshotNode):  # A solution of the lab's optional stage needs a `Log`.
            self.raft.log = Log(NO_SNAPSHOT, self.raft.log[1:])
        self.persist()  # The previous process may have died between the rename and the directory's sync.
        self.reset_election_timer()
        self.handle(self.raft.on_start)

    def log_event(self, event: str, **fields: object) -> None:
        details = "".join(f" {name}={value}" for name, value in fields.items())
        logging.info("n%d term=%d %s%s", self.raft.id, self.raft.current_term, event, details)

    def handle(self, handler: Callable[P, R], *args: P.args, **kwargs: P.kwargs) -> R:
        """Run one of Raft's handlers under the lock, and return its reply. Every input passes through here."""
        with self.lock:
            old_role = self.raft.role
            try:
                reply = handler(*args, **kwargs)
            except BaseException:  # After a bug or a failed write, memory and disk may differ. Only a crash is safe.
                logging.exception("n%d crashed", self.raft.id)
                os._exit(1)
            if self.raft.role != old_role:
                self.log_event("became", role=self.raft.role)
                if old_role == "leader":  # A leader has no election timer running.
                    self.reset_election_timer()
                elif self.raft.role == "leader":  # Committing a no-op commits the entries of earlier terms (§8).
                    self.handle(self.raft.on_command, '["no-op"]')
            self.lock.notify_all()  # There may be requests to send or results to return.
            return reply

    # The methods that Raft calls, always from a handler

    def send(self, peer: int, request: RequestVote | AppendEntries) -> None:
        """Queue a request. The peer's thread needs the lock to get it, so it leaves after the handler has persisted."""
        if isinstance(request, AppendEntries):
            request = request._replace(entries=list(request.entries))  # Raft may change its own list later.
        self.outboxes[peer].append(request)

    def reset_election_timer(self) -> None:
        self.election_due = time.monotonic() + random.uniform(*ELECTION_TIMEOUT_S)

    def persist(self) -> None:
        """Replace the state file atomically: a crash leaves the old state or the new one, never a mixture."""
        state = json.dumps([self.raft.current_term, self.raft.voted_for, list(self.raft.log)])
        if state == self.saved:
            return
        with open(self.path.with_suffix(".tmp"), "w", encoding="ascii") as file:
            file.write(state)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, self.path)
        if os.name == "posix":  # The rename survives a power failure only once the directory is synced too.
            directory = os.open(self.path.parent, os.O_RDONLY)
            os.fsync(directory)
            os.close(directory)
        self.saved = state
        self.log_event("persisted", voted_for=self.raft.voted_for, last_index=len(self.raft.log) - 1)

    def apply(self, entry: Entry) -> None:
        self.applied_index += 1
        command = json.loads(entry.command) if isinstance(entry.command, str) else []  # None is also a no-op.
        result = self.queue.apply(self.applied_index, command)
        self.log_event("applied", index=self.applied_index, command=entry.command)
        if (self.applied_index, entry) in self.results:  # Not so if a later leader has replaced the client's entry.
            self.results[self.applied_index, entry] = json.dumps(result, default=str)

    def restore(self, snapshot: Snapshot) -> None:
        """Do nothing. This node takes no snapshots, so Raft can only restore the empty one."""

    # The XML-RPC methods. A reply leaves after the handler has returned, and therefore after it has persisted.

    def request_vote(self, term: int, candidate_id: int, last_log_index: int, last_log_term: int) -> list[int]:
        request = RequestVote(term, candidate_id, last_log_index, last_log_term)
        with self.lock:
            reply = self.handle(self.raft.on_request_vote, request)
            self.log_event("voted", candidate=request.candidate_id, granted=reply.vote_granted)
        return list(reply)

    def append_entries(
        self, term: int, leader_id: int, prev_log_index: int, prev_log_term: int, rows: list[list[Any]], commit: int
    ) -> list[int]:
        entries = [Entry(*row) for row in rows]
        request = AppendEntries(term, leader_id, prev_log_index, prev_log_term, entries, commit)
        return list(self.handle(self.raft.on_append_entries, request))

    def execute(self, words: str) -> str:
        """Commit a command such as '["submit", "x"]' and return its result. JSON escapes what XML cannot carry."""
        command = json.dumps([str(word) for word in json.loads(words)])  # Only strings may reach `apply` from a client.
        if command == '["claim"]':  # Only the leader reads its clock. Every node then applies the same time.
            command = json.dumps(["claim", time.time(), LEASE_S])
        with self.lock:
            if self.raft.role != "leader":
                raise Fault(1, NOT_LEADER)
            key = (len(self.raft.log), Entry(self.raft.current_term, command))  # What Raft will append.
            self.results[key] = None
            self.handle(self.raft.on_command, command)
            self.lock.wait_for(lambda: self.results[key] is not None, COMMIT_TIMEOUT_S)  # This releases the lock.
            if (result := self.results.pop(key)) is None:
                raise Fault(2, "outcome unknown")  # It may yet be committed, so a retry could execute it twice.
            return result

    def status(self) -> dict[str, object]:
        """Return what the window of minimal_cluster.py draws. `terms[i]` is the term of the entry at index i."""
        with self.lock:
            return {
                "role": self.raft.role,
                "term": self.raft.current_term,
                "terms": [entry.term for entry in self.raft.log],
                "commit_index": self.raft.commit_index,
                "commands": json.dumps([entry.command for entry in self.raft.log]),
                "jobs": json.dumps(self.queue.jobs, default=str),
                "leases": json.dumps(self.queue.leases),
            }

    # The threads

    def run_timers(self) -> None:
        while True:
            with self.lock:
                pause_s = HEARTBEAT_S
                if self.raft.role != "leader":  # Rounding up to whole heartbeats would make split votes more likely.
                    pause_s = min(pause_s, self.election_due - time.monotonic())
            time.sleep(max(pause_s, 0))
            with self.lock:
                if self.raft.role == "leader":
                    self.handle(self.raft.on_heartbeat_timeout)
                elif time.monotonic() >= self.election_due:
                    self.election_due = float("inf")  # The timer expires once per reset.
                    self.handle(self.raft.on_election_timeout)

    def run_sender(self, peer: int, port: int) -> None:
        """Send one peer's requests, one at a time. Each peer has its own thread, so a slow one delays no other."""
        was_reachable = True
        while True:
            with self.lock:
                self.lock.wait_for(lambda: self.outboxes[peer])
                request = self.outboxes[peer].popleft()
            try:  # Raft gets each reply together with its request, by which it recognises a late one.
                if isinstance(request, RequestVote):
                    vote = RequestVoteReply(*connect(port).RequestVote(*request))
                    self.handle(self.raft.on_request_vote_reply, peer, request, vote)
                else:  # XML-RPC cannot encode a named tuple, so each entry travels as a list.
                    fields = request._asdict() | {"entries": [list(entry) for entry in request.entries]}
                    reply = AppendEntriesReply(*connect(port).AppendEntries(*fields.values()))
                    self.handle(self.raft.on_append_entries_reply, peer, request, reply)
            except Exception as error:  # Refused, timed out or cut short: to Raft, each is a lost message.
                if was_reachable:
                    self.log_event("unreachable", peer=peer, error=repr(error))
                was_reachable = False
            else:
                was_reachable = True


class ThreadedXMLRPCServer(ThreadingMixIn, SimpleXMLRPCServer):
    request_queue_size = 128  # The default of 5 would let a few clients delay a heartbeat.
    allow_reuse_address = os.name == "posix"  # On Windows, this option would let two nodes share a port.

    def handle_error(self, request: object, client_address: object) -> None:
        """Print no traceback if a caller has timed out or died before its reply."""


class TimeoutTransport(Transport):
    request = Transport.single_request  # By default, a call is silently sent again if its connection breaks.

    def make_connection(self, host: str | tuple[str, dict[str, str]]) -> HTTPConnection:
        connection = super().make_connection(host)
        connection.timeout = RPC_TIMEOUT_S
        return connection


def connect(port: int) -> Any:
    """Return a proxy whose methods call a node. They exist only at run time, so they have no static types."""
    return ServerProxy(f"http://{HOST}:{port}", TimeoutTransport(), allow_none=True)


def main() -> None:
    parser = argparse.ArgumentParser(description="Run one node of a minimal Raft cluster.")
    parser.add_argument("id", type=int, help="this node's ID, which selects one of the ports")
    parser.add_argument("--ports", type=int, nargs="+", default=PORTS, help="the ports of nodes 1, 2 and so on")
    parser.add_argument("--raft", help="a solution of the lab (default: glassraft/lab/reference.py)")
    args = parser.parse_args()
    ports = dict(enumerate(args.ports, start=1))
    if args.id not in ports or len(set(args.ports)) < len(ports):
        parser.error(f"the ID must be from 1 to {len(ports)}, and each node needs its own port")
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # A node must survive a crash anyway, so Ctrl-C simply kills it.
    try:  # The port is bound first, so that a second copy of this node exits before it touches the state file.
        rpc = ThreadedXMLRPCServer((HOST, ports[args.id]), logRequests=False)
        server = Server(runpy.run_path(args.raft)["Raft"] if args.raft else reference.Raft, args.id, ports)
    except (OSError, OverflowError) as error:
        sys.exit(f"n{args.id} cannot start on port {ports[args.id]}: {error}")
    methods: dict[str, Callable[..., Any]] = {
        "RequestVote": server.request_vote,
        "AppendEntries": server.append_entries,
        "Execute": server.execute,
        "Status": server.status,
    }
    for name, method in methods.items():
        rpc.register_function(method, name)
    server.log_event("started", port=ports[args.id], pid=os.getpid(), state=server.path.resolve())
    threading.Thread(target=server.run_timers).start()
    for peer in server.raft.peers:
        threading.Thread(target=server.run_sender, args=(peer, ports[peer])).start()
    rpc.serve_forever()


if __name__ == "__main__":
    main()
