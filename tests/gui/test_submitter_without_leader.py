"""Tests of the Submit button's client when it finds no leader."""

from unittest.mock import patch

import pytest

from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.gui.controllers import slow_submitter


@pytest.mark.parametrize("error", [NoQuorum, OutcomeUnknown])
def test_submission_keeps_the_long_timeout_and_its_error_counts_no_nodes(error):
    with patch.object(slow_submitter, "LeaderClient") as make_client:
        call = make_client.return_value.call
        call.side_effect = error("3 of 5 nodes reachable")
        with pytest.raises(error, match=r"^no leader \D+$"):
            slow_submitter.SlowSubmitter([]).submit({"task": "nap"})
    assert make_client.call_args.kwargs["timeout_s"] == slow_submitter.SUBMISSION_TIMEOUT_S
    assert "timeout_s" not in call.call_args.kwargs
