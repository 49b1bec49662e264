"""The checks of the statements about rejected tokens, payments and the processes of workers."""

from glassraft.jobqueue.commands.records import Completion, Renewal
from glassraft.narration.attempt_statements import AttemptStatement, PaymentReported, TokenRejected, WorkerChanged
from tests.truth.node_log_checks import check_job_name
from tests.truth.registry import checks
from tests.truth.state import TrueChange, Truth

COMMAND_BY_KIND = {"kill": "crash", "pause": "pause", "resume": "resume"}


def _check_attempt(statement: AttemptStatement, truth: Truth) -> list[TrueChange]:
    """Check the job, its worker and its token, and return the job's changes up to the entry."""
    assert statement.index <= truth.nodes[truth.subject].applied_index
    changes = [each for each in truth.changes_of(statement.job) if each.log_index <= statement.index]
    check_job_name(statement.job, statement.name, changes[0])
    claims = {each.log_index: each.worker for each in changes if each.cause == "taken"}
    assert claims[statement.token] == statement.worker
    items = truth.history.committed[statement.index].arguments["items"]
    assert [changes[0].job, statement.token] in [item[:2] for item in items]
    assert statement.others < len(items)
    return changes


@checks(TokenRejected)
def check_rejection(statement: TokenRejected, truth: Truth) -> None:
    changes = _check_attempt(statement, truth)
    claim = next(each for each in reversed(changes) if each.cause == "taken")
    assert statement.op == truth.history.committed[statement.index].operation
    assert (statement.current_token, statement.current_worker) == (claim.log_index, claim.worker)
    assert statement.state == changes[-1].after
    assert statement.state != "running" or statement.token != claim.log_index
    assert not any(each.log_index == statement.index and each.cause == "completed" for each in changes)


@checks(PaymentReported)
def check_payment(statement: PaymentReported, truth: Truth) -> None:
    job = _check_attempt(statement, truth)[0].job
    entry = truth.history.committed[statement.index]
    if entry.operation == "Extend":
        reports = [Renewal.from_wire(item) for item in entry.arguments["items"]]
    else:
        reports = Completion.all_from_command(entry.arguments)
    [(_, note)] = [each.progress for each in reports if each.job == job]
    assert note == f"demo ledger: payments={statement.count}" + " skipped=1" * statement.skipped


@checks(WorkerChanged)
def check_worker_process(statement: WorkerChanged, truth: Truth) -> None:
    assert not truth.subject
    assert not statement.reason
    if truth.history.setting == "landing":  # It has no script, and only starts its one worker.
        assert (statement.worker, statement.kind) == ("w1", "start")
        return
    commands = [line.split()[0] for line in truth.history.script if statement.worker in line.split()]
    assert commands if statement.kind == "start" else COMMAND_BY_KIND[statement.kind] in commands
