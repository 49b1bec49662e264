"""Cluster configurations, their history in the log, and their encoding as log entries (diss. §4).

A server uses the newest configuration in its log as soon as the entry is appended, whether or not it is committed
(diss. §4.1). If that entry is truncated, the previous configuration applies again. An entry also carries the
members' addresses, which only the replica uses.
"""

import json
from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

Address = tuple[str, int]
"""A host and a port."""


@dataclass(frozen=True, slots=True)
class Configuration:
    """The sorted IDs of the voters, which elect and commit, and of the learners, which only receive entries."""

    voters: tuple[int, ...]
    learners: tuple[int, ...] = ()

    @property
    def members(self) -> tuple[int, ...]:
        """The sorted IDs of all voters and learners."""
        return tuple(sorted(self.voters + self.learners))

    def with_learner(self, server: int) -> "Configuration":
        """Return a copy in which `server` is a learner (diss. §4.2.1)."""
        return Configuration(self.voters, tuple(sorted({*self.learners, server})))

    def with_voter(self, server: int) -> "Configuration":
        """Return a copy in which `server` is a voter."""
        learners = tuple(learner for learner in self.learners if learner != server)
        return Configuration(tuple(sorted({*self.voters, server})), learners)

    def without_member(self, server: int) -> "Configuration":
        """Return a copy in which `server` is not a member."""
        return Configuration(
            tuple(voter for voter in self.voters if voter != server),
            tuple(learner for learner in self.learners if learner != server),
        )


class ConfigurationHistory:
    """The configurations in a log, oldest first, each with the index of its entry.

    The oldest may have no entry in the log: it is the initial configuration (index 0), or comes from a snapshot.
    """

    def __init__(self, rows: Iterable[tuple[int, Configuration]]) -> None:
        self._rows = list(rows)
        self.newest_index, self.newest = self._rows[-1]
        """The configuration in effect, and the index of its entry (diss. §4.1)."""

    @property
    def indexed_configurations(self) -> Sequence[tuple[int, Configuration]]:
        return self._rows

    def at(self, index: int) -> tuple[int, Configuration]:
        """Return the configuration in effect at log index `index`, as (index of its entry, configuration)."""
        later = bisect_right(self._rows, index, key=lambda row: row[0])
        return self._rows[max(0, later - 1)]

    def append(self, index: int, configuration: Configuration) -> None:
        self._rows.append((index, configuration))
        self.newest_index, self.newest = index, configuration

    def truncate(self, first: int) -> bool:
        """Discard the configurations from index `first` on. Return True if the newest one changed."""
        before = len(self._rows)
        while len(self._rows) > 1 and self._rows[-1][0] >= first:
            self._rows.pop()
        self.newest_index, self.newest = self._rows[-1]
        return len(self._rows) < before

    def compact(self, index: int) -> None:
        """Discard the configurations that were in effect only before `index`."""
        later = bisect_right(self._rows, index, key=lambda row: row[0])
        del self._rows[: max(0, later - 1)]

    def reset(self, index: int, configuration: Configuration) -> None:
        """Replace the history with the configuration of a snapshot that replaced the log (§7)."""
        self._rows.clear()
        self.append(index, configuration)


def encode_configuration(configuration: Configuration, addresses: Mapping[int, Address], stamp_ms: int) -> str:
    """Return the command of a configuration entry, as canonical JSON that is identical on every node."""
    document = {
        "addresses": {str(id): [*addresses[id]] for id in configuration.members if id in addresses},
        "learners": [*configuration.learners],
        "t": stamp_ms,
        "voters": [*configuration.voters],
    }
    return json.dumps(document, separators=(",", ":"), sort_keys=True)


def parse_configuration(text: str) -> Configuration:
    """Parse the command of a configuration entry. Raise `ValueError` if it is malformed."""
    document = _parse_json_object(text)
    voters, learners = _parse_server_ids(document, "voters"), _parse_server_ids(document, "learners")
    if set(voters) & set(learners):
        raise ValueError(f"a configuration in which n{min(set(voters) & set(learners))} is both a voter and a learner")
    return Configuration(voters, learners)


def parse_addresses(text: str) -> dict[int, Address]:
    """Parse the members' addresses from a configuration entry. Raise `ValueError` if it is malformed."""
    rows = _parse_json_object(text).get("addresses")
    if type(rows) is not dict:
        raise ValueError("a configuration without addresses")
    addresses = {}
    for id, row in rows.items():
        match row:
            case [str(host), int(port)] if id.isdecimal():
                addresses[int(id)] = (host, port)
            case _:
                raise ValueError(f"a configuration with the invalid address {str(row)[:60]!r} for node {id[:20]!r}")
    return addresses


def _parse_json_object(text: str) -> dict[str, object]:
    document = json.loads(text)
    if type(document) is not dict:
        raise ValueError(f"a configuration that is not a JSON object: {text[:60]!r}")
    return document


def _parse_server_ids(document: dict[str, object], name: str) -> tuple[int, ...]:
    ids = document.get(name)
    if type(ids) is not list or not all(type(id) is int and id > 0 for id in ids):
        raise ValueError(f"a configuration whose {name} are {str(ids)[:60]!r}, not a list of IDs")
    if ids != sorted(set(ids)):
        raise ValueError(f"a configuration whose {name} are {ids}, which are not sorted")
    return tuple(ids)
