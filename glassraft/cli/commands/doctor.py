"""The `doctor` command, which diagnoses a cluster from this host and suggests remedies.

The command changes nothing. Each check is a function that produces findings, and `run_checks` calls them in
troubleshooting order. The leader's own warnings (clocks, disks, schedules) are shown verbatim.
"""

import argparse
import contextlib
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypeVar

from glassraft import __version__
from glassraft.auth.accounts import AccountsFile
from glassraft.auth.credentials import own_access
from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands
from glassraft.client.client import JobQueue
from glassraft.config import Config, NodeAddress, load
from glassraft.errors import BadArgument, GlassraftError
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import Access
from glassraft.rpc.faults import Fault
from glassraft.rpc.tls import AUTHORITY, CertificateRefused, TlsFailed, TlsSocket, authority_ends
from glassraft.util import host_port
from glassraft.util.build_id import build
from glassraft.util.console import command_line

ANSWER_S: Final = 3.0
CERTIFICATE_DAYS: Final = 30
"""Days before a certificate expires from which `doctor` warns."""

SOON_S: Final = 60.0
"""Seconds that a job may be ready before `doctor` checks whether any worker can run it."""

ELECTION_S: Final = 1.5
"""Seconds to allow for a new leader to be elected and to contact all nodes."""

TO_BE_HEARD: Final = (
    "see in its journal and the leader's who refuses whom: secrets, authority.pem and addresses must be the same "
    "on all machines; where neither says anything, the network between them may be cut"
)

TO_LEAD_ELSEWHERE: Final = (
    "stop it, and another node leads; before it starts again, let all machines find it at its address and reach "
    "its port"
)
TO_PROLONG: Final = (
    f"beside its key: openssl x509 -in {AUTHORITY} -signkey authority.key -days 3650 -out new.pem; then give new.pem "
    f"to all machines as {AUTHORITY}, and restart nodes, workers and clients one by one"
)

T = TypeVar("T")


class Finding(NamedTuple):
    """The result of a check: its subject (`about`), status (`is_so`) and remedy (`to_do`, empty if healthy)."""

    about: str
    is_so: str
    to_do: str = ""


def add_commands(commands: Commands) -> None:
    commands.add("doctor", _doctor, "look at everything about a cluster, and say what to do")


def _doctor(options: argparse.Namespace) -> int:
    path = args.config_of(options)
    if path is None:
        raise BadArgument("the doctor wants the cluster's config.json: doctor --config FILE")
    found = list(examine(options, load(path)))
    show(options, [finding._asdict() for finding in found], lambda _: _text(found))
    return exit_codes.JOB_FAILED if any(finding.to_do for finding in found) else 0


def _text(found: list[Finding]) -> str:
    width = max(len(finding.about) for finding in found)
    lines = []
    for about, is_so, to_do in found:
        lines.append(f"{'!!' if to_do else 'ok'}  {about:{width}}  {is_so}")
        if to_do:
            lines.append(f"{'':{width + 6}}{to_do}")
    return "\n".join(lines)


def examine(options: argparse.Namespace, config: Config) -> Iterator[Finding]:
    """Yield the findings of all checks, from config.json to the waiting jobs."""
    yield from of_config(config)
    yield from of_secrets(config)
    yield from of_authority(config)
    yield from of_this_machine(config)
    found, states = of_nodes(config, own_access(config))
    yield from found
    yield from of_members(config, states)
    with args.queue_of(options) as queue:
        try:
            cluster = _after_elections(
                queue.get_cluster, lambda seen: not any(of_hearing(config, states, seen["nodes"]))
            )
            yield from of_hearing(config, states, cluster["nodes"])
            for trouble in cluster["troubles"]:
                yield Finding("cluster", "its leader warns", trouble)
            stats = queue.stats()
            yield from of_queues(stats, queue.workers.list())
            for name in _waiting(stats):
                yield from of_tasks(queue, name)
        except GlassraftError as error:
            yield Finding("cluster", "no leader answers", str(error))
            yield from of_unreached_leader(config, states)


