"""The limits on a script that comes from a link, so that opening a stranger's link takes little time and memory.

Scenario commands act only on a simulated cluster: none evaluates code, imports a module or takes a path. A short
script can still ask for a great deal of work, so it is limited twice. `check_steps` reads the script and rejects the
numbers that would make a single command expensive. A watcher then follows the simulation and stops it if the
commands add up to too much.
"""

import re
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import Scenario
from glassraft.site.app.address import LinkError, shorten

ALLOWED_COMMANDS: Final = frozenset(
    {
        "cluster", "given", "holds", "begin", "sent", "goal",
        "timeout", "heartbeat", "snapshot", "wait", "run", "play", "rate",
        "crash", "unplug", "restart", "machine", "pause", "resume",
        "stall", "unstall", "empty", "damage", "scrub", "repair", "copy", "restore",
        "cut", "heal", "hold", "release", "drop", "duplicate", "aside", "flow", "reorder",
        "propose", "submit", "post", "late", "again", "map", "read",
        "workers", "take", "extend", "pay", "complete", "fail", "return",
        "add", "remove", "transfer", "cancel", "retry", "purge", "limit", "plan",
        "quiet", "show", "logs", "jobs", "refusals",
    }
)  # fmt: skip
"""The commands that a link may contain. Add a new one only if it touches nothing but the simulated cluster."""

MAX_LINES: Final = 1_500
MAX_LINE_LENGTH: Final = 1_000
MAX_NODES: Final = 9
MAX_WORKERS: Final = 50
MAX_RUN_S: Final = 120
"""Total simulated seconds of all `run` commands, during which timers fire, and also of all `play` commands."""
MAX_WAIT_S: Final = 86_400
MAX_CLOCK_RATE: Final = 20
MAX_INITIAL_NUMBER: Final = 20_000
"""The highest term or index in an initial state, and the number of entries in all its logs together."""
MAX_JOBS: Final = 500
MIN_CHUNK_BYTES: Final = 1_000
MIN_HEARTBEAT_S: Final = 0.05

MAX_HELD_MESSAGES: Final = 300
MAX_TRANSCRIPT_LINES: Final = 15_000
"""Number of messages and state changes that a script may cause, which bounds the memory for their events."""
MAX_REPLAY_S: Final = 20.0
"""Seconds of real time after which a script is stopped, in case it is slow for a reason that nothing else counts."""


class _TooMuchWork(Exception):
    """Stops a simulation. It is not a `GlassraftError`, which a playground would record as one failed step."""


def check_steps(steps: Iterable[str]) -> None:
    """Raise `LinkError` if a script has a command that links do not allow, or a number that exceeds a limit."""
    lines = [line for step in steps for line in step.splitlines()]
    _require_at_most(len(lines), MAX_LINES, "lines")
    _require_at_most(max(map(len, lines), default=0), MAX_LINE_LENGTH, "characters in one line")
    commands = [words for line in lines if (words := line.partition("#")[0].split())]
    for name, *arguments in commands:
        _check_command(name, arguments)
    counts = Counter(name for name, *_ in commands)
    for name in ("cluster", "begin"):
        _require_at_most(counts[name], 1, f"`{name}` commands")
    for name, limit in (("run", MAX_RUN_S), ("play", MAX_RUN_S), ("wait", MAX_WAIT_S)):
        seconds = sum(_size(word) for words in commands if words[0] == name for word in words[1:])
        _require_at_most(seconds, limit, f"seconds in `{name}` commands")
    _require_at_most(sum(len(words) - 1 for words in commands if words[0] == "workers"), MAX_WORKERS, "workers")
    submissions = [words for words in commands if words[0] in ("propose", "submit", "post", "map", "holds")]
    job_count = sum(max(1, len(words) - 2) for words in submissions)
    _require_at_most(job_count, MAX_JOBS, "jobs")
    declared = " ".join(word for words in commands if words[0] == "given" for word in words)
    _require_at_most(sum(map(_size, re.findall(r"\*(\d+)", declared))), MAX_INITIAL_NUMBER, "initial log entries")


def check_results(steps: Sequence[HistoryStep]) -> None:
    """Raise `LinkError` if the watcher would stop a link with these steps, which have already run."""
    activity = sum(len(step.transcript) + 1 for step in steps)
    _require_at_most(activity, MAX_TRANSCRIPT_LINES, "messages and state changes")
    _require_at_most(max((len(step.process_states) for step in steps), default=0), MAX_NODES, "nodes")
    most_held = max((len(step.held_messages) for step in steps), default=0)
    _require_at_most(most_held, MAX_HELD_MESSAGES, "messages in flight")


