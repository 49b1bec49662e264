"""The lines about submissions on the card with all events. The short list never has them.

They come from the nodes' events alone, so a replay has the same lines, whichever client has submitted.

A line reports that a submission found no leader, was appended, was lost, or was committed as a job. Three or more
similar lines in a row are merged. A full card drops these lines before other events, oldest first. It normally keeps
the newest three, but may drop a whole series that includes a merged line, and every earlier submission.

- A refusal names no request, so the card cannot say which job had waited.
- A submission that finds no leader has no line in a playground, or if all nodes are dead.
- The window skips some submissions of a long series, so a merged line may not name the latest job.
- A killed leader may not have logged its last events. A submission can then lack its line, or its commit can be listed
  after the kill.
- If a broken rule gives a term two leaders, the card confuses their entries at the same index.
"""

import math
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import Final

from glassraft.events import EventsMissed, records
from glassraft.gui.model.submissions import MAX_RETAINED_SUBMISSIONS, Submission
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay
from glassraft.gui.statements.past_statements import PastEvent, PastSubmission

MAX_RETRY_INTERVAL_S: Final = 10.0
"""Refusals that follow each other within this time share a line, because no event says whose request it was."""

MAX_UNMERGED_LINES: Final = 2
"""A longer sequence of similar lines becomes a single line."""

MAX_RUN_LENGTH: Final = 40
"""The number of consecutive lines about submissions from which those of ordinary jobs are no longer all retained."""


class SubmissionHistory(Tracker):
    """A tracker that passes each refusal, append, loss and commit of a submission to the model's notable events."""

    def __init__(self) -> None:
        self._undecided: deque[Submission] = deque(maxlen=MAX_RETAINED_SUBMISSIONS)
        self._lost: deque[Submission] = deque(maxlen=MAX_RETAINED_SUBMISSIONS)
        self._refused_at = -math.inf

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep the undecided entries, because any later commit still shows their fate."""

    @after_replay
    def _record_refusal(self, event: records.Answer, context: EventContext) -> None:
        if event.outcome != "not_leader" or not event.method.startswith("Submit"):
            return
        model = context.model
        if model.leader is None and not any(map(model.is_state_unknown, model.voters)):
            if context.at > self._refused_at + MAX_RETRY_INTERVAL_S:
                model.notable_events.add_submission(PastSubmission(event.node, context.at, "refused"), model.position)
            self._refused_at = context.at

    @after_replay
    def _record_append(self, event: records.Append, context: EventContext) -> None:
        if context.node.role != "leader":
            return
        for index, term, _, operation in event.entries:
            if operation == "Submit" and (submission := context.model.submissions.find(index, term)):
                self._refused_at = -math.inf
                self._undecided.append(submission)
                line = PastSubmission(event.node, context.at, "appended", term, index)
                context.model.notable_events.add_submission(line, context.model.position)

    @after_replay
    def _record_fates(self, event: records.Commit | records.Apply, context: EventContext) -> None:
        if not context.is_visible:
            return
        model = context.model
        if model.violations:
            self._withdraw_false_losses(context)
        for each in list(self._undecided):
            if isinstance(event, records.Commit):
                each.record_event(event, context.node)  # `SubmissionLog` stops doing so at a gap.
            jobs = model.metrics.entry_jobs.get((each.log_index, each.term))
            if model.violations and not each.is_committed:  # A broken rule may have applied it without a commit.
                jobs = None
            if each.deciding_term is None or (each.is_committed and jobs is None):
                continue
            line = PastSubmission(each.leader, context.at, "lost", each.term, each.log_index)
            if jobs is not None:
                attempts = model.submissions.list_attempts(each.request)
                is_retry = any((other.term, other.log_index) < (each.term, each.log_index) for other in attempts)
                line = replace(line, stage="committed", job=jobs.name, job_count=jobs.job_count, is_retry=is_retry)
            else:
                self._lost.append(each)
            self._undecided.remove(each)
            model.notable_events.add_submission(line, model.position)

    def _withdraw_false_losses(self, context: EventContext) -> None:
        """Decide an entry again if the node has committed it after all, which only a broken rule allows."""
        node = context.node
        for each in list(self._lost):
            if node.commit_index >= each.log_index and node.term_at(each.log_index) == each.term:
                self._lost.remove(each)
                self._undecided.appendleft(replace(each, is_committed=True))
                context.model.notable_events.withdraw_loss((each.log_index, each.term))


def condense(events: Sequence[PastEvent]) -> Iterator[PastEvent]:
    """Shorten each run of submissions between two other events, however many jobs it has."""
    for is_run, group in groupby(events, key=lambda event: isinstance(event, PastSubmission)):
        if is_run:
            yield from _condense_run([each for each in group if isinstance(each, PastSubmission)])
        else:
            yield from group


def find_dispensable_lines(run: Sequence[PastSubmission]) -> Sequence[int]:
    """Return the positions of an ordinary job's two lines in the middle of a long run, which `condense` would hide."""
    if len(run) <= MAX_RUN_LENGTH:
        return ()
    middle = run[len(run) // 2].entry
    positions = [i for i, each in enumerate(run) if each.entry == middle]
    return positions if [run[i].stage for i in positions] == ["appended", "committed"] else ()


def _condense_run(run: Sequence[PastSubmission]) -> list[PastSubmission]:
    """Give an entry one line if nothing came between its append and its commit, and then merge similar lines."""
    appended = {each.entry for each in run if each.stage == "appended"}
    last_commits = {each.term: each.log_index for each in run if each.stage == "committed"}
    lines = (each for each in run if each.stage != "appended" or each.log_index > last_commits.get(each.term, 0))
    condensed: list[PastSubmission] = []
    for (stage, _, is_new), group in groupby(
        lines, key=lambda each: (each.stage, each.is_retry, each.entry in appended)
    ):
        similar = list(group)
        if len(similar) <= MAX_UNMERGED_LINES:
            condensed += [replace(each, is_new=is_new) for each in similar]
            continue
        if condensed and condensed[-1].is_last_of_several and condensed[-1].stage == stage:
            condensed.pop()  # Both lines would have the same wording.
        condensed.append(replace(similar[-1], is_last_of_several=True))
    return condensed
