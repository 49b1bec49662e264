"""The first step of a submission with unique keys: which items are duplicates, and which conflict with a key's holder.

A duplicate creates no job, so its submitter relies on the holder. From state machine version 12 on, that is allowed
only if the holder has the same task and partition, and the same place in a workflow. Nothing here writes to the store.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE, is_debounced, is_option_open
from glassraft.jobqueue.machine.jobs import declarations, unique_keys
from glassraft.jobqueue.machine.jobs.unique_keys import HolderDetails
from glassraft.jobqueue.machine.rejections import reject_command
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.machine.workflows import job_batches

KEY_OPTIONS: Final = ("key", "unique_for_ms", "on_conflict", "max_wait_ms")

OTHER_TASK: Final = ", whose task is {!r}: include the task's name in the key"
OTHER_PARTITION: Final = ", which has another partition: include the partition's name in the key"
OTHER_BATCH: Final = ", which is not in batch {!r}: include the batch's name in the key"
DELETED_BATCH: Final = (
    ", whose batch no longer exists, so batch {!r} would lack this job: use another key to run the job again, or omit "
    "the batch"
)
LACKS_DEPENDENCY: Final = (
    ", which lacks a dependency of this job: use another key or, to repeat a workflow, give each step its own key "
    "and a unique_for that outlasts the workflow"
)
REORDERS_RESULTS: Final = (
    ", so a later step would get its results in another order: submit that step separately, with the jobs' IDs in "
    "after, and look up its results by ID"
)
"""These six continue the error message for a held key."""


class KeyResolution:
    """The job that stands for each item of a command. Within the command, the first item with a key holds it.

    `parent` is the job whose end submits the items, as follow-up or `on_dead` jobs. Such an item loses a key that
    another task or partition holds, because it cannot be that job's duplicate and no client would see a rejection.
    """

    def __init__(self, store: Store, items: Sequence[dict[str, Any]], first_id: int, parent: int | None) -> None:
        self._store = store
        self._first_id = first_id
        self._parent = parent
        self._compares_holders = store.is_version_at_least(STATE_MACHINE_V12)
        self._holders: dict[tuple[str, str], int] = {}
        self._batch_ids: dict[str, int | None] = {}
        self._conflicts: dict[int, str] = {}
        """The end of the error message for each rejected item, by position."""
        self.items = list(items)
        self.job_ids = list(range(first_id, first_id + len(items)))
        """Each item's new ID, or for a duplicate the holder's."""
        self.superseded: dict[int, int] = {}
        """The holder that a debounced item cannot replace, by the position of the item, which creates a job."""

    def resolve(self) -> Rejection | None:
        """Fill in the public attributes, or return the rejection of the whole command."""
        for position, item in enumerate(self.items):
            if "key" in item:
                self._resolve_item(position, item)
        if self._compares_holders and not self._conflicts:
            self._keep_order_of_results()
        return self._reject_conflicts() if self._conflicts else None

    def _resolve_item(self, position: int, item: dict[str, Any]) -> None:
        queue_and_key = (item.get("queue", DEFAULT_QUEUE), item["key"])
        holder = self._holders.get(queue_and_key)
        if holder is None and (stored := unique_keys.find_job_holding_key(self._store, *queue_and_key)):
            holder = stored.job
        if holder is not None:
            self.job_ids[position] = holder
            self._handle_held_key(position, item, holder)
        if "key" in self.items[position]:
            self._holders[queue_and_key] = self.job_ids[position]

    def _handle_held_key(self, position: int, item: dict[str, Any], holder: int) -> None:
        details = self._find_holder_details(item, holder) if self._compares_holders else None
        if details and (reason := self._describe_other_work(item, details)):
            self._reject_or_drop_key(position, reason)
        elif item.get("on_conflict") == "refuse" or self._replaces_other_task_before_version_12(item, holder):
            self._conflicts[position] = ""
        elif details and (reason := self._describe_other_workflow(item, details)):
            self._conflicts[position] = reason
        elif is_debounced(item) and not self._is_new(holder) and not find_replaceable_job(self._store, holder, item):
            self.superseded[position] = holder
            self.job_ids[position] = self._first_id + position

    def _reject_or_drop_key(self, position: int, reason: str) -> None:
        if self._parent is None:
            self._conflicts[position] = reason
        else:
            self.items[position] = {
                name: each for name, each in self.items[position].items() if name not in KEY_OPTIONS
            }
            self.job_ids[position] = self._first_id + position

    def _reject_conflicts(self) -> Rejection | None:
        invalid = []
        for position, reason in self._conflicts.items():
            queue, key = self.items[position].get("queue", DEFAULT_QUEUE), self.items[position]["key"]
            holder = self.job_ids[position]
            name = f"job {ids.format_job_id(holder)}"
            if self._compares_holders and self._is_new(holder):  # The rejection prevents that job.
                name = f"item {holder - self._first_id} of the same submission"
            invalid.append((position, f"the key {key!r} of queue {queue!r} is held by {name}{reason}"))
        first = invalid[0][0]
        detail = {"key": self.items[first]["key"], "holder": ids.format_job_id(self.job_ids[first])}
        # A worker retries its job after `key_held`, which would repeat the job's work for an invalid follow-up job.
        is_invalid_follow_up = self._parent is not None and any(self._conflicts.values())
        return reject_command("bad_argument" if is_invalid_follow_up else "key_held", self.items, invalid, detail)

    def _is_new(self, job_id: int) -> bool:
        """Return whether an item of this submission creates the job. Other jobs of its log entry may exist already."""
        return 0 <= job_id - self._first_id < len(self.items)

    def _is_duplicate(self, position: int) -> bool:
        return self.job_ids[position] != self._first_id + position

    # Comparing an item with the holder of its key

    def _find_holder_details(self, item: Mapping[str, Any], holder: int) -> HolderDetails | None:
        if not self._is_new(holder):
            return unique_keys.read_holder_details(self._store, item.get("queue", DEFAULT_QUEUE), item["key"], holder)
        earlier = self.items[holder - self._first_id]
        batch = self._find_batch_id(earlier["batch"]) if "batch" in earlier else None
        after = self._resolve_dependencies(earlier)
        is_partition_open = is_option_open(earlier, "partition")
        return HolderDetails(earlier["task"], earlier.get("partition"), is_partition_open, batch, after)

    def _describe_other_work(self, item: Mapping[str, Any], holder: HolderDetails) -> str:
        task, partition = item["task"], item.get("partition")
        if holder.is_partition_open and declarations.has_declared_partition(self._store, item):
            partition = None
        if self._store.rules.key_is_for_same_work((holder.task, holder.partition), (task, partition)):
            return ""
        return OTHER_PARTITION if holder.task == task else OTHER_TASK.format(holder.task)

    def _describe_other_workflow(self, item: Mapping[str, Any], holder: HolderDetails) -> str:
        # A key can outlast its job's batch, so a repeated submission may name a batch that no longer exists.
        is_in_batch = "batch" not in item or (
            holder.batch is not None and self._find_batch_id(item["batch"]) in (holder.batch, None)
        )
        has_dependencies = holder.after >= self._resolve_dependencies(item) - {self._parent}  # The parent is ending.
        if self._store.rules.key_holder_is_in_workflow(is_in_batch=is_in_batch, has_dependencies=has_dependencies):
            return ""
        if is_in_batch:
            return LACKS_DEPENDENCY
        is_batch_deleted = holder.batch is not None and job_batches.find_by_id(self._store, holder.batch) is None
        return (DELETED_BATCH if is_batch_deleted else OTHER_BATCH).format(item["batch"])

    def _replaces_other_task_before_version_12(self, item: Mapping[str, Any], holder: int) -> bool:
        if self._compares_holders or item.get("on_conflict") not in ("replace", "debounce"):
            return False
        if self._is_new(holder):
            return is_debounced(item) and self.items[holder - self._first_id]["task"] != item["task"]
        job = self._store.job(holder)
        return job is not None and job.task != item["task"]

    def _find_batch_id(self, name: str) -> int | None:
        if name not in self._batch_ids:
            batch = job_batches.find_by_name_or_id(self._store, name)
            self._batch_ids[name] = None if batch is None else batch.id
        return self._batch_ids[name]

    def _resolve_dependencies(self, item: Mapping[str, Any]) -> frozenset[int]:
        after = item.get("after", ())
        return frozenset(self.job_ids[each] if isinstance(each, int) else ids.parse_job_id(each) for each in after)

    # The order of results

    def _keep_order_of_results(self) -> None:
        """Reject the duplicates that would move or remove a result for a new job that depends on them."""
        if not any(map(self._is_duplicate, range(len(self.items)))):
            return
        misplaced = {
            dependency
            for position, item in enumerate(self.items)
            if "after" in item and not self._is_duplicate(position)
            for dependency in self._find_misplaced_dependencies(item["after"])
        }
        self._conflicts = dict.fromkeys(sorted(misplaced), REORDERS_RESULTS)

    def _find_misplaced_dependencies(self, after: Sequence[int | str]) -> list[int]:
        """Return the positions in `after` whose results would not follow those of existing jobs and earlier items.

        Results are ordered by ID, and a key's holder is older than the job that its duplicate would be.
        """
        misplaced = []
        newest_id = max((ids.parse_job_id(each) for each in after if isinstance(each, str)), default=0)
        for position in sorted({each for each in after if isinstance(each, int)}):
            job_id = self.job_ids[position]
            if self._is_duplicate(position) and job_id <= newest_id:
                misplaced.append(position)
            newest_id = max(newest_id, job_id)
        return misplaced


def find_replaceable_job(store: Store, holder: int, item: Mapping[str, Any]) -> Job | None:
    """Return the job `holder` if it holds an item's key and may be overwritten with the item's options.

    Only a job that has had no attempt is replaced. A consumer that skips known job IDs would miss the change.
    """
    job = store.job(holder)
    held = unique_keys.find_job_holding_key(store, item.get("queue", DEFAULT_QUEUE), item["key"])
    is_unfinished = held == unique_keys.KeyHolder(holder, None)  # the job's row may lag behind
    return job if job is not None and is_unfinished and not job.attempt else None
