"""Paused replication to followers that are low on disk space, which Raft treats as slow followers (§5.3, §5.5)."""

from glassraft.raft.inputs import PauseReplication, Propose, TransferLeadership
from glassraft.raft.messages import AppendEntries, InstallSnapshot, TimeoutNow
from glassraft.raft.settings import DEFAULT_SETTINGS, Settings
from tests.raft.single_server import Single, leader, ok, refusal


def sparing(*spared: int, settings: Settings = DEFAULT_SETTINGS) -> Single:
    """Return a leader of three whose first entry is fully replicated, with replication to `paused` paused."""
    single = leader(settings=settings)
    single.step(ok(3, 1, 1, single.server.round), PauseReplication(frozenset(spared)))
    return single


def test_entries_go_to_the_others_and_are_committed_without_it() -> None:
    single = sparing(3)
    done = single.step(Propose("p", "a"))
    assert [message.receiver for message in done.messages] == [2]
    single.step(ok(2, 1, 2, single.server.round))
    assert single.server.commit_index == 2


def test_it_hears_its_leader_and_gets_what_it_lacks_once_it_has_room() -> None:
    single = sparing(3)
    single.step(Propose("p", "a"))
    heartbeat = single.time_out().the(AppendEntries, 3)
    assert heartbeat.entries == ()
    single.step(ok(3, 1, 1, heartbeat.round))
    [entry] = single.step(PauseReplication(frozenset())).the(AppendEntries, 3).entries
    assert entry.index == 2


def test_it_is_sent_no_snapshot_and_none_is_made_for_it() -> None:
    """The follower's next entry has been compacted (§7)."""
    single = sparing(3)
    single.step(Propose("p", "a"))
    single.step(ok(2, 1, 2, single.server.round))
    single.server.log.compact(2)
    heartbeat = single.time_out().the(AppendEntries, 3)
    done = single.step(refusal(3, 1, heartbeat.round, (2, 0)))
    assert not [message for message in done.messages if isinstance(message, InstallSnapshot)]
    assert single.server.snapshots.creating_after is None
    single.step(PauseReplication(frozenset()))
    heartbeat = single.time_out().the(AppendEntries, 3)
    single.step(refusal(3, 1, heartbeat.round, (2, 0)))
    assert single.server.snapshots.creating_after == 2


def test_the_lead_is_not_handed_to_it() -> None:
    """A paused follower cannot catch up (diss. §3.10). n2 would otherwise be chosen."""
    assert sparing(2).step(TransferLeadership("t")).the(TimeoutNow, 3)
    [refused] = sparing(2).step(TransferLeadership("t", 2)).refused
    assert refused.why == "target_spared"


def test_a_new_leadership_spares_nobody_until_it_is_told_to() -> None:
    single = sparing(3)
    single.server.become_follower(2, None, "term_is_newer")
    single.lead()
    assert single.server.flow_control.paused_followers == frozenset()
