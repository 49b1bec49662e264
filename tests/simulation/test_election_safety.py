"""The simulator reports two leaders in one term, even if only one of them was elected in that term."""

from contextlib import closing

import pytest

from glassraft.raft.server import Server
from glassraft.simulation.scenario import Scenario

ADOPTS_TERM_AFTER_ELECTION = ("timeout n2", "heal n1 | n3", "heartbeat n1")
ADOPTS_TERM_BEFORE_ELECTION = ("hold n3 -> n2", *ADOPTS_TERM_AFTER_ELECTION, "release")
ADOPTS_TERM_OF_CRASHED_LEADER = ("timeout n2", "crash n2", "heal n1 | n3", "heartbeat n1")


def find_violations(lines):
    with closing(Scenario()) as scenario:
        scenario.disables_assertions = True
        for line in ("cluster 3 leader=n1", "quiet", "cut n1", *lines):
            scenario.run(line)
        return scenario.lines


@pytest.mark.parametrize(
    ("lines", "leaders"),
    [
        (ADOPTS_TERM_AFTER_ELECTION, "n2 and n1"),
        (ADOPTS_TERM_BEFORE_ELECTION, "n1 and n2"),
        (ADOPTS_TERM_OF_CRASHED_LEADER, "n2 and n1"),
    ],
)
def test_leader_that_adopts_a_term_without_stepping_down_is_reported(monkeypatch, lines, leaders):
    assert find_violations(lines) == []
    become_follower = Server.become_follower

    def keep_leading(server, term, leader, why):
        if server.role == "leader":
            server._enter_term(term, why)
        else:
            become_follower(server, term, leader, why)

    monkeypatch.setattr(Server, "become_follower", keep_leading)

    assert f"BROKEN Election Safety: {leaders} are both leaders of term 2" in find_violations(lines)
