"""Human-readable descriptions of model checker results and counterexamples."""

from glassraft.simulation.exhaustive.cluster import Bounds
from glassraft.simulation.exhaustive.macro_steps import Move
from glassraft.simulation.exhaustive.message_steps import Small
from glassraft.simulation.exhaustive.search import Result
from glassraft.simulation.trace_text import message_text


def bounds_text(bounds: Bounds) -> str:
    """Format the search bounds, for example as "3 nodes, 2 terms, 1 entry"."""
    counts = {
        "node": bounds.nodes,
        "term": bounds.terms,
        "entry": bounds.entries,
        "crash": bounds.crashes,
        "late message": bounds.late,
    }
    if not bounds.midway:
        counts["crash between moves"] = counts.pop("crash")
    plurals = {"entry": "entries", "crash": "crashes", "crash between moves": "crashes between moves"}
    return ", ".join(
        f"{count} {name if count == 1 else plurals.get(name, name + 's')}"
        for name, count in counts.items()
        if count
    )


def result_text(result: Result) -> str:
    """Format the number of states, the duration, and the counterexample or the depth that was checked."""
    plan, unit = result.plan, "step" if result.plan.by_messages else "move"
    lines = [f"{bounds_text(plan.bounds)}: {result.states:,} states in {result.took_s:.0f} s"]
    if result.broken:
        proof = f"no property breaks in fewer than {len(result.run)} {unit}s"
        lines += [f"{number:3}. {told(what)}" for number, what in enumerate(result.run, 1)]
        lines += [f"BROKEN {result.broken}; {proof}"]
    elif result.is_complete:
        lines.append(f"All were visited, the last after {result.moves} {unit}s. No property was broken.")
    else:
        lines.append(
            f"Stopped before the end: up to {result.moves} {unit}s no property can be broken; "
            f"what comes after more {unit}s was not looked at."
        )
    return "\n".join(lines)


def told(what: Move | Small) -> str:
    """Describe one move or single-event step of a counterexample in English."""
    return _small(what) if isinstance(what, Small) else _move(what)


def _small(step: Small) -> str:
    ends = ", and its process ends before its disk has what came of it" if step.ends else ""
    if step.message is not None:
        return f"n{step.node} receives: {message_text(step.message)}{ends}"
    does = {"timer": "its timer runs out", "crash": "its process ends, and begins again"}
    return f"n{step.node}: {does.get(step.does, 'a client submits a job to it')}{ends}"


def _move(move: Move) -> str:
    if move.does == "crash":
        return f"n{move.node} crashes, and starts again"
    if move.does == "propose":
        return f"a client submits a job to n{move.node}"
    if move.does == "late":
        assert move.message is not None
        heard = "; its answer returns" if move.answers else ""
        return f"late, or once more: {message_text(move.message)}{heard}"
    does = {"timeout": "stands for election", "heartbeat": "sends its heartbeat"}.get(
        move.does, "sends an empty heartbeat, since the last one is not answered yet"
    )
    reaches = f"reaches {_names(move.reaches)}" if move.reaches else "reaches nobody"
    if move.answers:
        heard = ", answered" if move.answers == move.reaches else f", answered by {_names(move.answers)}"
    else:
        heard = ", no answer returns" if move.reaches else ""
    kept = f"; this comes late, or once more: {message_text(move.message)}" if move.message else ""
    ends = f"; n{move.ends} ends before it has saved, and starts again" if move.ends else ""
    return f"n{move.node} {does}: {reaches}{heard}{kept}{ends}"


def _names(ids: tuple[int, ...]) -> str:
    return " and ".join(f"n{id}" for id in ids) if len(ids) < 3 else ", ".join(f"n{id}" for id in ids)
