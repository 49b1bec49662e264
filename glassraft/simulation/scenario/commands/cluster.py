"""The `cluster` command and its options. By default, elections follow the Raft paper without extensions."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from glassraft._compat import current_path
from glassraft.raft.log import Log
from glassraft.raft.messages import LogPosition
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    count,
    node_id,
    one_of,
    options,
    switch,
    whole,
    word,
)
from glassraft.simulation.scenario.world import ScenarioWorld
from glassraft.simulation.world.components import REAL, Components
from glassraft.simulation.world.tunable_table import TUNABLES

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario

AS_PRINTED: Final = Settings(pre_vote=False, check_quorum=False)
"""Raft settings for the basic algorithm of the paper: pre-vote and check-quorum are disabled."""


class NoEmptyEntries(Server):
    """A server that appends no no-op entry when it is elected, as in the figures of the Raft paper."""

    def append_noop(self) -> None:
        """Do nothing, so that the first entry of the term is a client's command."""


class BacksUpOneByOne(Rules):
    """Rules under which the leader decrements nextIndex by one per rejection, as in Figure 2 (§5.3)."""

    def conflict(self, log: Log, prev_log: LogPosition) -> LogPosition:
        """Return a conflict hint that reveals nothing about the follower's log."""
        return LogPosition(0, prev_log.index)


FIELDS: Final[dict[str, tuple[str, Callable[[str, str], Any]]]] = {
    "batch": ("batch_entries", whole),
    "chunk": ("chunk_bytes", whole),
    "kept": ("kept_entries", whole),
    "compact": ("compact_entries", whole),
    "pre_vote": ("pre_vote", switch),
    "check_quorum": ("check_quorum", switch),
    "leases": ("lease_reads", switch),
}
"""Cluster options that map to Raft settings: the name of the setting and the parser for its value."""

OTHERS: Final = ("leader", "spare", "seed", "broken", "empty_entries", "back_up")


@word("cluster 3 [OPTION=VALUE ...]")
def cluster(scenario: "Scenario", words: list[str]) -> None:
    """create a cluster of nodes n1 to n3, all of them followers in term 0"""
    count(words, 1)
    given = {current_path(key) if "." in key else key: value for key, value in options(words[1:]).items()}
    for key in given:
        if key not in TUNABLES:
            one_of(key, (*OTHERS, *FIELDS), "option of a cluster")
    scenario.take_up(
        partial(
            ScenarioWorld,
            whole(words[0], "a cluster's size"),
            _settings(given),
            _parts(given),
            scenario,
            spares=whole(given["spare"], "spare") if "spare" in given else 0,
            seed=given.get("seed", 0),
            record=scenario.record,
        ),
        {key: whole(value, key) for key, value in given.items() if key in TUNABLES},
    )
    if "leader" in given:
        with scenario.silence():
            _elect(scenario, given["leader"])


def _settings(given: dict[str, str]) -> Settings:
    changes = {field: parse(given[key], key) for key, (field, parse) in FIELDS.items() if key in given}
    try:
        return replace(AS_PRINTED, **changes)
    except ValueError as error:
        raise ScenarioError(str(error)) from None


def _parts(given: dict[str, str]) -> Components:
    """Return the real or mutant components, modified by the `empty_entries` and `back_up` options."""
    parts = ZOO[one_of(given["broken"], ZOO, "broken rule")].parts if "broken" in given else REAL
    if not switch(given.get("empty_entries", "on"), "empty_entries"):
        parts = replace(parts, server=type("Server", (NoEmptyEntries, parts.server), {}))
    if one_of(given.get("back_up", "by_term"), ("by_term", "one_by_one"), "way to back up") == "one_by_one":
        parts = replace(parts, rules=type("Rules", (BacksUpOneByOne, type(parts.rules)), {})())
    return parts


def _elect(scenario: "Scenario", name: str) -> None:
    """Make the named node the leader by firing its election timer and then its heartbeat timer."""
    [node] = scenario.running([name])
    # A node that has just started denies all votes (diss. §6.4.1).
    if scenario.world.settings.raft.lease_reads:
        scenario.world.stand_still(scenario.world.settings.raft.election_shortest_s)
    for _ in range(2):
        scenario.world.fire_timer(node)
        scenario.world.resolve()
    if node.server.role != "leader":
        raise ScenarioError(f"n{node_id(name)} was not elected")
