"""Scenario commands that filter the transcript and print the state of nodes."""

from typing import TYPE_CHECKING, Any

from glassraft.simulation.scenario.syntax import check_arg_count, parse_choice, parse_positive_int, scenario_command

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

MAX_LISTED_JOBS = 1_000


@scenario_command("quiet", help="suppress transcript output, except for property violations")
def suppress_output(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 0, 0)
    scenario.is_quiet = True


@scenario_command("show [n1 n3]", help="resume transcript output, for all nodes or only the given ones")
def resume_output(scenario: "Scenario", args: list[str]) -> None:
    scenario.is_quiet = False
    scenario.shown = {node.id for node in scenario.nodes(args)}


@scenario_command(
    "logs [n1 n3]",
    help="print each node's role, term, commit index and the terms of its log entries, after any snapshot's index@term",
)
def print_logs(scenario: "Scenario", args: list[str]) -> None:
    for node in _named_or_all_nodes(scenario, args):
        if scenario.world.disk_damage.repair_stage(node) == "waiting":
            scenario.lines.append(f"n{node.id} {'waiting':27} log damaged")
            continue
        log = node.disk.open()
        terms = [str(log.term_at(index)) for index in range(log.first_index, log.last_index + 1)]
        base = [f"({log.base.index}@{log.base.term})"] if log.base.index else []
        line = f"n{node.id} {_format_node_state(node):27} log {' '.join(base + terms)}"
        scenario.lines.append(line.rstrip())


def _format_node_state(node: "Node") -> str:
    if node.replica is None:
        return f"down      term={node.disk.hard_state.term}"
    server = node.server
    role = "paused" if node.paused else server.role
    return f"{role:9} term={server.current_term} commit={server.commit_index}"


@scenario_command("jobs [n1 n3]", help="print the jobs on each running node, oldest first, with their states")
def print_jobs(scenario: "Scenario", args: list[str]) -> None:
    for node in _named_or_all_nodes(scenario, args):
        if node.replica is not None:
            scenario.world.commit_sqlite_transaction(node)
            jobs = ", ".join(f"{job['task']} {job['state']}" for job in list_jobs(node))
            scenario.lines.append(f"n{node.id} holds {jobs or 'no job'}")


def list_jobs(node: "Node") -> list[dict[str, Any]]:
    """Return the jobs that a reader of a node's queue sees, oldest first."""
    return list(reversed(node.queue_reader.list_jobs(limit=MAX_LISTED_JOBS)["jobs"]))


@scenario_command("refusals", help="print how often each node rejected AppendEntries in the consistency check")
def print_append_rejection_counts(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 0, 0)
    per_node = ", ".join(f"n{id} {count}" for id, count in sorted(scenario.refusals.items()))
    scenario.lines.append(f"{scenario.refusals.total()} rejections: {per_node}")


@scenario_command(
    "goal broken 12",
    "goal leaderless 6",
    help="challenge the user to violate an invariant, or cause three leaderless terms in a row, in at most N moves",
)
def set_challenge_for_learner(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    parse_choice(args[0], ("broken", "leaderless"), "goal")
    parse_positive_int(args[1], "the number of moves")


def _named_or_all_nodes(scenario: "Scenario", args: list[str]) -> list["Node"]:
    return scenario.nodes(args) or list(scenario.world.nodes.values())
