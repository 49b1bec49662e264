"""The options with which a job can be submitted, and their validation.

`JOB_OPTIONS_BY_NAME` describes each option once. The nodes' validators, the client's conversion to the wire format, the
command-line flags, the CSV columns and the table in docs/reference/options.md are derived from it. A new option also
needs an annotation in tasks/options.py, which a test compares with the table.
"""

from collections.abc import Mapping
from typing import Any, Final, Literal, NamedTuple

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.validators import (
    DAY_MS,
    DEFAULT_COMMAND_SIZE_LIMITS,
    HOUR_MS,
    MAX_DURATION_MS,
    MAX_TIMESTAMP_MS,
    MIN_RETENTION_MS,
    SECOND_MS,
    SizeLimits,
    Validator,
    bool_validator,
    check_name,
    check_payload_size,
    choice_validator,
    encode_payload_any_size,
    int_validator,
    name_validator,
    reject_unknown_options,
    short_repr,
)

MAX_PRIORITY: Final = 1_000


def _check_args(value: Any) -> Any:
    if not isinstance(value, list | tuple):
        raise BadArgument(f"args must be a list, not {short_repr(value)}")
    return encode_payload_any_size(value, "args") if value else None


def _check_kwargs(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise BadArgument(f"kwargs must be an object, not {short_repr(value)}")
    return encode_payload_any_size(dict(value), "kwargs") if value else None


MAX_BACKOFF_LIST_LENGTH: Final = 100


def _check_backoff_delays(value: Any) -> list[int]:
    if not isinstance(value, list | tuple) or not 1 <= len(value) <= MAX_BACKOFF_LIST_LENGTH:
        raise BadArgument(
            f"backoff.delays_ms must be a list of 1 to {MAX_BACKOFF_LIST_LENGTH} delays, not {short_repr(value)}"
        )
    return [_check_backoff_delay(each) for each in value]


_check_backoff_delay = int_validator("a delay in backoff.delays_ms", 0, 30 * DAY_MS)

_BACKOFF_VALIDATORS: Final[Mapping[str, Validator]] = {
    "base_ms": int_validator("backoff.base_ms", 0, DAY_MS),
    "factor": int_validator("backoff.factor (thousandths)", 1_000, 100_000),
    "cap_ms": int_validator("backoff.cap_ms", 0, 30 * DAY_MS),
    "delays_ms": _check_backoff_delays,
}


def _check_backoff(value: Any) -> dict[str, Any]:
    if not isinstance(value, Mapping):
        raise BadArgument(f"backoff must be an object, not {short_repr(value)}")
    reject_unknown_options(value, _BACKOFF_VALIDATORS, "unknown backoff option")
    if "delays_ms" in value and len(value) > 1:
        raise BadArgument("backoff.delays_ms lists every delay and cannot be combined with base_ms, factor or cap_ms")
    return {key: _BACKOFF_VALIDATORS[key](part) for key, part in value.items()}


DEFAULT_QUEUE: Final = "default"

DEBOUNCE_POLICY: Final = "debounce"
DUPLICATE_JOB_POLICIES: Final = ("return", "replace", "refuse", DEBOUNCE_POLICY)
FAILED_DEPENDENCY_POLICIES: Final = ("cancel", "run")
MAX_DEPENDENCIES_PER_JOB: Final = 1_000


def _check_dependencies(value: Any) -> Any:
    """Validate a job's dependencies. Each is an ID, or the position of an earlier job in the same command."""
    if not isinstance(value, list | tuple) or len(value) > MAX_DEPENDENCIES_PER_JOB:
        raise BadArgument(
            f"after must be a list of up to {MAX_DEPENDENCIES_PER_JOB} IDs or positions, not {short_repr(value)}"
        )
    check_position = int_validator("a position in after", 0, ids.IDS_PER_LOG_ENTRY - 1)
    return [
        check_position(each) if isinstance(each, int) else ids.format_job_id(ids.parse_job_id(each)) for each in value
    ] or None


MAX_TAGS: Final = 20


def _check_tags(value: Any) -> Any:
    """Validate a job's tags and return them sorted, without duplicates."""
    if not isinstance(value, list | tuple) or len(value) > MAX_TAGS:
        raise BadArgument(f"tags must be a list of up to {MAX_TAGS} names, not {short_repr(value)}")
    return sorted({check_name(tag, "a tag") for tag in value}) or None


def _check_dead_job_handler(value: Any) -> Any:
    """Validate the handler job that runs if a job fails for good. It may have no dependencies, batch or handler."""
    job = _check_options({"task": value} if isinstance(value, str) else value)
    for option in ("after", "on_dependency", "batch", "on_dead"):
        if option in job:
            raise BadArgument(f"the job in on_dead cannot have the option {option}")
    if is_debounced(job):
        raise BadArgument("the job in on_dead cannot be debounced, because it handles one particular dead job")
    return job


def _check_queue_partition_name(value: Any) -> Any:
    """Validate the name of a queue partition (a tenant of the queue). An empty name selects the default one."""
    return check_name(value, "partition") if value else None


MAX_TRACE_CONTEXT_LENGTH: Final = 1_024
"""Maximum JSON length of a job's distributed-tracing context. IDs need a few hundred characters; baggage the rest."""


def _check_trace_context(value: Any) -> Any:
    """Validate a distributed-tracing context, which maps arbitrary string keys to strings."""
    if not isinstance(value, Mapping) or not all(isinstance(text, str) for entry in value.items() for text in entry):
        raise BadArgument(f"trace must be an object with string values, not {short_repr(value)}")
    size = len(canonical(dict(value)))
    if size > MAX_TRACE_CONTEXT_LENGTH:
        raise BadArgument(f"trace must be at most {MAX_TRACE_CONTEXT_LENGTH} characters of JSON, not {size}")
    return dict(value) or None


class JobOption(NamedTuple):
    """The description of one job option."""

    name: str
    """The name in Python and in job files."""
    kind: Literal["name", "integer", "duration", "timestamp", "choice", "list", "json", "job"]
    help: str
    default: str = ""
    """The default, as the help describes it."""
    range: tuple[int, int] = (0, MAX_DURATION_MS)
    """The minimum and maximum of an integer, or of a duration in milliseconds."""
    choices: tuple[str, ...] = ()
    check: Validator | None = None
    """The validator, if the kind and the range do not determine it."""

    @property
    def wire_name(self) -> str:
        """The name in the wire protocol, where times are in milliseconds."""
        return f"{self.name}_ms" if self.kind in ("duration", "timestamp") else self.name

    def make_validator(self) -> Validator:
        if self.check:
            return self.check
        if self.kind == "name":
            return name_validator(self.name)
        if self.kind == "choice":
            return choice_validator(self.name, self.choices)
        return int_validator(self.wire_name, *((0, MAX_TIMESTAMP_MS) if self.kind == "timestamp" else self.range))


_OPTIONS: Final = (
    JobOption("task", "name", "the function to run", "required"),
    JobOption("args", "json", "the list of its positional arguments", check=_check_args),
    JobOption("kwargs", "json", "the object with its keyword arguments", check=_check_kwargs),
    JobOption("queue", "name", "the job's queue, which is created on first use", '"default"'),
    JobOption(
        "priority",
        "integer",
        "higher priorities run first, and ties in submission order",
        "0",
        (-MAX_PRIORITY, MAX_PRIORITY),
    ),
    JobOption("delay", "duration", "delay before the job may start, such as 90, 10m or 2h"),
    JobOption("at", "timestamp", "earliest start, such as 2026-12-24T18:00; a past time means now"),
    JobOption("start_within", "duration", "time after submission from which no attempt starts"),
    JobOption("deadline", "timestamp", "time from which no attempt starts"),
    JobOption("timeout", "duration", "time limit for each attempt", range=(SECOND_MS, 30 * DAY_MS)),
    JobOption("max_attempts", "integer", "failed attempts after which the job is dead", "10", (1, 10_000)),
    JobOption("backoff", "json", "delay before a retry", "2 s, tripling up to 1 h", check=_check_backoff),
    JobOption("lease", "duration", "how long a silent worker keeps the job", "the worker's 30 s", (SECOND_MS, HOUR_MS)),
    JobOption("after", "list", "IDs of jobs and batches that must succeed first", check=_check_dependencies),
    JobOption(
        "on_dependency",
        "choice",
        "what to do if a dependency is dead or cancelled",
        "cancel",
        choices=FAILED_DEPENDENCY_POLICIES,
    ),
    JobOption("key", "name", "deduplication key, unique in the queue until the job has finished"),
    JobOption("unique_for", "duration", "how long the job holds its key after it has finished", "0"),
    JobOption(
        "on_conflict", "choice", "what to do if another job holds the key", "return", choices=DUPLICATE_JOB_POLICIES
    ),
    JobOption("max_wait", "duration", "how long further submissions can postpone a debounced job"),
    JobOption("partition", "name", "the job's tenant, for limits and fairness", check=_check_queue_partition_name),
    JobOption(
        "retention",
        "duration",
        "how long to keep the job after it has finished",
        "the cluster's setting",
        (MIN_RETENTION_MS, MAX_DURATION_MS),
    ),
    JobOption("tags", "list", f"up to {MAX_TAGS} labels for finding the job", check=_check_tags),
    JobOption("batch", "name", "the open batch to add the job to"),
    JobOption("on_dead", "job", "task to submit with the job's ID if the job dies", check=_check_dead_job_handler),
    JobOption("trace", "json", "the trace context in which the task runs", "the caller's", check=_check_trace_context),
)
JOB_OPTIONS_BY_NAME: Final[Mapping[str, JobOption]] = {option.name: option for option in _OPTIONS}

ALTERNATIVE_OPTIONS: Final = (("delay", "at"), ("deadline", "start_within"))
"""Pairs of options of which a job can have only one."""

JOB_OPTION_VALIDATORS: Final[Mapping[str, Validator]] = {each.wire_name: each.make_validator() for each in _OPTIONS}
"""The validator for each job option, by its wire name."""

OPEN_OPTION_BITS: Final[Mapping[str, int]] = {
    "timeout_ms": 1,
    "lease_ms": 2,
    "backoff": 4,
    "retention_ms": 8,
    "on_dead": 16,
    "unique_for_ms": 32,
}
"""The options that matter only after a claim, so that a worker can supply them (machine/jobs/declared_options.py)."""
ALL_OPEN_OPTIONS: Final = sum(OPEN_OPTION_BITS.values())

OPTIONS_BEFORE_CLAIM: Final = (
    *("queue", "partition", "priority", "start_within_ms"),
    *("on_conflict", "max_wait_ms", "on_dependency", "tags"),
)
"""The options of a task that act before a claim, so that the cluster stores them (machine/jobs/declarations.py)."""
_OPTIONS_BEFORE_CLAIM_SET: Final = frozenset(OPTIONS_BEFORE_CLAIM)

DECLARED_OPTIONS: Final = (*OPEN_OPTION_BITS, *OPTIONS_BEFORE_CLAIM)
"""The options that a job gets from its task unless its submitter gives a value or None."""

WITHOUT: Final = "without"
"""The key under which a validated job lists those options that its submitter set to None. Older nodes ignore it."""

COMPLETE: Final = "complete"
"""The key that marks a validated job whose submitter gave a value or None for all of `OPTIONS_BEFORE_CLAIM`.

`WITHOUT` then omits those options.
"""

OPTIONS_EXCLUDED_BY_DEBOUNCE: Final = ("after", "batch", "unique_for_ms")

check_lease_duration = JOB_OPTION_VALIDATORS["lease_ms"]
check_max_attempts = JOB_OPTION_VALIDATORS["max_attempts"]


def job_option_names(*kinds: str) -> tuple[str, ...]:
    """Return the names of the options that have one of the given kinds."""
    return tuple(option.name for option in _OPTIONS if option.kind in kinds)


def check_job(item: Any, limits: SizeLimits = DEFAULT_COMMAND_SIZE_LIMITS) -> dict[str, Any]:
    """Validate a job and return it as a command stores it, with `args` and `kwargs` as JSON strings."""
    job = _check_options(item)
    _check_argument_sizes(job, limits)
    return job


def _check_options(item: Any) -> dict[str, Any]:
    """Validate all options of a job, except for the size of its arguments."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"a job must be an object, not {short_repr(item)}")
    if WITHOUT in item or COMPLETE in item:  # The job was read from a schedule or from another job's `on_dead`.
        item = replace_marks_by_nulls(item)
    reject_unknown_options(item, JOB_OPTION_VALIDATORS, "unknown job option")
    is_complete = item.keys() >= _OPTIONS_BEFORE_CLAIM_SET
    job: dict[str, Any] = {COMPLETE: True} if is_complete else {}
    for key, value in item.items():
        checked = None if value is None else JOB_OPTION_VALIDATORS[key](value)
        if checked is not None:
            job[key] = checked
        elif is_complete and key in _OPTIONS_BEFORE_CLAIM_SET:
            continue
        elif key in DECLARED_OPTIONS and (key != "unique_for_ms" or item.get("key")):
            job[WITHOUT] = sorted([*job.get(WITHOUT, ()), key])
    if "task" not in job:
        raise BadArgument("a job needs a task")
    if "delay_ms" in job and "at_ms" in job:
        raise BadArgument("a job may have delay_ms or at_ms, but not both")
    if "deadline_ms" in job and "start_within_ms" in job:
        raise BadArgument("a job may have deadline_ms or start_within_ms, but not both")
    if "key" not in job and ("unique_for_ms" in job or "on_conflict" in job):
        raise BadArgument(f"unique_for and on_conflict require a key: give the job of task {job['task']!r} one")
    if is_debounced(job):
        _check_debounce_options(job)
    elif "max_wait_ms" in job:
        raise BadArgument('max_wait_ms requires a key and on_conflict="debounce"')
    return job


def replace_marks_by_nulls(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job with None for each option that its `WITHOUT` or `COMPLETE` cancels, in place of those keys."""
    names = [] if item.get(WITHOUT) is None else item[WITHOUT]
    if not isinstance(names, list) or not all(name in DECLARED_OPTIONS for name in names):
        raise BadArgument(f"without must be a list with any of {', '.join(DECLARED_OPTIONS)}, not {short_repr(names)}")
    if item.get(COMPLETE) is not None and bool_validator(COMPLETE)(item[COMPLETE]):
        names = [*names, *OPTIONS_BEFORE_CLAIM]
    return dict.fromkeys(names) | {name: value for name, value in item.items() if name not in (WITHOUT, COMPLETE)}


def is_option_open(job: Mapping[str, Any], name: str) -> bool:
    """Return whether a validated job leaves one of the `OPTIONS_BEFORE_CLAIM` to its task."""
    return COMPLETE not in job and name not in job and name not in job.get(WITHOUT, ())


def check_declared_options(options: Any) -> dict[str, Any]:
    """Validate the options that a worker sends for a task, and return them as a command stores them."""
    if not isinstance(options, Mapping):
        raise BadArgument(f"a task's options must be an object, not {short_repr(options)}")
    reject_unknown_options(options, OPEN_OPTION_BITS, "a worker cannot supply the option")
    checked = {name: JOB_OPTION_VALIDATORS[name](value) for name, value in options.items()}
    _check_argument_sizes(checked, DEFAULT_COMMAND_SIZE_LIMITS)
    return checked


def select_open_options(declared: Mapping[str, Any], open_options: int) -> dict[str, Any]:
    """Return those of a task's declared options whose bits are set in a job's `open_options`."""
    return {name: value for name, value in declared.items() if open_options & OPEN_OPTION_BITS[name]}


def is_debounced(job: Mapping[str, Any]) -> bool:
    return job.get("on_conflict") == DEBOUNCE_POLICY


def _check_debounce_options(job: Mapping[str, Any]) -> None:
    """Reject the options that a debounced job cannot have.

    They belong to one submission, and would be lost when a later submission replaces it.
    """
    for option in OPTIONS_EXCLUDED_BY_DEBOUNCE:
        if job.get(option):
            raise BadArgument(
                f"a debounced job cannot have the option {option}, because it stands for several submissions: "
                'remove the option, or use on_conflict="replace"'
            )


def _check_argument_sizes(checked: Mapping[str, Any], limits: SizeLimits) -> None:
    if "on_dead" in checked:
        _check_argument_sizes(checked["on_dead"], limits)
    for option in ("args", "kwargs"):
        if option in checked:
            check_payload_size(checked[option], option, limits)


UPDATABLE_OPTIONS: Final = ("args", "kwargs", "priority", "delay_ms", "at_ms", "queue")


def check_job_update(item: Any, limits: SizeLimits = DEFAULT_COMMAND_SIZE_LIMITS) -> dict[str, Any]:
    """Validate a change to one job: its ID and the options to change."""
    if not isinstance(item, Mapping):
        raise BadArgument(f"an update must be an object, not {short_repr(item)}")
    reject_unknown_options(item, ("job", *UPDATABLE_OPTIONS), "unknown update field")
    changes = {
        key: JOB_OPTION_VALIDATORS[key](value) for key, value in item.items() if key != "job" and value is not None
    }
    if not changes:
        raise BadArgument(f"an update must change at least one of {', '.join(UPDATABLE_OPTIONS)}")
    if "delay_ms" in changes and "at_ms" in changes:
        raise BadArgument("an update may have delay_ms or at_ms, but not both")
    for part, empty in (("args", "[]"), ("kwargs", "{}")):
        if part in changes:
            changes[part] = changes[part] or empty
    _check_argument_sizes(changes, limits)
    return {"job": ids.format_job_id(ids.parse_job_id(item.get("job", ""))), **changes}