def of_config(config: Config) -> Iterator[Finding]:
    """Report probable mistakes in config.json."""
    if not config.warnings:
        yield Finding("config.json", f"{config.path} has {len(config.nodes)} nodes")
    for warning in config.warnings:
        yield Finding("config.json", "can be used", warning)


def of_secrets(config: Config) -> Iterator[Finding]:
    """Report an unreadable secrets file, old secrets that are still accepted, and optional authentication."""
    if config.secrets is None:
        return
    try:
        accounts = AccountsFile(config.secrets)()
    except GlassraftError as error:
        yield Finding("secrets", "cannot be read here", str(error))
        return
    old = [name for name, account in accounts.by_name.items() if len(account.secrets) > 1]
    to_do = f"once nobody needs them: secrets {config.secrets} {old[0]} --only-new" if old else ""
    yield Finding("secrets", f"older ones are taken of {', '.join(old)}" if old else "each has one", to_do)
    if config.access == "offered":
        yield Finding(
            "secrets",
            "nobody needs one yet",
            'once glassraft_calls_let_in_total rises no more, set "access" to "required"',
        )


def of_authority(config: Config) -> Iterator[Finding]:
    """Report how long the certificate authority remains valid."""
    if config.tls is None:
        return
    with contextlib.suppress(OSError):  # the node checks that follow report an unreadable file
        days = (authority_ends(config.tls / AUTHORITY) - time.time()) / 86_400
        how_long = (
            f"is valid for {days:,.0f} days" if days > 0 else "has ended, and no node is believed any more"
        )
        yield Finding("TLS", f"its authority {how_long}", TO_PROLONG if days < CERTIFICATE_DAYS else "")


