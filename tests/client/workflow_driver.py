"""A user who submits, runs, breaks and repairs workflows at random, through the public client."""

import re
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from glassraft import CurrentJob, Fault, JobDetails, JobQueue, JobSummary, NotFinished, ResultsGone, chain, group
from glassraft.testing import ManualClock, isolated_queue
from tests.client.workflow_steps import FAILED, UNFINISHED, Call, Step, View

START_S = 2_000_000_000
DAY_S = 86_400
RANDOM_CALLS = 60
ENOUGH_JOBS = 7  # With few jobs, the calls keep meeting the same ones.
TAGS = ("red", "blue")
OPTIONS = {
    "on_dependency": ["run"],
    "key": ["a", "a", "b"],
    "retention": [600],
    "delay": [30, 300],
    "at": [30, 300, 3000],
    "deadline": [30, 300, 3000],
}


def run_seed(seed: int, *, reverse_retries: bool = False) -> "RandomUser":
    clock = ManualClock(START_S)
    with isolated_queue(clock) as queue:
        user = RandomUser(queue, clock, seed, reverse_retries)
        try:
            user.make_random_calls()
            user.finish_all_work()
        except Exception as error:
            error.add_note(user.transcript())
            raise
    return user


class RandomUser:
    def __init__(self, queue: JobQueue, clock: ManualClock, seed: int, reverse_retries: bool) -> None:
        self.queue = queue
        self.clock = clock
        self.seed = seed
        self.reverse_retries = reverse_retries
        self.random = Random(seed)
        # Each seed stresses other options.
        self.chances = {name: self.random.choice((0, 0.15, 0.4)) for name in OPTIONS}
        self.specs: dict[str, dict[str, Any]] = {}
        self.claims: dict[str, Any] = {}
        self.summaries: dict[str, JobSummary] = {}
        self.view = View(clock.now_ms(), self.specs)
        self.steps: list[Step] = []

    def make_random_calls(self) -> None:
        weights: dict[Callable[[], None], int] = {
            self.submit_chain: 2,
            self.submit_group: 2,
            self.submit_diamond: 2,
            self.submit_batch: 3,
            self.submit_one: 3,
            self.close_batch: 2,
            self.claim: 8,
            self.complete: 7,
            self.fail: 6,
            self.cancel_by_id: 3,
            self.cancel_by_filter: 1,
            self.retry_by_id: 6,
            self.retry_by_filter: 2,
            self.purge: 2,
            self.move_clock: 3,
            self.ask_why: 2,
        }
        while len(self.steps) < RANDOM_CALLS:
            [action] = self.random.choices(list(weights), list(weights.values()))
            action()

    def finish_all_work(self) -> None:
        """Close the batches, and let every job succeed that can run."""
        while self.open_batches():
            self.close_batch()
        for _ in range(2 * len(self.specs)):
            self.claim()
            self.complete()
            if self.view.jobs_in("scheduled"):
                self.move_clock([3000])
        self.record(Call("end", is_last=True))

    # Submissions

    def submit_chain(self) -> None:
        if self.has_room():
            specs = [self.spec() for _ in range(3)]
            self.submit(specs, [[], [0], [1]], lambda: chain(*specs))

    def submit_group(self) -> None:
        def send() -> list[Any]:
            submitted = group(*specs[:2], then=specs[2])
            return [*submitted.jobs, submitted.then]

        if self.has_room():
            specs = [self.spec() for _ in range(3)]
            self.submit(specs, [[], [], [0, 1]], send)

    def submit_diamond(self) -> None:
        if self.has_room():
            self.submit_graph([[], [0], self.random.choice(([0], [0, 1])), [1, 2]])

    def submit_batch(self) -> None:
        """Submit the members of a batch and its dependents, in either order."""
        if not self.has_room():
            return
        batch = self.queue.batch(f"b{len(self.view.batches)}")
        self.record(Call(f"batch({batch.name!r})"))
        members = ([[], self.random.choice(([], [0]))], {"batch": batch.name})
        dependents = ([[batch.id], [0]], {})
        for graph, options in self.random.sample([members, dependents], 2):
            self.submit_graph(graph, **options)

    def submit_one(self) -> None:
        """Submit a job that may join a batch, and may depend on anything that ever existed."""
        batches = self.open_batches()
        options = {"batch": self.random.choice(batches)} if batches and self.random.random() < 0.5 else {}
        self.submit_graph([self.pick([*self.view.jobs, *self.view.batches], self.random.randint(0, 3))], **options)

    def submit_graph(self, graph: list[list[Any]], **options: Any) -> None:
        specs = [self.spec() | options | {"after": after} for after in graph]
        self.submit(specs, graph, lambda: self.queue.submit_many(specs))

    def submit(self, specs: list[dict[str, Any]], graph: list[list[Any]], send: Callable[[], Sequence[Any]]) -> None:
        specs = [spec | {"after": after} for spec, after in zip(specs, graph, strict=True)]
        try:
            jobs = send()
        except Fault as fault:
            is_gone = self.view.deleted.intersection(graph[0])
            may_be_cycle = "batch" in specs[0] and any(graph)
            is_linked = "batch" in specs[0] or any(graph)
            if not (is_gone or may_be_cycle or (fault.name == "key_held" and is_linked)):
                raise
            self.record(Call(f"submit_many({specs}) raises {fault.name}"))
            return
        for job, spec in zip(jobs, specs, strict=True):
            if job.how == "new":
                after = [jobs[each].id if isinstance(each, int) else each for each in spec["after"]]
                self.specs[job.id] = spec | {"after": after}
        self.record(Call(f"submit_many({specs}) returns {[job.id for job in jobs]}"))

    def spec(self) -> dict[str, Any]:
        spec: dict[str, Any] = {"task": "step", "tags": [self.random.choice(TAGS)], "backoff": {"delays": [20]}}
        for name, values in OPTIONS.items():
            if self.random.random() < self.chances[name]:
                spec[name] = self.random.choice(values)
        for name in spec.keys() & {"at", "deadline"}:
            spec[name] += self.clock.now_ms() // 1000
        if "at" in spec:
            spec.pop("delay", None)
        return spec

    def close_batch(self) -> None:
        for name in self.pick(self.open_batches()):
            self.queue.close_batch(name)
            self.record(Call(f"close_batch({name!r})"))

    # A worker's calls

    def claim(self) -> None:
        if self.view.jobs_in("ready"):
            count = self.random.randint(1, 4)
            claims = {claim["id"]: claim for claim in self.queue.take("worker", count=count, lease=3600)}
            self.claims |= claims
            self.record(Call(f"take(count={count})", results={job: self.results(job) for job in claims}))

    def complete(self) -> None:
        for job in self.pick(self.view.jobs_in("running")):
            results = self.results(job)
            self.queue.complete(job, self.claims[job]["token"], f"result of {job}")
            self.record(Call(f"complete({job})", results={job: results}))

    def fail(self) -> None:
        for job in self.pick(self.view.jobs_in("running")):
            retry = self.random.random() < 0.15
            self.queue.fail(job, self.claims[job]["token"], "broken", retry=retry)
            self.record(Call(f"fail({job}, {retry=})"))

    def results(self, job: str) -> dict[str, Any] | type[ResultsGone | NotFinished]:
        try:
            return dict(CurrentJob.of(self.claims[job], None).results())
        except (ResultsGone, NotFinished) as error:
            return type(error)

    # An operator's calls

    def cancel_by_id(self) -> None:
        if jobs := self.pick(self.view.jobs_in("cancelled", *UNFINISHED), self.random.choice((1, 1, 2))):
            self.queue.cancel_many(jobs)
            self.record(Call(f"cancel_many({jobs})", cancelled=jobs))

    def cancel_by_filter(self) -> None:
        wanted = self.random_filter("ready", "waiting")
        jobs = self.preview(wanted, UNFINISHED)
        self.queue.cancel_where(**wanted).wait(timeout=60)
        self.record(Call(f"cancel_where(**{wanted})", cancelled=jobs, by_filter=True))

    def retry_by_id(self) -> None:
        failed = self.view.jobs_in(*FAILED)
        causes = [job for job in failed if not self.view.failed_dependencies(job)]
        if jobs := self.pick(self.random.choice((failed, causes)), self.random.choice((1, 1, 2, 4))):
            if self.reverse_retries:
                jobs.reverse()
            dependents = self.random.random() < 0.85
            self.queue.retry_many(jobs, dependents=dependents)
            self.record(Call(f"retry_many({jobs}, {dependents=})", retried=jobs, restores=dependents))

    def retry_by_filter(self) -> None:
        wanted = self.random_filter("dead", "dead", "cancelled")
        if jobs := self.preview(wanted, FAILED):
            dependents = self.random.random() < 0.85
            self.queue.retry_where(dependents=dependents, **wanted).wait(timeout=60)
            text = f"retry_where({dependents=}, **{wanted})"
            self.record(Call(text, retried=jobs, restores=dependents, by_filter=True))

    def purge(self) -> None:
        if self.random.random() < 0.3:
            wanted = self.random_filter("succeeded", "succeeded", "dead")
            self.queue.purge_where(**wanted).wait(timeout=60)
            self.record(Call(f"purge_where(**{wanted})"))
        elif jobs := self.pick(self.view.jobs_in("succeeded", *FAILED)):
            self.queue.purge_many(jobs)
            self.record(Call(f"purge_many({jobs})"))

    def move_clock(self, choices_s: Sequence[int] = (10, 30, 30, 300, 700, 700, 8 * DAY_S, 23 * DAY_S)) -> None:
        seconds = self.random.choice(choices_s)
        self.clock.move(seconds)
        self.record(Call(f"clock.move({seconds}) to {self.clock.now_ms() // 1000}"))

    def ask_why(self) -> None:
        if jobs := self.pick(sorted(self.view.cancelled_by_dependency()), 3):
            explanations = {job: self.queue.why(job).conclusion for job in jobs}
            self.record(Call(f"why: {explanations}", explanations=explanations))

    # Choices

    def has_room(self) -> bool:
        return len(self.view.jobs_in(*UNFINISHED, *FAILED)) < ENOUGH_JOBS

    def open_batches(self) -> list[str]:
        return [batch["name"] for batch in self.view.batches.values() if batch["is_open"]]

    def pick(self, candidates: list[str], count: int = 1) -> list[str]:
        return self.random.sample(candidates, min(count, len(candidates)))

    def random_filter(self, *states: str) -> dict[str, str]:
        by_state = [{"state": state} for state in states]
        return self.random.choice([*by_state, {"tag": self.random.choice(TAGS)}, {"queue": "default"}])

    def preview(self, wanted: dict[str, str], states: tuple[str, ...]) -> list[str]:
        return [job["id"] for job in self.queue.list(**wanted)["jobs"] if job["state"] in states]

    # The record

    def record(self, call: Call) -> None:
        step = Step(self.view, call, self.look())
        _note_cancellations(step)
        _note_overrides(step)
        self.steps.append(step)
        self.view = step.after

    def look(self) -> View:
        page = self.queue.list()
        assert not page["next"]
        jobs = {job["id"]: self.details(job) for job in reversed(page["jobs"])}
        batches = {batch["id"]: batch for batch in self.queue.list_batches()["batches"]}
        deleted = {*self.view.jobs, *self.view.batches} - {*jobs, *batches}
        return View(self.clock.now_ms(), self.specs, self.view.jobs | jobs, self.view.batches | batches, deleted)

    def details(self, summary: JobSummary) -> JobDetails:
        """Fetch a job's details only if its summary has changed, because they are slow to read."""
        job = summary["id"]
        if self.summaries.get(job) == summary:
            return self.view.jobs[job]
        self.summaries[job] = summary
        return self.queue.get(job)

    def transcript(self, step_count: int | None = None) -> str:
        lines = [f"Seed {self.seed}:"]
        for number, step in enumerate(self.steps[:step_count], 1):
            lines.append(f"{number:3}. {step.call.text}  # {self.changes(step)}")
        return self.shorten_ids("\n".join(lines))

    def changes(self, step: Step) -> str:
        changed = [job for job in step.after.jobs if step.before.state(job) != step.after.state(job)]
        changes = [f"{job} {step.after.state(job)}" for job in changed]
        changes += [f"{each} deleted" for each in sorted(step.after.deleted - step.before.deleted)]
        return self.shorten_ids(", ".join(changes) or "no job changed")

    def shorten_ids(self, text: str) -> str:
        """Replace IDs, which differ between runs, with j0, j1 and so on, or with the names of batches."""
        names = {job: f"j{number}" for number, job in enumerate(self.specs)}
        names |= {batch["id"]: batch["name"] for batch in self.view.batches.values()}
        return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), text)


def _note_cancellations(step: Step) -> None:
    cancelled = set(step.call.cancelled)
    if step.call.by_filter:  # A filter skips a job that a dependency has cancelled before its turn.
        cancelled -= step.after.cancelled_by_dependency()
    step.after.cancelled_by_user = (step.before.cancelled_by_user - step.revived) | cancelled


def _note_overrides(step: Step) -> None:
    step.after.ever_retried = step.before.ever_retried | (step.revived - step.restored)
    for job in step.after.jobs_in(*UNFINISHED):
        if job in step.call.retried and not step.call.by_filter:
            step.after.overrides[job] = step.before.failed_dependencies(job) & _may_stay_overridden(step, job)
        elif job in step.before.overrides:
            step.after.overrides[job] = step.before.overrides[job] & _may_stay_overridden(step, job)


def _may_stay_overridden(step: Step, job: str) -> set[str]:
    """The new outcome of a retried job counts, whereas an overridden batch may fail again."""
    return step.after.failed_dependencies(job) | step.after.batches.keys()
