"""The named scenarios of the first four stages. Each docstring states what the scenario expects.

A scenario steers with faults and waits for conditions. It never assumes how a solution batches or retries. The rules
are checked after every step, and every scenario ends by healing all faults and expecting agreement.
"""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from glassraft.lab import budgets
from glassraft.lab.interface import AppendEntries, AppendEntriesReply, RequestVoteReply
from glassraft.lab.runs.cluster import Message
from glassraft.lab.runs.simulation import ROUND_TRIP_S, Simulation, Unreliability, no_message

Script = Callable[[Simulation], None]

SETTLING_S = 0.5
"""A few heartbeats, in which a leader replicates a few entries."""

LONG_BATCH = 70
"""More entries than most solutions send in one request."""


class Scenario(NamedTuple):
    """A script, and the sizes of the clusters on which it is run."""

    id: str
    sizes: tuple[int, ...]
    script: Script


def add_scenario(scenarios: list[Scenario], id: str, *sizes: int) -> Callable[[Script], Script]:
    """Return a decorator that adds a script to a list of scenarios."""

    def add(script: Script) -> Script:
        scenarios.append(Scenario(id, sizes, script))
        return script

    return add


SCENARIOS: list[Scenario] = []
scenario = partial(add_scenario, SCENARIOS)


def start_with_leader(run: Simulation) -> None:
    """Elect n1, and bring every node up to date. The election timers stay stopped."""
    run.elect(1)
    run.expect_agreement()


def start_with_long_log(run: Simulation) -> None:
    """Commit a long log on all nodes but the last, which stays isolated."""
    group = run.ids[:-1]
    run.partition(group)
    run.elect(1)
    run.partition()  # Otherwise each command could start its own chain of requests.
    run.submit(1, budgets.LONG_LOG_ENTRIES)
    run.partition(group)
    run.expect_agreement(*group)


def is_append_entries_reply(message: Message) -> bool:
    return isinstance(message.body, AppendEntriesReply)


# Elections


@scenario("elections/first-leader", 3)
def first_leader(run: Simulation) -> None:
    """A new cluster elects a leader, whose heartbeats prevent further elections."""
    run.elect(1)
    run.expect_leader_to_stay(1, 3)


@scenario("elections/re-election", 3, 5)
def re_election(run: Simulation) -> None:
    """The others replace an isolated leader, which steps down when it returns."""
    for _ in range(3):
        old = run.expect_leader()
        run.isolate(old)
        run.expect_leader(*(id for id in run.ids if id != old))
        run.heal()


