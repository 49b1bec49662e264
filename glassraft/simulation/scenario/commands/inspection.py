"""Scenario commands that filter the transcript and print the state of nodes."""

from typing import TYPE_CHECKING

from glassraft.simulation.scenario.syntax import count, one_of, whole, word

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

MOST_JOBS = 1_000


@word("quiet")
def quiet(scenario: "Scenario", words: list[str]) -> None:
    """suppress transcript output, except for property violations"""
    count(words, 0, 0)
    scenario.is_quiet = True


@word("show [n1 n3]")
def show(scenario: "Scenario", words: list[str]) -> None:
    """resume transcript output, for all nodes or only the given ones"""
    scenario.is_quiet = False
    scenario.shown = {node.id for node in scenario.nodes(words)}


@word("logs [n1 n3]")
def logs(scenario: "Scenario", words: list[str]) -> None:
    """print each node's role, term, commit index and entry terms, after (index@term) if compacted"""
    for node in _those(scenario, words):
        log = node.disk.open()
        terms = [str(log.term_at(index)) for index in range(log.first_index, log.last_index + 1)]
        base = [f"({log.base.index}@{log.base.term})"] if log.base.index else []
        line = f"n{node.id} {_state(node):27} log {' '.join(base + terms)}"
        scenario.lines.append(line.rstrip())


def _state(node: "Node") -> str:
    if node.replica is None:
        return f"down      term={node.disk.hard_state.term}"
    server = node.server
    role = "paused" if node.paused else server.role
    return f"{role:9} term={server.current_term} commit={server.commit_index}"


@word("jobs [n1 n3]")
def jobs(scenario: "Scenario", words: list[str]) -> None:
    """print the jobs on each running node, oldest first, with their states"""
    for node in _those(scenario, words):
        if node.replica is not None:
            scenario.world.look(node)
            scenario.lines.append(f"n{node.id} holds {', '.join(_jobs(node)) or 'no job'}")


def _jobs(node: "Node") -> list[str]:
    page = node.reader.list(limit=MOST_JOBS)
    return [f"{job['task']} {job['state']}" for job in reversed(page["jobs"])]


@word("refusals")
def refusals(scenario: "Scenario", words: list[str]) -> None:
    """print how often each node rejected AppendEntries in the consistency check"""
    count(words, 0, 0)
    each = ", ".join(f"n{id} {count}" for id, count in sorted(scenario.refusals.items()))
    scenario.lines.append(f"{scenario.refusals.total()} refusals: {each}")


@word("goal broken 12", "goal leaderless 6")
def goal(scenario: "Scenario", words: list[str]) -> None:
    """set a playground goal and move limit: violate an invariant, or reach three leaderless terms in a row"""
    count(words, 2, 2)
    one_of(words[0], ("broken", "leaderless"), "goal")
    whole(words[1], "the number of moves")


def _those(scenario: "Scenario", words: list[str]) -> list["Node"]:
    return scenario.nodes(words) or list(scenario.world.nodes.values())
