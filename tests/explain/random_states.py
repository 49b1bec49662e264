"""A check of `assess_entry_loss` against random cluster states.

For a "can vanish" verdict, the generated loss scenario is run, as the window would run it. For a "safe" verdict,
loss_search.py looks for a loss within two more terms, up to a maximum number of states.

    python -m tests.explain.random_states 1000        # check 1,000 states and print a summary
"""

import sys
import tempfile
from collections import Counter
from pathlib import Path
from random import Random
from typing import NamedTuple

from glassraft.explain import ClusterState, assess_entry_loss, build_loss_scenario
from glassraft.simulation.scenario import ScenarioError
from tests.explain.harness import Stage
from tests.explain.loss_search import Search, frozen_node, late

TERMS_FURTHER = 2
SETTINGS = ("", "", "", "empty_entries=off", "empty_entries=off", "pre_vote=on check_quorum=on", "check_quorum=on")
WORDS = {
    "release": 60, "drop": 8, "duplicate": 3, "timeout": 9, "heartbeat": 8, "propose": 6, "crash": 3, "restart": 3,
}  # fmt: skip


class Verdict(NamedTuple):
    """The verdict for one entry in one state, and the outcome of checking it."""

    said: str
    outcome: str
    """"played" if the loss was reproduced. For a safe entry: "no loss", "undecided" (search limit) or "lost"."""


def chance(seed: int, folder: Path) -> tuple[Stage, Random]:
    """Return a cluster of three or five nodes after random crashes and delayed, lost or duplicated messages."""
    random = Random(seed)
    size = random.choice((3, 5))
    stage = Stage(folder).run(f"cluster {size} leader=n1 {random.choice(SETTINGS)} seed={seed}\nhold * -> *")
    for _ in range(random.randint(10, 90)):
        line = _line(stage, random)
        if line:
            stage.run(line)
    return stage, random


def _line(stage: Stage, random: Random) -> str:
    """Return a random command, or an empty string if the chosen kind of command has no possible target."""
    world = stage.scenario.world
    [word] = random.choices(list(WORDS), list(WORDS.values()))
    if word in ("release", "drop", "duplicate"):
        if not world.network.held:
            return ""
        chosen = random.choice(world.network.held)
        alike = [each for each in world.network.held if _name(each) == _name(chosen)]
        return f"{word} {_name(chosen)} {[each is chosen for each in alike].index(True) + 1}"
    up = [node for node in world.nodes.values() if node.replica is not None]
    down = [node for node in world.nodes.values() if node.replica is None]
    leaders = [node for node in up if node.server.role == "leader"]
    others = [node for node in up if node not in leaders]
    fitting = {"timeout": others, "heartbeat": leaders, "propose": leaders, "crash": up, "restart": down}[word]
    if not fitting:
        return ""
    return f"{word} n{random.choice(fitting).id}" + (" x" if word == "propose" else "")


def _name(carried) -> str:
    message = carried.message
    return f"n{message.sender} -> n{message.receiver} {type(message).__name__}"


def an_entry(moment: ClusterState, random: Random) -> tuple[int, int] | None:
    """Choose an entry that is not known to be committed, preferring those on the most nodes."""
    counted = Counter(
        (index, term)
        for node in moment.nodes.values()
        for first, last, term in node.log
        for index in range(first, last + 1)
    )
    open_ones = [entry for entry in sorted(counted) if assess_entry_loss(moment, *entry).verdict != "committed"]
    most = max((counted[entry] for entry in open_ones), default=0)
    if random.random() < 0.7:
        open_ones = [entry for entry in open_ones if counted[entry] == most]
    return random.choice(open_ones) if open_ones else None


def judge(seed: int, cap: int) -> Verdict | None:
    """Assess an entry in the seed's state, and check the verdict. Return None if all entries are committed."""
    with tempfile.TemporaryDirectory() as folder:
        stage, random = chance(seed, Path(folder))
        try:
            moment = stage.moment()
            entry = an_entry(moment, random)
            if entry is None:
                return None
            verdict = assess_entry_loss(moment, *entry).verdict
            if verdict == "can vanish":
                return Verdict(verdict, _play(stage, entry, build_loss_scenario(moment, *entry)))
            return Verdict(verdict, _search(stage, entry, cap))
        finally:
            stage.scenario.close()


def _play(stage: Stage, entry: tuple[int, int], lines: tuple[str, ...]) -> str:
    index, term = entry
    try:
        stage.run("\n".join(lines))
    except ScenarioError as error:
        return f"stopped: {error}"
    nodes = stage.moment()
    there = {node.term_at(index) for node in nodes.nodes.values() if node.commit_index >= index}
    left = [id for id in nodes.running if nodes.node(id).term_at(index) == term]
    if stage.broken():
        return f"broken: {stage.broken()}"
    return "played" if there and term not in there and not left else f"not lost: {there} {left}"


def _search(stage: Stage, entry: tuple[int, int], cap: int) -> str:
    world = stage.scenario.world
    messages = [
        message
        for carried in world.network.held
        if carried.receiver_incarnation in (None, carried.receiver.incarnation)
        for message in late(carried.message)
    ]
    servers = [frozen_node(node) for node in world.nodes.values()]
    found, _ = Search(len(servers)).finds_a_loss(servers, messages, entry, TERMS_FURTHER, cap)
    return {True: "lost", False: "no loss", None: "undecided"}[found]


def main() -> None:
    """Check random states, and print the number of each outcome. Arguments: count, first seed, search limit."""
    wanted = int(sys.argv[1]) if len(sys.argv) > 1 else 100
    first = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    cap = int(sys.argv[3]) if len(sys.argv) > 3 else 3_000
    counts: Counter[Verdict] = Counter()
    seed = first
    while counts.total() < wanted:
        verdict = judge(seed, cap)
        if verdict is not None:
            counts[verdict] += 1
            if verdict.outcome not in ("played", "no loss", "undecided"):
                print(f"seed {seed}: {verdict.said}, but {verdict.outcome}", flush=True)
        seed += 1
    for verdict, count in counts.most_common():
        print(f"{count:6} {verdict.said}: {verdict.outcome[:40]}")


if __name__ == "__main__":
    main()
