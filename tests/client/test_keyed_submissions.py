"""The promises of a key to the submitter, tested through the client and without the reference model."""

import random
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest

import glassraft
from glassraft import BadArgument, Fault, GiveUp, JobQueue, chain, current_job, group, task
from glassraft.testing import ManualClock, drain, isolated_queue
from tests.support.sampling import mostly_lengthy


class Work(NamedTuple):
    """The work that a submitter requests. The arguments are not part of it, because a duplicate's are ignored."""

    task: str
    partition: str | None
    key: str


RUNS: dict[str, Work] = {}
"""The work that each job has done, by job ID."""
RESULTS_SEEN: dict[str, list[str]] = {}
"""The dependencies whose results each job received, in order."""
PARENT_RUNS: list[str] = []


def record_run(name: str, partition: str | None, key: str) -> None:
    job = current_job()
    RESULTS_SEEN[job.id] = list(job.results())
    RUNS[job.id] = Work(name, partition, key)


@task(name="keyed ship")
def ship(partition: str | None, key: str) -> None:
    record_run("keyed ship", partition, key)


@task(name="keyed invoice")
def invoice(partition: str | None, key: str) -> None:
    record_run("keyed invoice", partition, key)


@task(name="keyed alert")
def alert(dead_job: str, partition: str | None, key: str) -> None:
    record_run("keyed alert", partition, key)


@task(name="keyed parent")
def parent(name: str, options: dict[str, Any]) -> None:
    job = current_job()
    PARENT_RUNS.append(job.id)
    if "after" in options:
        options["after"].append(job.id)
    job.submit_on_success(name, options["partition"], options["key"], **options)


@task(name="keyed crawl")
def crawl(page: str, batch: str) -> None:
    job = current_job()
    PARENT_RUNS.append(job.id)
    assert len(PARENT_RUNS) < 20, "the keys did not stop the cycle"
    for link in sorted({"a", "b", "c"} - {page}):
        job.submit_on_success(crawl.options(key=link, unique_for="1h", batch=batch, after=[job.id]), link, batch)


@task(name="keyed failure")
def fail() -> None:
    raise GiveUp("on purpose")


@task(name="declares unique_for", unique_for="1h")
def declares_unique_for(number: int = 0) -> None:
    """Never runs in these tests."""


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def queue(clock: ManualClock) -> Iterator[JobQueue]:
    for record in (RUNS, RESULTS_SEEN, PARENT_RUNS):
        record.clear()
    with isolated_queue(clock) as queue:
        yield queue


class RandomSubmitter:
    """A user who submits keyed jobs in every way, and remembers what was acknowledged."""

    def __init__(self, queue: JobQueue, seed: int) -> None:
        self.queue = queue
        self.random = random.Random(seed)
        self.jobs: list[tuple[str, Work]] = []
        self.indirect_work: list[Work] = []
        """The follow-up and `on_dead` jobs, whose IDs the user does not learn."""
        self.parents: list[tuple[str, Work]] = []
        """The jobs whose follow-up job depends on another job, which the holder of its key may lack."""
        self.dependencies: list[tuple[str, str]] = []
        self.groups: list[tuple[str, list[str]]] = []

    def choose_spec(self, policies: tuple[str, ...] = ("return", "return", "replace", "refuse")) -> dict[str, Any]:
        choice = self.random.choice
        partition, key = choice([None, None, None, "ada"]), choice("abcdefgh")
        options = {"partition": partition, "key": key, "on_conflict": choice(policies)}
        if options["on_conflict"] != "debounce":
            options["unique_for"] = choice([0, "30d"])
        return {"task": choice([ship, ship, ship, invoice]).name, "args": [partition, key], **options}

    def record(self, jobs: Any, specs: list[dict[str, Any]]) -> None:
        self.jobs += [(job, Work(spec["task"], *spec["args"])) for job, spec in zip(jobs, specs, strict=True)]

    def submit_list(self) -> None:
        specs = [
            self.choose_spec(("return", "replace", "refuse", "debounce")) for _ in range(self.random.randint(1, 2))
        ]
        self.record(self.queue.submit_many(specs), specs)

    def submit_chain(self) -> None:
        specs = [self.choose_spec(), self.choose_spec()]
        first, second = chain(*specs)
        self.record([first, second], specs)
        self.dependencies.append((first, second))

    def submit_group(self) -> None:
        specs = [self.choose_spec(), self.choose_spec()]
        submitted = group(*specs, then=ship.spec(None, "then"))
        self.record(submitted.jobs, specs)
        self.groups.append((str(submitted.then), list(submitted.jobs)))

    def submit_batch(self) -> None:
        specs = [self.choose_spec(), self.choose_spec()]
        with self.queue.batch() as batch:
            jobs = batch.submit_many(specs)
        self.record(jobs, specs)
        total = ship.options(after=[batch]).submit(None, "total")
        self.dependencies += [(job, total) for job in jobs]

    def submit_follow_up(self) -> None:
        spec = self.choose_spec(("return", "replace", "debounce"))
        name, args = spec.pop("task"), spec.pop("args")
        parent.submit(name, spec)
        self.indirect_work.append(Work(name, *args))

    def submit_follow_up_with_dependency(self) -> None:
        spec = self.choose_spec(("return", "replace"))
        name, args = spec.pop("task"), spec.pop("args")
        job = parent.submit(name, {**spec, "after": [ship.submit(None, "earlier")]})
        self.parents.append((job, Work(name, *args)))

    def submit_on_dead(self) -> None:
        spec = {**self.choose_spec(), "task": alert.name}
        self.queue.submit(fail.name, on_dead=spec)
        self.indirect_work.append(Work(alert.name, *spec["args"]))

    def submit_at_random(self) -> None:
        direct = [self.submit_list, self.submit_chain, self.submit_group, self.submit_batch]
        indirect = [self.submit_follow_up, self.submit_follow_up_with_dependency, self.submit_on_dead]
        try:
            self.random.choice([*direct, *indirect])()
        except Fault as fault:
            if fault.name not in ("key_held", "not_found"):  # A new job cannot depend on a pruned holder.
                raise


