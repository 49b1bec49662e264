"""The lab's grader, which runs in a Web Worker of its own so that the page can terminate it.

The other end is `static/lab_grader.js`. A request is "grade" or "record", and its last answer is "verdict" or
"recording". The page's watchdog terminates the worker if no message arrives for `WATCHDOG_S`.
"""

import tempfile
import time
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Final

from glassraft.lab import checks
from glassraft.lab.commands.new import RAFT_FILENAME
from glassraft.lab.errors import StudentError
from glassraft.lab.grader import DEFAULT_SEEDS, WATCHDOG_S, follow_plan, make_plan, record
from glassraft.lab.loading import Submission, default_stages, load_source
from glassraft.lab.report_text import describe_checks
from glassraft.lab.verdict import LOAD_CHECK, Failure, Progress, Report, StageResult
from glassraft.site.app.bridge import Bridge, Host, Message
from glassraft.util.suggested_commands import format_command

HEARTBEAT_INTERVAL_S: Final = 1.0

MAX_REPLAY_CALLS: Final = 10_000
"""The longest run that the page replays. Its event files have about 8 MB."""


def start(host: Host) -> Bridge:
    """Return a bridge that answers the requests of the page."""
    bridge = Bridge(host)
    bridge.on("grade", partial(_grade, bridge))
    bridge.on("record", partial(_record, bridge))
    return bridge


def _grade(bridge: Bridge, request: Message) -> None:
    """Grade `source`: the single `check`, or else the single `stage`, or else its default stages."""
    stage, check_id = request.get("stage"), request.get("check")
    stages = [stage] if stage else default_stages(request["source"])
    plan = make_plan(stages, DEFAULT_SEEDS, [check_id] if check_id else ())
    try:
        submission = _load(bridge, request["source"])
    except StudentError as error:
        failure = checks.explain_error(LOAD_CHECK, error)
        _send_failure(bridge, checks.complete_failure(failure, RAFT_FILENAME, request["source"], can_replay=False))
        return

    call_count = 0

    def run_check(check: checks.Check) -> Failure | None:
        nonlocal call_count
        failure, history = checks.run_check(submission, check)
        call_count = len(history)
        return failure

    bridge.send("plan", stages=[] if check_id else list(plan))
    for update in follow_plan(RAFT_FILENAME, plan, run_check, keep_going=False):
        match update:
            case Progress():
                _announce(bridge, update)
            case StageResult() if not check_id:
                bridge.send("stage", name=update.name, status=update.status, details=describe_checks(update))
            case Report(passed=False):
                _send_failure(bridge, update.failures[0], call_count)
            case Report():
                subject = check_id or (f"The {stage} stage" if stage else "Every stage")
                advice = _advise("A browser cannot start a real cluster.", "cluster run --raft", RAFT_FILENAME)
                bridge.send("verdict", summary=f"{subject} passed.", advice=None if stage or check_id else advice)


def _record(bridge: Bridge, request: Message) -> None:
    """Run `check` again on the `source` that failed it, and send the event files of that run."""
    submission = _load(bridge, request["source"])
    _announce(bridge, Progress(request["check"], 0, 1))
    with tempfile.TemporaryDirectory() as directory:
        record(submission, request["check"], Path(directory))
        bridge.send("recording", files={file.name: file.read_text("ascii") for file in Path(directory).iterdir()})


def _load(bridge: Bridge, source: str) -> Submission:
    """Load the file, and make its runs report that they are alive. On a slow device, one can outlast the watchdog."""
    next_heartbeat = 0.0

    def send_heartbeat() -> None:
        nonlocal next_heartbeat
        if (now := time.monotonic()) >= next_heartbeat:
            next_heartbeat = now + HEARTBEAT_INTERVAL_S
            bridge.send("alive")

    _announce(bridge, Progress(LOAD_CHECK, 0, 1))
    with checks.isolate_from_process():
        return replace(load_source(source, RAFT_FILENAME, on_print=lambda text: None), on_step=send_heartbeat)


def _announce(bridge: Bridge, progress: Progress) -> None:
    """Report the next check. A terminated worker cannot explain anything, so send the verdicts for that in advance."""
    bridge.send(
        "progress",
        **asdict(progress),
        watchdog_s=WATCHDOG_S,
        on_timeout=_verdict_fields(checks.explain_timeout(progress.check, WATCHDOG_S)),
        on_exit=_verdict_fields(checks.explain_exit(progress.check)),
    )


def _send_failure(bridge: Bridge, failure: Failure, call_count: int = 0) -> None:
    advice = None
    if call_count > MAX_REPLAY_CALLS:
        advice = _advise("This run is too long to replay in a browser.", "lab replay", RAFT_FILENAME, failure.check)
        failure = replace(failure, replay_command="")
    # WebAssembly memory never shrinks, so only a new worker releases it.
    is_exhausted = failure.explanation.startswith(checks.EXPLANATION_BY_EXCEPTION["MemoryError"])
    bridge.send("verdict", **_verdict_fields(failure), advice=advice, needs_new_worker=is_exhausted)


def _advise(problem: str, subcommand: str, *arguments: str) -> Message:
    """Return the advice for something that has no button, because only the desktop can do it."""
    text = f"{problem} Download your file, and run this on your computer:"
    return {"text": text, "command": format_command(subcommand, *arguments)}


def _verdict_fields(failure: Failure) -> Message:
    """Return a failure as the page shows it, with buttons in place of the commands."""
    fields = asdict(failure)
    del fields["rerun_command"]
    fields["can_replay"] = bool(fields.pop("replay_command"))
    fields["can_rerun"] = failure.check != LOAD_CHECK
    summary = "The file cannot be loaded." if failure.check == LOAD_CHECK else f"{failure.check} failed."
    return {"summary": summary, "failure": fields}
