"""Mutants that each break one rule of detecting and repairing a damaged disk. The Raft paper has none of these."""

import re
from collections.abc import Sequence
from random import Random
from typing import Final

from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntriesReply, Entry, LogPosition
from glassraft.raft.rules import Rules
from glassraft.simulation.faults.damage_kinds import DamageFile, IsolateRejoiningNode, RollBackDirectory
from glassraft.simulation.faults.kinds import (
    Fault,
    FaultFactory,
    IsolateNode,
    MakeNetworkUnreliable,
    random_duration,
    random_target_node,
)
from glassraft.simulation.mutants.base import MutantRunSettings, register_mutant
from glassraft.simulation.world.damageable_files import DamageTarget, FileFault
from glassraft.simulation.world.network import NetworkConditions
from glassraft.simulation.world.raft_disk import SIDE_FILES_LOST, InMemoryRaftDisk
from glassraft.simulation.world.swappable_node_classes import RepairRules

SECTION: Final = "damaged-disk.md"

SHORT_LOG_SETTINGS: Final = {"kept_entries": 4, "compact_entries": 3}
"""Raft settings with which the log is soon compacted, so that a damaged queue needs a snapshot."""


def _damage_while_down(target: DamageTarget, kind: FileFault) -> FaultFactory:
    return lambda random, at: DamageFile(
        at, random_target_node(random), target, kind, random_duration(random, 0.5), 4.0
    )


def _reorder_messages(random: Random, at: float) -> Fault:
    return MakeNetworkUnreliable(at, 3.0, NetworkConditions(duplicate_rate=0.3, slow_rate=0.3, max_slow_delay_s=2.0))


def _only(*faults: FaultFactory, **raft: object) -> MutantRunSettings:
    return MutantRunSettings(3, raft, faults, only_listed_faults=True)


@register_mutant(
    SECTION,
    "Damaged data is never used",
    _only(_damage_while_down("raft", "zeroed_page"), IsolateNode.create_random),
    name="entries-read-unchecked",
)
class DiskThatReadsEntriesUnchecked(InMemoryRaftDisk):
    """Mutant that does not verify the checksum of a log entry that it reads from its disk."""

    def _read_entries(self, first: int, last: int) -> Sequence[Entry]:
        stored = [entry for entry in self.contents.entries if first <= entry.index <= last]
        return [_flip_bit(entry) if entry.index in self.damaged_indexes else entry for entry in stored]


def _flip_bit(entry: Entry) -> Entry:
    """Return the entry with one bit of its timestamp flipped, which leaves its command valid."""
    command = re.sub(r'(?<="t":)\d+', lambda match: str(int(match[0]) ^ 1), entry.command, count=1)
    return Entry(entry.index, entry.term, entry.kind, command)


@register_mutant(
    SECTION,
    "Synced writes are never forgotten",
    _only(_damage_while_down("raft", "truncation")),
    name="lost-tail-ignored",
)
class DiskThatIgnoresLostTail(InMemoryRaftDisk):
    """Mutant that starts and votes although its Raft file holds fewer transactions than were synced."""

    def verify_state(self) -> None:
        if self.contents_without_lost_tail is not None:
            self.replace_contents(self.contents_without_lost_tail)
        super().verify_state()


@register_mutant(
    SECTION,
    "Synced writes are never forgotten",
    _only(_damage_while_down("raft", "lost_side_files")),
    name="missing-side-files-ignored",
)
class DiskThatIgnoresMissingSideFiles(InMemoryRaftDisk):
    """Mutant that trusts a Raft file that was not closed, although its write-ahead log and its count are missing."""

    def verify_state(self) -> None:
        if self.unreadable_because == SIDE_FILES_LOST:
            self.replace_contents(self.contents_without_lost_tail or self.contents)
        super().verify_state()


@register_mutant(
    SECTION,
    "Only a removed node discards its files",
    _only(_damage_while_down("raft", "lost_file")),
    name="rejoins-without-removal",
)
class RejoinsWithoutRemoval(RepairRules):
    """Mutant that replaces a damaged Raft file with an empty one while it is still a voter."""

    def must_be_removed_first(self) -> bool:
        return False


@register_mutant(
    SECTION,
    "Only a node with a state machine campaigns",
    _only(_damage_while_down("queue", "lost_file"), IsolateNode.create_random, **SHORT_LOG_SETTINGS),
    name="campaigns-without-a-queue",
)
class CampaignsWithoutStateMachine(Rules):
    """Mutant that starts an election while it waits for a snapshot to replace its damaged queue."""

    def may_lead(self, needs_snapshot: bool) -> bool:
        return True


@register_mutant(
    SECTION,
    "Only a node with a state machine applies",
    _only(_damage_while_down("queue", "lost_file"), **SHORT_LOG_SETTINGS),
    name="applies-without-a-queue",
)
class AppliesWithoutStateMachine(Rules):
    """Mutant that tries to apply the rest of its compacted log to the empty queue that replaces a damaged one."""

    def may_apply_entries(self, needs_snapshot: bool) -> bool:
        return True


@register_mutant(
    SECTION,
    "Only a damaged node is suspected",
    _only(_reorder_messages, IsolateNode.create_random),
    name="any-rejection-proves-a-loss",
)
class TakesLateRejectionAsLoss(Rules):
    """Mutant that takes a delayed rejection as proof that the follower has lost entries that it has since stored."""

    def request_follows_acknowledgement(self, reply_round: int, acknowledged_in_round: int) -> bool:
        return True


@register_mutant(
    SECTION, "Every damaged node is repaired", _only(RollBackDirectory.create_random), name="lost-entries-unnoticed"
)
class IgnoresLogThatWentBackwards(Rules):
    """Mutant whose leader does not notice that a follower lacks entries that it has acknowledged."""

    def log_went_backwards(self, log: Log, reply: AppendEntriesReply, match_index: int) -> bool:
        return False


@register_mutant(
    SECTION,
    "Acknowledged entries are durable",
    _only(_damage_while_down("raft", "lost_file"), _reorder_messages),
    name="late-reply-counts-after-a-rejoin",
)
class CountsReplyFromBeforeRejoin(Rules):
    """Mutant that credits a node that has rejoined with a delayed acknowledgement from before its removal."""

    def reply_is_from_current_member(self, reply_round: int, first_round: int) -> bool:
        return True


@register_mutant(
    SECTION,
    "A node that rejoins votes only once it has caught up",
    _only(
        _damage_while_down("raft", "lost_file"),
        IsolateRejoiningNode.create_random,
        batch_entries=1,
        kept_entries=10_000,
    ),
    name="votes-before-catching-up",
)
class VotesBeforeCatchingUp(Rules):
    """Mutant that rejoins and then votes under an old configuration, from the part of the log that it has received."""

    def log_reaches_join_point(self, last: LogPosition, joined_after: LogPosition) -> bool:
        return True