def of_this_machine(config: Config) -> Iterator[Finding]:
    """Report the free disk space, if a node stores its data on this host."""
    if not any(config.folders.data.glob("node-*.raft.db")):
        return
    disk = shutil.disk_usage(config.folders.data)
    wanted = max(config.disk.min_free_bytes, disk.total * config.disk.min_free_percent // 100)
    free = f"{disk.free / 1e9:,.1f} GB are free for {config.folders.data}"
    to_do = f"make room: nodes keep {wanted / 1e9:,.1f} GB free" if disk.free < wanted else ""
    yield Finding("this machine", free, to_do)


def of_nodes(config: Config, access: Access) -> tuple[list[Finding], dict[int, Mapping[str, Any]]]:
    """Check every node and return the findings and State responses. A moved member is checked at its new address."""
    looked = {node.id: of_node(config, node, access) for node in config.nodes}
    for node in _moved(config, {id: state for id, (_, state) in looked.items() if state is not None}):
        found, state = of_node(config, node, access)
        looked[node.id] = (
            [
                Finding(
                    node.name,
                    f"is a member at {node}, and config.json says {config.node(node.id)}",
                    f"if that is another machine, correct config.json, and start no {node.name} on the old one",
                ),
                *found,
            ],
            state,
        )
    states = {id: state for id, (_, state) in looked.items() if state is not None}
    gone = _removed(config, states) - states.keys()  # `check_membership` reports these
    return [finding for id, (found, _) in looked.items() if id not in gone for finding in found], states


def _removed(config: Config, states: Mapping[int, Mapping[str, Any]]) -> set[int]:
    """Return the nodes in config.json that are not members, if the most up-to-date node knows a leader."""
    if not _are_of_one_cluster(states) or not _newest(states)["leader_id"]:
        return set()
    return set(config.members()) - _members(states)


def _moved(config: Config, states: Mapping[int, Mapping[str, Any]]) -> Iterator[NodeAddress]:
    """Yield the members whose registered address differs from config.json, unless both addresses reach the node."""
    addresses = _newest(states)["addresses"] if _are_of_one_cluster(states) else {}
    for node in config.nodes:
        address = addresses.get(str(node.id), str(node))
        own = states[node.id]["addresses"].get(str(node.id)) if node.id in states else None
        if address not in (str(node), own):
            yield NodeAddress(node.id, *host_port.from_text(address))


def of_node(
    config: Config, node: NodeAddress, access: Access
) -> tuple[list[Finding], Mapping[str, Any] | None]:
    """Check a node's reachability, ID, version and certificate. Return the findings and its State response."""
    try:
        with contextlib.closing(Connection(node.host, node.port, access=access)) as connection:
            about = connection.call("Ping", timeout_s=ANSWER_S)
            state: Mapping[str, Any] = _after_elections(
                lambda: connection.call("State", timeout_s=ANSWER_S), lambda seen: seen["leader_id"] != 0
            )
    except ConnectionFailed as error:
        if error.timed_out:
            return [Finding(node.name, f"{node} is silent", "is it paused, or is a firewall between?")], None
        to_do = _how_to_renew(config, node) if error.is_of_tls else _how_to_start(config, node)
        return [Finding(node.name, str(error), to_do)], None
    except Fault as fault:
        return [Finding(node.name, f"{node} refuses", fault.message)], None
    found = [Finding(node.name, f"{state['role']} in term {state['term']}, version {about['version']}")]
    if about["id"] != node.id:
        found = [
            Finding(node.name, f"n{about['id']} answers at {node}", "correct the addresses in config.json")
        ]
    elif about["version"] == __version__ and about.get("build") != build():
        found.append(
            Finding(node.name, f"is another build of {__version__} than this program", "update what is older")
        )
    elif about["version"] != __version__:
        newer = "nodes first, then this program" if about["version"] < __version__ else "this program"
        found.append(
            Finding(node.name, f"runs {about['version']}, and here is {__version__}", f"update {newer}")
        )
    return [*found, *of_certificate(config, node, access)], state


def _after_elections(ask: Callable[[], T], is_well: Callable[[T], bool]) -> T:
    """Return `query()`. If the result is unhealthy, wait for a possible election and query once more."""
    answer = ask()
    if is_well(answer):
        return answer
    time.sleep(ELECTION_S)
    return ask()


def _how_to_start(config: Config, node: NodeAddress) -> str:
    command = command_line("python", "node.py", "--id", node.id, "--config", config.path.name)
    return f"start it on its machine: {command}"


def _how_to_renew(config: Config, node: NodeAddress) -> str:
    command = command_line("certs", config.tls, "--node", f"{node.id}={node.host}", "--config", config.path)
    return f"make another certificate, and restart the node with it: {command}"


def of_certificate(config: Config, node: NodeAddress, access: Access) -> Iterator[Finding]:
    """Report how long a node's certificate remains valid, or that the node does not use TLS yet."""
    if config.tls is None:
        return
    try:
        with access.strict().connect(node.host, node.port, ANSWER_S) as opened:
            ends = opened.valid_until() if isinstance(opened, TlsSocket) else 0.0
    except CertificateRefused as error:
        yield Finding(node.name, str(error), _how_to_renew(config, node))
    except TlsFailed:
        yield Finding(node.name, "speaks no TLS yet", 'restart it with a config.json that has "tls"')
    except OSError:
        return  # the node has just stopped
    else:
        days = (ends - time.time()) / 86_400
        to_do = _how_to_renew(config, node) if days < CERTIFICATE_DAYS else ""
        yield Finding(node.name, f"its certificate is valid for {days:,.0f} days", to_do)


def of_members(config: Config, states: Mapping[int, Mapping[str, Any]]) -> Iterator[Finding]:
    """Check that all nodes belong to one cluster and know a leader, and that config.json lists the members."""
    if not states:
        return
    if not _are_of_one_cluster(states):
        for id, state in states.items():
            yield Finding(
                f"n{id}",
                f"belongs to cluster {state['cluster']}",
                "correct the addresses: not all are of one cluster",
            )
        return
    newest = _newest(states)
    members, listed = _members(states), set(config.members())
    for id in sorted(listed - members):
        yield Finding(
            f"n{id}", "is listed in config.json, and no member", "take it out there, or let it --join"
        )
    for id in sorted(members - listed):
        address = newest["addresses"].get(str(id), "?")
        yield Finding(
            f"n{id}", f"is a member at {address} that config.json does not list", "add it there, for clients"
        )
    for id in sorted(members & states.keys()):
        if not states[id]["leader_id"]:
            yield Finding(f"n{id}", "knows no leader", TO_BE_HEARD)


def _are_of_one_cluster(states: Mapping[int, Mapping[str, Any]]) -> bool:
    return len({state["cluster"] for state in states.values()}) == 1


def _newest(states: Mapping[int, Mapping[str, Any]]) -> Mapping[str, Any]:
    return max(states.values(), key=lambda state: (state["term"], state["commit_index"]))


def _members(states: Mapping[int, Mapping[str, Any]]) -> set[int]:
    newest = _newest(states)
    return {*newest["members"], *newest["learners"]}


def of_hearing(
    config: Config, states: Mapping[int, Mapping[str, Any]], nodes: Mapping[str, Mapping[str, Any]]
) -> Iterator[Finding]:
    """Report the members that have no contact with the leader, except those that other checks have reported."""
    told = {id for id in config.members() if id not in states or not states[id]["leader_id"]}
    for id, seen in nodes.items():
        if not seen["machine"] and int(id) not in told:
            yield Finding(f"n{id}", "is not heard by the leader", TO_BE_HEARD)


def of_unreached_leader(config: Config, states: Mapping[int, Mapping[str, Any]]) -> Iterator[Finding]:
    """Report a leader that clients cannot reach. Its heartbeats still arrive, so no other node is elected."""
    leader = _newest(states)["leader_id"] if len(states) >= config.majority else 0
    if leader and leader not in states:
        yield Finding(f"n{leader}", "leads, and cannot be called", TO_LEAD_ELSEWHERE)


def of_queues(stats: Mapping[str, Any], workers: Sequence[Mapping[str, Any]]) -> Iterator[Finding]:
    """Report the queues that have long-waiting jobs and no active worker."""
    served = {queue for worker in workers if not worker["quiet"] for queue in worker["queues"]}
    idle = {queue: s for queue, s in _waiting(stats).items() if queue not in served}
    for queue, seconds in idle.items():
        ready = stats["queues"][queue]["ready"]
        yield Finding(
            f"queue {queue}",
            f"{ready:,} jobs are ready, the oldest for {seconds:,.0f} s, and no worker takes of it",
            f"start one: {command_line('worker', '--queues', queue)} --tasks ...",
        )
    if not idle:
        yield Finding("workers", f"{len(workers)} heard of, and no queue waits for one")


def _waiting(stats: Mapping[str, Any]) -> Mapping[str, float]:
    """Return the age in seconds of the oldest ready job, for each queue in which it exceeds `LONG_WAIT_S`."""
    return {queue: ms / 1_000 for queue, ms in stats["oldest_ready_ms"].items() if ms > SOON_S * 1_000}


def of_tasks(queue: JobQueue, name: str) -> Iterator[Finding]:
    """Report the tasks that no worker of a queue knows, among the 100 newest long-waiting jobs."""
    page = queue.list(queue=name, state="ready", before=time.time() - SOON_S)
    for task, job in {job["task"]: job["id"] for job in page["jobs"]}.items():
        with contextlib.suppress(Fault):  # the job was removed, or the node runs an older version
            answer = queue.why(job)
            if answer.reason is not None and answer.reason.values == task:
                yield Finding(f"queue {name}", f"its jobs of task {task} wait", answer.conclusion)
