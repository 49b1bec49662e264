"""The results of grading: a report of stages, which consist of checks, each of which passes or has one failure.

`Report.to_json` and `Report.from_json` convert a whole report. Only an unfinished stage depends on the machine.
"""

from dataclasses import asdict, dataclass
from typing import Any, Final, Literal

STAGES: Final = ("elections", "replication", "persistence", "safety", "budget")
"""The stages that every solution takes, in the order in which they are solved and graded."""

SNAPSHOT_STAGE: Final = "snapshots"
"""The optional stage. It is graded only if the file implements it, or if it is requested."""

ALL_STAGES: Final = (*STAGES, SNAPSHOT_STAGE)

CheckKind = Literal["file", "handler", "scenario", "seed"]
StageStatus = Literal["passed", "failed", "unfinished", "skipped"]

LOAD_CHECK: Final = "file/load"
"""The ID of the check that fails if the file cannot be loaded."""

UNFINISHED_CHECK: Final = "file/grade"
"""The ID of the failure that marks a stage as unfinished. It says nothing about the file's correctness."""


@dataclass(frozen=True)
class Failure:
    """Why a check failed.

    Attributes:
        check: The ID of the check, such as "elections/vote-once" or "safety/seed-17".
        rule: The broken rule, in one sentence.
        section: The source of the rule, such as "§5.4.2" or "handout".
        explanation: What the student's code did, and what it should have done.
        trace: The lines of a short run that ends with the failure.
        line: The line of the student's file that is responsible, if one is known.
        replay_command: The command that opens the run in the window, or "" if there is no run to show.
        rerun_command: The command that runs only this check.
        line_text: The text of `line`. The grader fills in this and the two commands.
        output: What the student's code printed during the run of `trace`, one line each.
    """

    check: str
    rule: str
    section: str
    explanation: str
    trace: tuple[str, ...] = ()
    line: int | None = None
    replay_command: str = ""
    rerun_command: str = ""
    line_text: str = ""
    output: tuple[str, ...] = ()


@dataclass(frozen=True)
class CheckResult:
    """The result of one handler test, named scenario or random seed."""

    id: str
    kind: CheckKind
    failure: Failure | None = None

    @property
    def passed(self) -> bool:
        return self.failure is None


@dataclass(frozen=True)
class StageResult:
    """The checks of a stage that were run, out of `total`. A stage is skipped if an earlier one failed."""

    name: str
    total: int
    checks: tuple[CheckResult, ...] = ()

    @property
    def failures(self) -> list[Failure]:
        return [check.failure for check in self.checks if check.failure is not None]

    @property
    def passed_count(self) -> int:
        return sum(check.passed for check in self.checks)

    @property
    def status(self) -> StageStatus:
        if self.failures:
            return "unfinished" if self.failures[0].check == UNFINISHED_CHECK else "failed"
        return "passed" if len(self.checks) == self.total else "skipped"


@dataclass(frozen=True)
class Progress:
    """The state of grading: `done` of `total` checks have finished, and `check` is the next."""

    check: str
    done: int
    total: int


@dataclass(frozen=True)
class Report:
    """The verdict on a file. If the file cannot be loaded, the first stage has the failure `LOAD_CHECK`."""

    file: str
    stages: tuple[StageResult, ...]

    @property
    def passed(self) -> bool:
        return all(stage.status == "passed" for stage in self.stages)

    @property
    def is_unfinished(self) -> bool:
        return any(stage.status == "unfinished" for stage in self.stages)

    @property
    def failures(self) -> list[Failure]:
        return [failure for stage in self.stages for failure in stage.failures]

    def to_json(self) -> dict[str, Any]:
        """Return the report as plain data for `json.dumps`."""
        stages = [{"name": stage.name, "status": stage.status, **asdict(stage)} for stage in self.stages]
        return {"file": self.file, "passed": self.passed, "stages": stages}

    @classmethod
    def from_json(cls, data: dict[str, Any]) -> "Report":
        """Return the report that `to_json` converted."""
        stages = (
            StageResult(stage["name"], stage["total"], tuple(map(_check_from_json, stage["checks"])))
            for stage in data["stages"]
        )
        return cls(data["file"], tuple(stages))


def _check_from_json(data: dict[str, Any]) -> CheckResult:
    failure = data["failure"]
    return CheckResult(data["id"], data["kind"], failure and failure_from_json(failure))


def failure_from_json(data: dict[str, Any]) -> Failure:
    """Return the failure that `dataclasses.asdict` converted."""
    return Failure(**{**data, "trace": tuple(data["trace"]), "output": tuple(data["output"])})