@pytest.mark.parametrize("seed", mostly_lengthy(range(30), 0, 1))
def test_acknowledged_submission_runs_its_own_task_or_raises(queue: JobQueue, clock: ManualClock, seed: int) -> None:
    user = RandomSubmitter(queue, seed)
    for _ in range(10):
        for _ in range(user.random.randint(1, 6)):
            user.submit_at_random()
        drain(queue)
        while user.parents:
            job, work = user.parents.pop()
            if queue.get(job)["state"] == "succeeded":
                user.indirect_work.append(work)
            else:
                assert (queue.get(job)["state"], "lacks a dependency" in queue.get(job)["error"]) == ("dead", True)
        clock.move(user.random.choice(["1m", "8d", "40d"]))  # Jobs are pruned after 7 days, and keys expire after 30.
        drain(queue)

    assert user.jobs
    assert [(job, RUNS.get(job)) for job, _ in user.jobs] == user.jobs
    assert set(user.indirect_work) <= set(RUNS.values())
    assert len(PARENT_RUNS) == len(set(PARENT_RUNS))
    assert [(first, then) for first, then in user.dependencies if first not in RESULTS_SEEN[then]] == []
    assert [(then, RESULTS_SEEN[then]) for then, _ in user.groups] == user.groups


def test_keys_end_a_crawl_and_a_second_batch_dies_at_its_first_attempt(queue: JobQueue) -> None:
    queue.batch("first").submit(crawl, "home", "first")
    drain(queue)
    assert len(PARENT_RUNS) == 4
    second = queue.batch("second").submit(crawl, "home", "second")
    drain(queue)
    assert (second.state, len(PARENT_RUNS)) == ("dead", 5)
    assert "include the batch's name in the key" in queue.get(second)["error"]


def test_map_of_a_task_with_a_key_is_rejected_before_its_batch_is_opened(queue: JobQueue) -> None:
    with pytest.raises(BadArgument, match="map cannot give the key 'k' to every job"):
        glassraft.map(declares_unique_for.options(key="k"), range(3), name="numbers")
    with pytest.raises(Fault, match="numbers"):
        queue.get_batch("numbers")


def test_declared_unique_for_requires_a_key_however_the_task_is_named(queue: JobQueue) -> None:
    name = declares_unique_for.name
    for submit in (
        declares_unique_for.submit,
        lambda: queue.submit(name),
        lambda: queue.submit_many([(name, [])]),
        lambda: queue.submit_many([(declares_unique_for, [])]),
        lambda: queue.schedules.set("s", name, every="1h"),
    ):
        with pytest.raises((Fault, BadArgument), match="require a key"):
            submit()
    assert queue.get(queue.submit(name, key="k"))["unique_for_ms"] == 3_600_000
    assert "unique_for_ms" not in queue.get(queue.submit(name, unique_for=None))
    assert queue.get(queue.submit("other", on_dead=name))["on_dead"] == {"task": name, "complete": True}