def _check_command(name: str, arguments: Sequence[str]) -> None:
    if name not in ALLOWED_COMMANDS:
        raise LinkError(f"its script has the unknown command {shorten(name)}")
    if name == "cluster":
        _check_cluster(arguments)
    elif name == "rate":
        _require_at_most(max(map(_size, arguments), default=0), MAX_CLOCK_RATE, "as a clock rate")
    elif name in ("given", "sent"):
        text = " ".join(arguments)
        _require_at_most(max(map(_size, re.findall(r"n(\d+)", text)), default=0), MAX_NODES, "nodes")
        _require_at_most(
            max(map(_size, re.findall(r"\d+", text)), default=0), MAX_INITIAL_NUMBER, "as an initial term or index"
        )


def _check_cluster(arguments: Sequence[str]) -> None:
    options = {key: value for key, _, value in (each.partition("=") for each in arguments[1:])}
    _require_at_most(sum(map(_size, [*arguments[:1], options.get("spare", "")])), MAX_NODES, "nodes")
    if "chunk" in options and _size(options["chunk"]) < MIN_CHUNK_BYTES:
        raise LinkError(f"its script has snapshot chunks of less than {MIN_CHUNK_BYTES:,} bytes")
    if "heartbeat" in options and _size(options["heartbeat"]) < MIN_HEARTBEAT_S:
        raise LinkError(f"its script has a heartbeat interval of less than {MIN_HEARTBEAT_S} s")
    for key in options:
        if "." in key:  # Such an option replaces a constant of a module, for the whole page.
            raise LinkError(f"its script changes the constant {shorten(key)}, which only a script in a file may do")


def _size(word: str) -> float:
    """Return a word's value if it is a positive number. Otherwise return 0: the command rejects such a number."""
    with suppress(ValueError):
        if (value := float(word)) > 0:
            return value
    return 0.0


def _require_at_most(value: float, limit: int, unit: str) -> None:
    if value > limit:
        raise LinkError(f"its script has {value:,.10g} {unit}, and the limit is {limit:,}")


def create_playground(steps: Sequence[str]) -> Playground:
    """Create a playground from a link's steps, of which the first sets up the cluster. Raise `LinkError`."""
    check_steps(steps)
    with _limit_work() as watch:
        setup, *lines = Playground.split_into_steps("".join(steps[:1]).splitlines())
        playground = Playground(setup.splitlines(), watch=watch)
        try:
            for step in (*lines, *steps[1:]):
                playground.run_step(step)
        except Exception:
            playground.close()
            raise
    playground.watch = None
    return playground


def add_steps(playground: Playground, steps: Sequence[str]) -> None:
    """Run a link's steps in an existing playground. Raise `LinkError`."""
    check_steps(steps)
    try:
        with _limit_work() as playground.watch:
            for step in steps:
                playground.run_step(step)
                playground.current.is_from_link = True
    finally:
        playground.watch = None


@contextmanager
def _limit_work() -> Iterator[Callable[[Scenario], None]]:
    """Provide a watcher for a playground, and turn every failure of the `with` block into a `LinkError`."""
    deadline, activity = time.monotonic() + MAX_REPLAY_S, 0

    def watch(scenario: Scenario) -> None:
        nonlocal activity
        activity += 1
        if activity > MAX_TRANSCRIPT_LINES:
            raise _TooMuchWork(f"causes more than {MAX_TRANSCRIPT_LINES:,} messages and state changes")
        if time.monotonic() > deadline:
            raise _TooMuchWork(f"runs for more than {MAX_REPLAY_S:.0f} seconds")
        with suppress(GlassraftError):  # There is no cluster yet.
            if len(scenario.world.nodes) > MAX_NODES:
                raise _TooMuchWork(f"has more than {MAX_NODES} nodes")
            if len(scenario.world.network.held) > MAX_HELD_MESSAGES:
                raise _TooMuchWork(f"has more than {MAX_HELD_MESSAGES} messages in flight")

    try:
        yield watch
    except _TooMuchWork as error:
        raise LinkError(f"its script {error}, which is the limit") from None
    except GlassraftError as error:
        raise LinkError(f"its script fails: {error}") from None
    except Exception as error:  # A script can declare a state that Raft never reaches, and a node then asserts.
        raise LinkError(f"its script stops a node with {type(error).__name__}: {error}") from error