@scenario("elections/no-majority", 2, 4, 5)
def no_majority(run: Simulation) -> None:
    """Half of the nodes, or fewer, cannot elect a leader."""
    run.partition(run.ids[: len(run.ids) // 2])
    run.run(3)


@scenario("elections/split-vote", 3, 4)
def split_vote(run: Simulation) -> None:
    """Of two candidates in one term at most one wins, and the cluster recovers if all nodes are candidates."""
    run.has_election_timers = False
    for candidates in ((1, 2), run.ids):
        for id in candidates:
            run.perform("timeout", id)
        run.run(SETTLING_S)


@scenario("elections/duplicated-votes", 5)
def duplicated_votes(run: Simulation) -> None:
    """A vote that arrives three times counts once."""
    run.partition((1, 2))
    run.hold = lambda message: message.is_reply
    run.try_to_elect(1, attempts=1)
    run.release(times=3)


@scenario("elections/late-votes", 3, 5)
def late_votes(run: Simulation) -> None:
    """Votes count only in their own term, and only while the node is still a candidate."""
    run.hold = lambda message: message.is_reply
    run.try_to_elect(1, attempts=1)
    run.partition()
    run.perform("timeout", 1)
    run.release()
    for voter in run.ids[1:3] if len(run.ids) == 5 else ():
        run.partition((1, voter))
        run.try_to_elect(1, attempts=1)
    run.partition(run.ids)
    run.hold = lambda message: isinstance(message.body, RequestVoteReply) and message.receiver == 1
    run.try_to_elect(1, attempts=1)
    run.elect(2)
    run.run(SETTLING_S)
    run.release()


@scenario("elections/late-request-vote", 3, 5)
def late_request_vote(run: Simulation) -> None:
    """A node that has voted and then heard from the leader refuses another candidate of the same term."""
    rivals = run.ids[1 : len(run.ids) // 2 + 1]
    run.hold = lambda message: message.sender in rivals and not message.is_reply
    for id in rivals:
        run.try_to_elect(id, attempts=1)
    run.elect(1)
    run.run(SETTLING_S)
    run.release()


@scenario("elections/lone-node", 1)
def lone_node(run: Simulation) -> None:
    """In a cluster of one, the candidate's own vote is a majority."""
    run.elect(1)


# Replication


@scenario("replication/agreement", 3, 5)
def agreement(run: Simulation) -> None:
    """Every node applies every command, whether commands arrive one at a time or together."""
    start_with_leader(run)
    run.expect_agreement()
    run.submit(1, 5)


@scenario("replication/follower-catches-up", 3)
def follower_catches_up(run: Simulation) -> None:
    """A majority commits without an isolated follower, which catches up later, also under a new leader."""
    start_with_leader(run)
    for next_leader in (1, 2):
        run.partition((1, 2))
        run.submit(1, 4)
        run.expect_agreement(1, 2)
        run.elect(next_leader)
        run.partition(run.ids)
        run.expect_agreement()


@scenario("replication/minority-cannot-commit", 4, 5)
def minority_cannot_commit(run: Simulation) -> None:
    """A leader that reaches one follower commits nothing, however often that follower replies."""
    start_with_leader(run)
    run.partition((1, 2))
    run.unreliability = Unreliability(duplication=0.2)
    run.submit(1, 2)
    run.run(SETTLING_S)


@scenario("replication/uneven-logs", 5)
def uneven_logs(run: Simulation) -> None:
    """A leader commits the entries that a majority stores, although those logs have different lengths."""
    start_with_leader(run)
    for follower in (2, 3):
        run.partition((1, follower))
        run.submit(1)
        run.run(SETTLING_S)


@scenario("replication/deposed-leader", 3)
def deposed_leader(run: Simulation) -> None:
    """The entries that an isolated leader appended are replaced, and are never applied."""
    start_with_leader(run)
    run.partition((2, 3))
    run.submit(1, 3)
    run.elect(2)
    run.expect_agreement(2, 3)
    run.elect(3)
    run.partition(run.ids)
    run.expect_agreement()


@scenario("replication/late-requests", 3)
def late_requests(run: Simulation) -> None:
    """Requests that arrive late, twice and in reverse order neither remove nor duplicate entries."""
    start_with_leader(run)
    run.hold = lambda message: message.receiver == 2
    for _ in range(3):
        run.run(0.15)
        run.submit(1)
    late, run.held, run.hold = run.held, [], no_message
    run.expect_agreement()
    run.held = late
    run.release(times=2, newest_first=True)


@scenario("replication/reordered-replies", 3)
def reordered_replies(run: Simulation) -> None:
    """A late or duplicated reply confirms only the entries of its own request."""
    start_with_leader(run)
    run.hold = is_append_entries_reply
    run.submit(1)
    run.run(0.25)
    run.partition()
    run.submit(1, 2)
    run.release(times=2, newest_first=True)


@scenario("replication/lost-messages", 3, 5)
def lost_messages(run: Simulation) -> None:
    """The leader sends entries again if a request or its reply is lost."""
    start_with_leader(run)
    run.unreliability = Unreliability(loss=0.4)
    for _ in range(10):
        run.submit(1)
        run.run(0.07)


@scenario("replication/long-log-late-rejection", 3)
def long_log_late_rejection(run: Simulation) -> None:
    """A follower catches up on a long log, and a late copy of its first rejection does not stall it."""
    _repeat_reply_after_catching_up(run, success=False)


@scenario("replication/long-log-late-success", 3)
def long_log_late_success(run: Simulation) -> None:
    """A follower catches up on a long log, and a late copy of its first confirmation does not stall it."""
    _repeat_reply_after_catching_up(run, success=True)


def _repeat_reply_after_catching_up(run: Simulation, *, success: bool) -> None:
    start_with_long_log(run)
    run.elect(2)
    run.partition(run.ids)
    run.expect_agreement(commands=0)
    run.run(SETTLING_S)  # A reply that is still in flight could undo the harm.
    for message in filter(is_append_entries_reply, run.delivered_messages()):
        if message.sender == 3 and message.body.success == success:
            run.perform("deliver", message.receiver, message)
            break
    run.expect_agreement()


@scenario("replication/lost-confirmations", 3)
def lost_confirmations(run: Simulation) -> None:
    """An entry whose confirmations were all lost is committed, although no further command arrives."""
    start_with_leader(run)
    run.drop = is_append_entries_reply
    run.submit(1)
    run.run(SETTLING_S)


@scenario("replication/small-clusters", 1, 2)
def small_clusters(run: Simulation) -> None:
    """Clusters of one and of two nodes commit commands too."""
    start_with_leader(run)


# Persistence


@scenario("persistence/vote-after-restart", 3)
def vote_after_restart(run: Simulation) -> None:
    """A node that restarts does not vote again in the same term."""
    run.partition((1, 2))
    run.elect(1)
    run.partition((2, 3))
    run.reboot(2)
    run.try_to_elect(3, attempts=1)


@scenario("persistence/restart-all", 1, 3)
def restart_all(run: Simulation) -> None:
    """Committed entries survive a restart of every node, and are applied again from index 1."""
    for _ in range(3):
        run.expect_agreement()
        run.reboot(*run.ids)


@scenario("persistence/leader-restarts", 3)
def leader_restarts(run: Simulation) -> None:
    """An entry that only the leader and one follower store survives their restart."""
    start_with_leader(run)
    run.partition((1, 2))
    run.expect_agreement(1, 2)
    run.reboot(1, 2)
    run.partition((1, 3))
    run.expect_agreement(1, 3)


@scenario("persistence/many-conflicting-terms", 3)
def many_conflicting_terms(run: Simulation) -> None:
    """A leader repairs a log that conflicts with its own in many terms, and so needs many attempts."""
    run.drop = lambda message: isinstance(message.body, AppendEntries)
    for id in (3, 1) * 16:
        run.reboot(id)
        run.partition((id, 2))
        run.elect(id)


# Safety


@scenario("safety/stale-candidate", 3)
def stale_candidate(run: Simulation) -> None:
    """A node that lacks a committed entry is not elected, and does not prevent the election of one that has it."""
    start_with_leader(run)
    run.partition((1, 2))
    run.expect_agreement(1, 2)
    run.partition((2, 3))
    run.try_to_elect(3, attempts=2)
    run.expect_agreement(2, 3)


@scenario("safety/longer-but-older-log", 3)
def longer_but_older_log(run: Simulation) -> None:
    """A long log of an earlier term loses against a short log of a later term."""
    start_with_leader(run)
    run.partition((2, 3))
    run.submit(1, 5)
    run.elect(2)
    run.expect_agreement(2, 3)
    run.reboot(1)
    run.partition((1, 3))
    run.try_to_elect(1, attempts=3)
    run.elect(3)


@scenario("safety/earlier-term-entry", 3, 5)
def earlier_term_entry(run: Simulation) -> None:
    """A new leader does not commit an earlier term's entry just because it learns that a majority stores it."""
    start_with_leader(run)
    majority = run.ids[: len(run.ids) // 2 + 1]
    run.partition(majority)
    run.drop = is_append_entries_reply
    run.submit(1)
    run.run(SETTLING_S)
    run.drop = carries_entry_of_its_term
    run.elect(2)
    run.run(SETTLING_S)


def carries_entry_of_its_term(message: Message) -> bool:
    request = message.body
    return isinstance(request, AppendEntries) and any(entry.term == request.term for entry in request.entries)


@scenario("safety/figure-8", 5)
def figure_8(run: Simulation) -> None:
    """The five steps of Figure 8: entries that a majority stores are overwritten, so they must not be committed."""
    start_with_leader(run)
    run.partition((1, 2))  # (a) n1 replicates entries only to n2.
    run.submit(1, LONG_BATCH)
    run.run(SETTLING_S)
    run.perform("crash", 1)  # (b) n5 is elected, and appends an entry that it does not replicate.
    run.partition((3, 4, 5))
    run.elect(5)
    run.perform("crash", 5)
    run.partition()
    run.run(ROUND_TRIP_S)
    run.perform("restart", 1)  # (c) n1 is elected again, and replicates as many of its old entries as it can.
    run.partition((1, 2, 3))
    run.drop = carries_entry_of_its_term
    run.try_to_elect(1)  # Here and in (d), a node cannot win if it had postponed saving its entries.
    run.run(4 * SETTLING_S)
    run.perform("crash", 1)  # (d) n5 is elected again, and overwrites them.
    run.perform("restart", 5)
    run.partition((2, 3, 4, 5))
    run.drop = no_message
    run.try_to_elect(5)
    run.expect_agreement(2, 3, 4, 5)
    # A leader that sends old entries only together with its no-op learns nothing in (c). Its first heartbeat can
    # still confirm an old entry that a majority already stores.
    run.heal()
    run.expect_agreement()
    earlier_term_entry(run)


@scenario("safety/late-replies", 3, 5)
def late_replies(run: Simulation) -> None:
    """A node that leads again ignores the replies to its earlier term, and forgets that term's match_index."""
    start_with_leader(run)
    is_small = len(run.ids) == 3
    run.partition((1, 2))
    run.hold = is_append_entries_reply
    run.submit(1, 6)
    run.run(SETTLING_S)
    late, run.held, run.hold = run.held, [], no_message
    for message in () if is_small else late:
        run.perform("deliver", 1, message)
    run.partition(run.ids[1:] if is_small else run.ids[2:])
    run.elect(2 if is_small else 3)
    group = run.ids if is_small else (1, 3, 4, 5)
    run.partition(group)
    run.expect_agreement(*group)
    run.elect(1)
    run.partition()
    run.submit(1, 6)
    run.held = late
    run.release()


@scenario("safety/uncommitted-suffix", 3)
def uncommitted_suffix(run: Simulation) -> None:
    """A follower does not commit its own stale entries while the leader is still repairing its log."""
    start_with_leader(run)
    run.submit(1, LONG_BATCH)
    run.expect_agreement()
    run.partition((2, 3))
    run.submit(1, 3)
    run.elect(2)
    run.expect_agreement(2, 3)
    run.elect(3)
    run.expect_agreement(2, 3)
    run.reboot(1)
    run.partition(run.ids)
    run.expect_agreement()
