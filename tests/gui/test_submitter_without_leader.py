"""Tests of the Submit button's client when it finds no leader."""

from contextlib import closing
from unittest.mock import patch

import pytest

from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.gui.controllers import slow_submitter
from glassraft.rpc import leader_search
from glassraft.rpc.client import ConnectionFailed


@pytest.mark.parametrize("error", [NoQuorum, OutcomeUnknown])
def test_submission_keeps_the_long_timeout_and_its_error_counts_no_nodes(error):
    with patch.object(slow_submitter, "LeaderClient") as make_client:
        call = make_client.return_value.call
        call.side_effect = error("3 of 5 nodes reachable")
        with pytest.raises(error, match=r"^no leader \D+$"):
            slow_submitter.SlowSubmitter([]).submit({"task": "nap"})
    assert make_client.call_args.kwargs["timeout_s"] == slow_submitter.SUBMISSION_TIMEOUT_S
    assert "timeout_s" not in call.call_args.kwargs


def test_first_submission_keeps_trying_while_all_nodes_are_dead(monkeypatch):
    monkeypatch.setattr(leader_search, "CLUSTER_DOWN_TIMEOUT_S", -1.0)  # An ordinary client would give up at once.
    refusal = ConnectionFailed("connection refused", sent=False)
    with (
        patch.object(slow_submitter.LeaderClient, "connection") as connect,
        closing(slow_submitter.SlowSubmitter([("127.0.0.1", 1)])) as submitter,
    ):
        connect.return_value.call.side_effect = [refusal, refusal, {"job": "x"}]  # a Ping and two attempts
        assert submitter.submit({"task": "nap"}) == "x"
