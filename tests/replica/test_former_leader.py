"""Tests of how old a former leader considers its copy of the queue."""

from dataclasses import replace

import pytest

from tests.replica.replicating_leader import Leader


def test_copy_ages_from_the_last_reply_of_a_majority() -> None:
    leader = Leader(5)
    leader.server.settings = replace(leader.server.settings, check_quorum=True)
    leader.run_for(3)
    leader.down = {3, 4, 5}  # The replies of n2 confirm nothing.
    lost_at = leader.clock.now
    leader.run_for(3)
    assert leader.server.role != "leader"
    for confirmed_at in (leader.replica.caught_up_at, leader.replica.leader_contact_at):
        assert confirmed_at == pytest.approx(lost_at, abs=leader.server.settings.heartbeat_s + 0.01)
