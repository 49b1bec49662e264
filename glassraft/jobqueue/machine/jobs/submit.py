"""The Submit command, which creates either all of its jobs or none.

If another job already holds an item's unique key, the item's `on_conflict` option decides what happens.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, TypeAlias

from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical import canonical
from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.jobs.update import Changes, change, change_deadline
from glassraft.jobqueue.machine.rejections import refuse
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.machine.workflows import batches, cycles, dependencies
from glassraft.jobqueue.machine.workflows.dependencies import Earlier, Links
from glassraft.jobqueue.states import NOWHERE, READY, SCHEDULED, WAITING, check

DEFAULT_QUEUE: Final = "default"
DEFAULT_MAX_ATTEMPTS: Final = 10
"""Default limit on a job's attempts. With the default backoff, operators have about 2.5 hours to fix a fault."""

Item: TypeAlias = dict[str, Any]

PLAIN: Final = frozenset(
    (
        "task",
        "args",
        "kwargs",
        "queue",
        "priority",
        "at_ms",
        "max_attempts",
        "timeout_ms",
        "lease_ms",
        "backoff",
    )
)
"""The common job options. A job that uses no others is inserted with fewer columns, which is faster."""


def submit(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply Submit and return {"jobs": [id, ...]}, in the order of the items.

    If an item's unique key is held, its ID is the holder's, and "how" lists "new", "existing" or "replaced" for
    each item. If "by" gives a job and a fencing token, the jobs are created only while that token is valid.
    """
    if "by" in arguments:
        refusal = _not_by(store, *arguments["by"])
        if refusal is not None:
            return refusal
    return submit_items(store, arguments["jobs"])


def _not_by(store: Store, text: str, token: int) -> Rejection | None:
    """Return a rejection if the fencing token of the attempt that submits jobs is not valid, or else None."""
    job = store.job(ids.from_text(text))
    state = "" if job is None else job.state
    if job is not None and store.rules.token_is_valid(state, job.token, token):
        return None
    message = f"token {token} of job {text} is no longer valid, so what it submits is not wanted"
    return Rejection("stale_token", message, {"state": state})


def submit_items(
    store: Store, items: Sequence[Item], position: int = 0, *, is_bounded: bool = True
) -> dict[str, Any] | Rejection:
    """Create jobs and respond like `submit`. The first item gets the ID at `position` in the current command.

    If `check_capacity` is false, even a full queue accepts the jobs.
    """
    first = store.new_id(position)
    if all(item.keys() <= PLAIN for item in items):
        queues = [item.get("queue", DEFAULT_QUEUE) for item in items]
        refusal = no_room(store, queues) if is_bounded else None
        if refusal is not None:
            return refusal
        _add(store, list(enumerate(items, start=first)), None, {})
        return {"jobs": [ids.to_text(job) for job in range(first, first + len(items))]}
    return _submit_related(store, items, first, is_bounded=is_bounded)


def _submit_related(
    store: Store, items: Sequence[Item], first: int, *, is_bounded: bool
) -> dict[str, Any] | Rejection:
    """Create jobs that may have unique keys, dependencies or a batch."""
    numbers = list(range(first, first + len(items)))
    if any("key" in item for item in items):
        refusal = _find_holders(store, items, numbers)
        if refusal is not None:
            return refusal
    new = [(job, item) for job, item in enumerate(items, start=first) if numbers[job - first] == job]
    asking = items  # An item whose key is held creates no job, so its dependencies and batch are ignored.
    if len(new) < len(items):
        asking = [item if numbers[at] == first + at else {} for at, item in enumerate(items)]
    earlier = Earlier(store, asking, numbers, first)
    refusal = dependencies.find_missing(asking, earlier)
    if refusal is not None:
        return refusal
    into = batches.numbers_of(store, asking)
    if isinstance(into, Rejection):
        return into
    refusal = cycles.find_circles(store, asking, earlier, into) if into else None
    if refusal is not None:
        return refusal
    refusal = no_room(store, (item.get("queue", DEFAULT_QUEUE) for _, item in new)) if is_bounded else None
    if refusal is not None:
        return refusal
    _add(store, new, earlier, into)
    answer: dict[str, Any] = {"jobs": [ids.to_text(job) for job in numbers]}
    if len(new) < len(items):
        answer["how"] = _meet_holders(store, items, numbers, first)
    return answer


def _add(
    store: Store, new: Sequence[tuple[int, Item]], earlier: Earlier | None, into: Mapping[str, int]
) -> None:
    """Insert new jobs. `lookup` resolves their dependencies, if any, and `batch_ids` maps batch names to IDs."""
    now_ms = store.now_ms
    has_whole_history = not store.since(V3)
    plain_jobs, jobs, payloads, history, due, deadlines, claims = [], [], [], [], [], [], []
    moves: dict[tuple[str, str], int] = {}
    links: list[Links] = []
    tags: list[tuple[str, int]] = []
    delays: list[tuple[str, int]] = []
    for job, item in new:
        get = item.get
        queue = get("queue", DEFAULT_QUEUE)
        at_ms = get("at_ms", 0) or now_ms + get("delay_ms", 0)
        state = SCHEDULED if at_ms > now_ms else READY
        waits_for = 0
        if earlier is not None and "after" in item:
            links.append(dependencies.links(job, item, earlier))
            waits_for = links[-1].waits_for
            if waits_for:
                state = WAITING
                at_ms = get("at_ms", 0)
        backoff = get("backoff", {})
        deadline_ms = _deadline_ms(store, item)
        args, kwargs = get("args", "[]"), get("kwargs", "{}")
        moves[queue, state] = moves.get((queue, state), 0) + 1
        row = (
            *(job, state, queue, item["task"], get("priority", 0), now_ms, max(at_ms, now_ms)),
            *(get("max_attempts", DEFAULT_MAX_ATTEMPTS), get("timeout_ms"), get("lease_ms")),
            *(backoff.get("base_ms"), backoff.get("factor"), backoff.get("cap_ms"), len(args) + len(kwargs)),
        )
        if item.keys() <= PLAIN:
            plain_jobs.append(row)
        else:
            more = (get("key"), get("unique_for_ms"), waits_for, get("delay_ms"), int("after" in item))
            labels = _labels(store, job, state, item, tags, into)
            jobs.append((*row, deadline_ms, get("retention_ms"), *more, *labels))
        if "delays_ms" in backoff:
            delays.append((canonical(backoff["delays_ms"]), job))
        payloads.append((job, args, kwargs))
        if state != READY or has_whole_history:
            history.append((job, 1, now_ms, "submitted", NOWHERE, state, 0, 0, None, None))
        store.transitions.append((job, NOWHERE, state))
        if state == SCHEDULED:
            due.append((at_ms, job))
        if deadline_ms is not None:
            deadlines.append((deadline_ms, job))
        if state == READY and ("partition" in item or queue in store.partitions.told_apart):
            store.partitions.moved(queue, get("partition"), NOWHERE, READY)
        if "key" in item:
            claims.append((queue, item["key"], job, None))
    for (queue, state), count in moves.items():
        check("submitted", NOWHERE, state)
        store.counts.moved(queue, "submitted", NOWHERE, state, count)
    store.write("plain job", plain_jobs)
    store.write("job", jobs)
    store.write("job arguments", payloads)
    store.write("job delays", delays)
    store.write("history", history)
    store.schedule(due)
    store.set_deadlines(deadlines)
    if links:
        dependencies.add(store, links)
    store.write("key", claims)
    store.write("tag", tags)


def _deadline_ms(store: Store, item: Item) -> int | None:
    if "start_within_ms" in item:
        return store.now_ms + int(item["start_within_ms"])
    return item.get("deadline_ms")


def _labels(
    store: Store, job: int, state: str, item: Item, tags: list[tuple[str, int]], into: Mapping[str, int]
) -> tuple[str | None, str | None, str | None, int | None, str | None, str | None]:
    """Return a new job's columns from `on_dependency` to `trace`, and append its tag rows to `tags`."""
    tags += [(tag, job) for tag in item.get("tags", ())]
    batch = into[item["batch"]] if "batch" in item else None
    if batch is not None:
        store.moved_in_batch(batch, NOWHERE, state)
    return (
        item.get("on_dependency"),
        item.get("partition"),
        canonical(item["tags"]) if "tags" in item else None,
        batch,
        canonical(item["on_dead"]) if "on_dead" in item else None,
        canonical(item["trace"]) if "trace" in item else None,
    )


def _find_holders(store: Store, items: Sequence[Item], numbers: list[int]) -> Rejection | None:
    """Replace the ID of each item whose unique key is held with the holder's ID, or return a rejection.

    Within one command, the first item with a key becomes its holder.
    """
    claimed: dict[tuple[str, str], int] = {}
    refused: list[tuple[int, str, int]] = []
    for position, item in enumerate(items):
        if "key" not in item:
            continue
        queue, key = item.get("queue", DEFAULT_QUEUE), item["key"]
        held = claimed.get((queue, key))
        if held is None:
            known = unique_keys.holder(store, queue, key)
            held = None if known is None else known.job
        if held is None:
            held = numbers[position]
        elif item.get("on_conflict") == "refuse" or _would_replace_another(store, item, held):
            refused.append((position, queue, held))
        claimed[queue, key] = numbers[position] = held
    if not refused:
        return None
    wrong = [
        (
            position,
            f"the key {items[position]['key']!r} of queue {queue!r} is held by job {ids.to_text(held)}",
        )
        for position, queue, held in refused
    ]
    position, _, held = refused[0]
    return refuse("key_held", items, wrong, {"key": items[position]["key"], "holder": ids.to_text(held)})


def _would_replace_another(store: Store, item: Item, holder: int) -> bool:
    """Return whether a submission would replace the arguments of a job that belongs to a different task."""
    if item.get("on_conflict") != "replace":
        return False
    job = store.job(holder)  # None if the holder was pruned, or is an earlier item of this command.
    return job is not None and job.task != item["task"]


def _meet_holders(store: Store, items: Sequence[Item], numbers: Sequence[int], first: int) -> list[str]:
    """Resolve the items' key conflicts, and return "new", "existing" or "replaced" for each item."""
    how = []
    met = set()
    for position, (item, number) in enumerate(zip(items, numbers, strict=True)):
        if number == first + position:
            how.append("new")
        else:
            how.append("existing" if number in met else _replace(store, number, item))
        met.add(number)
    return how


def _replace(store: Store, holder: int, item: Item) -> str:
    """Update the key's holder from the item if it asks for that, and return "replaced" or "existing".

    Only a job that was never claimed is replaced. A consumer that skips known job IDs would miss the change.
    """
    if item.get("on_conflict") != "replace":
        return "existing"
    job = store.job(holder)
    held = unique_keys.holder(store, item.get("queue", DEFAULT_QUEUE), item["key"])
    is_finished = held is None or held.free_ms is not None  # the job's row may lag behind
    if job is None or job.attempt or is_finished:
        return "existing"
    args, kwargs = item.get("args", "[]"), item.get("kwargs", "{}")
    at_ms = item.get("at_ms") or None
    delay_ms = None if at_ms else item.get("delay_ms", 0)
    change(store, job, Changes(args, kwargs, item.get("priority", 0), at_ms, delay_ms))
    change_deadline(store, job, _deadline_ms(store, item))
    return "replaced"


def no_room(store: Store, queues: Iterable[str]) -> Rejection | None:
    """Return a rejection if adding one job per element of `queues` would exceed a cluster limit, or else None."""
    per_queue: dict[str, int] = {}
    for queue in queues:
        per_queue[queue] = per_queue.get(queue, 0) + 1
    new_queues = [queue for queue in per_queue if not store.counts.knows(queue)]
    max_queues, max_unfinished = store.cluster.max_queues, store.cluster.max_unfinished
    if new_queues and store.counts.queues + len(new_queues) > max_queues:
        message = f"there are {store.counts.queues:,} queues, and {max_queues:,} may be: use one of them"
        return Rejection("full", message, {"queue": new_queues[0], "queues": max_queues})
    for queue, count in per_queue.items():
        unfinished = store.counts.unfinished(queue)
        if unfinished + count > max_unfinished:
            message = f"queue {queue!r} holds {unfinished:,} unfinished jobs of at most {max_unfinished:,}"
            return Rejection("full", message, {"queue": queue, "unfinished": unfinished})
    return None
