"""The named scenarios of the budget stage, which count messages against the limits in budgets.py."""

from functools import partial

from glassraft.lab import budgets
from glassraft.lab.runs.history import Call
from glassraft.lab.runs.rules import Rule, Violation
from glassraft.lab.runs.scenarios import SETTLING_S, Scenario, add_scenario, start_with_leader
from glassraft.lab.runs.simulation import Simulation

IDLE_HEARTBEATS = 20
COMMANDS = 30

SCENARIOS: list[Scenario] = []
scenario = partial(add_scenario, SCENARIOS)


def _requests_to_n2(run: Simulation, start: int) -> list[Call]:
    return [call for call in run.calls_since(start, "on_append_entries") if call.node == 2]


@scenario("budget/idle-messages", 3)
def idle_messages(run: Simulation) -> None:
    """An idle leader sends little more than heartbeats."""
    start_with_leader(run)
    run.run(SETTLING_S)
    start = len(run.cluster.history)
    run.run(IDLE_HEARTBEATS * budgets.HEARTBEAT_S)
    count, limit = len(_requests_to_n2(run, start)), (IDLE_HEARTBEATS + 1) * budgets.MAX_IDLE_REQUESTS_PER_HEARTBEAT
    if count > limit:
        text = (
            f"With no commands, n1 sent n2 {count:,} requests in {IDLE_HEARTBEATS} heartbeat intervals. The budget is "
            f"{budgets.MAX_IDLE_REQUESTS_PER_HEARTBEAT} per interval. After a reply, send again only if the follower "
            "still lacks entries."
        )
        raise Violation(Rule.MESSAGE_BUDGET, text, nodes=(1, 2))


@scenario("budget/stable-leader", 3, 5)
def stable_leader(run: Simulation) -> None:
    """No election starts while nothing fails, whether the leader is idle or busy."""
    start_with_leader(run)
    run.expect_leader_to_stay(1, budgets.STABLE_LEADER_S / 2)
    for _ in range(COMMANDS):
        run.submit(1)
        run.expect_leader_to_stay(1, budgets.STABLE_LEADER_S / 2 / COMMANDS)


@scenario("budget/messages-per-command", 3, 5)
def messages_per_command(run: Simulation) -> None:
    """A command needs only a few requests per follower."""
    start_with_leader(run)
    start, started_at = len(run.cluster.history), run.now
    for _ in range(COMMANDS):
        run.expect_agreement()
    heartbeats = int((run.now - started_at) / budgets.HEARTBEAT_S) + 1
    count = len(_requests_to_n2(run, start))
    limit = COMMANDS * budgets.MAX_REQUESTS_PER_COMMAND + heartbeats * budgets.MAX_IDLE_REQUESTS_PER_HEARTBEAT
    if count > limit:
        text = (
            f"n1 sent n2 {count:,} requests for {COMMANDS} commands in {heartbeats} heartbeat intervals. The budget "
            f"is {limit}: {budgets.MAX_REQUESTS_PER_COMMAND} per command and "
            f"{budgets.MAX_IDLE_REQUESTS_PER_HEARTBEAT} per interval."
        )
        raise Violation(Rule.MESSAGE_BUDGET, text, nodes=(1, 2))


@scenario("budget/entries-sent", 3)
def entries_sent(run: Simulation) -> None:
    """A leader does not keep sending entries that a follower has acknowledged."""
    start_with_leader(run)
    start = len(run.cluster.history)
    for _ in range(COMMANDS):
        run.expect_agreement()
    run.run(SETTLING_S)
    count = sum(len(call.message.entries) for call in _requests_to_n2(run, start))
    if count > COMMANDS * budgets.MAX_SENDS_PER_ENTRY:
        text = (
            f"n1 sent n2 {count:,} entries for {COMMANDS} commands. The budget is {budgets.MAX_SENDS_PER_ENTRY} per "
            "command. Send only the entries from next_index on, and advance it when a request succeeds."
        )
        raise Violation(Rule.ENTRY_BUDGET, text, nodes=(1, 2))


@scenario("budget/backtracking", 3)
def backtracking(run: Simulation) -> None:
    """A new leader needs few rejections to repair a log that lacks many entries, or has many conflicting ones."""
    start_with_leader(run)
    _repair_log(run, follower=3, old_leader=1, new_leader=2, problem="lacked")
    run.partition((1, 3))
    run.submit(2, budgets.BACKTRACKING_ENTRIES)
    run.elect(1)
    _repair_log(run, follower=2, old_leader=1, new_leader=3, problem="had in conflict with the leader's")


def _repair_log(run: Simulation, *, follower: int, old_leader: int, new_leader: int, problem: str) -> None:
    run.partition((old_leader, new_leader))
    for _ in range(budgets.BACKTRACKING_ENTRIES // 10):
        run.submit(old_leader, 9)
        run.expect_agreement(old_leader, new_leader)
    run.elect(new_leader)
    run.partition(run.ids)
    history, probes = run.cluster.history, set()

    def is_over() -> bool:
        """Note a rejection. Return True if there are too many, or if the leader has found where the logs match."""
        call = history[-1]
        if not (isinstance(call, Call) and call.node == follower and call.handler == "on_append_entries"):
            return False
        if not call.result.reply.success:
            probes.add(call.message.prev_log_index)
        return len(probes) > budgets.MAX_BACKTRACKING_PROBES or call.result.reply.success

    run.run(budgets.PROGRESS_TIMEOUT_S, is_over)
    if len(probes) > budgets.MAX_BACKTRACKING_PROBES:
        text = (
            f"n{new_leader} had to back up over {budgets.BACKTRACKING_ENTRIES} entries that n{follower} {problem}. "
            f"More than {budgets.MAX_BACKTRACKING_PROBES} values of prev_log_index were rejected, from {max(probes)} "
            f"down to {min(probes)}. Let the follower return a hint in conflict_index, and let the leader use it."
        )
        raise Violation(Rule.BACKTRACKING, text, nodes=sorted((follower, new_leader)), stalled=(new_leader, follower))
    run.expect_agreement()
