"""Checks of the simple view's list of past events."""

from glassraft.gui.state import past_statements as past
from glassraft.raft.messages import RequestVoteReply
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import Truth
from tests.truth.summary_checks import name_job


@each_frame
def check_past_events(truth: Truth) -> None:
    """Check the list even while the steps of a submission hide it."""
    for event in truth.context.notable_events:
        assert event.at <= truth.ts
        check(event, truth)


@checks(past.PastProcessChange, past.PastElection, past.PastStepDown, past.PastLogRepair)
def check_fact(event: past.PastEvent, truth: Truth) -> None:
    check(event.fact, truth.history.at(event.at, event.node))


@checks(past.PastMembershipChange)
def check_membership_change(change: past.PastMembershipChange, truth: Truth) -> None:
    check_fact(change, truth)
    assert change.log_index <= truth.commit_index
    entry = truth.history.committed[change.log_index]
    assert (entry.term, entry.operation) == (change.term, "Configuration")


@checks(past.PastDenial)
def check_denial(denial: past.PastDenial, truth: Truth) -> None:
    replies = [each for each in truth.history.messages.values() if isinstance(each, RequestVoteReply)]
    deniers = {
        each.sender
        for each in replies
        if (each.receiver, each.why, each.pre_vote) == (denial.node, denial.rule, denial.is_pre_vote)
        and not each.vote_granted
    }
    assert set() < set(denial.voters) <= deniers


@checks(past.PastLeaseExpiry)
def check_lease_expiry(expiry: past.PastLeaseExpiry, truth: Truth) -> None:
    assert expiry.log_index <= truth.applied_index
    changes = truth.history.changes_by_index[expiry.log_index]
    jobs = [each.job for each in changes if each.cause in ("lease_expired", "never_started")]
    assert expiry.job_count == len(jobs)
    assert expiry.job == name_job(jobs[-1], truth) or (truth.complete_since and expiry.job == jobs[-1])
