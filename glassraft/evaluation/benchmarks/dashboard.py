"""Compare the dashboard's response times with a thousand and a million jobs, and count elections while it is open.

Two three-node clusters hold the same mix of jobs, each with its own `glassraft web` process. Every page is fetched
over HTTP from the two in turn, so that other load on the host affects both equally. The filters include some that
match nothing and some that match only the oldest jobs. Finally, about half of the jobs are cancelled through the
dashboard, while several browsers reload pages without a pause. The exit status is 1 if a page is more than three
times slower with many jobs, or if a term changed. That includes the cancellation's progress page, although only the
larger cluster is still busy with the operation when the page is timed.

Submissions are also timed before and during searches of all arguments that match nothing. Their median latency may at
most double. Needs the `web` extra.
"""

import argparse
import base64
import http.client
import itertools
import json
import os
import re
import secrets
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Final, NamedTuple
from urllib.parse import urlencode

from glassraft.client.client import JobQueue
from glassraft.client.job_search import iter_pages
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.cli_options import add_int_option
from glassraft.evaluation.harness.client_threads import ClientThreads
from glassraft.evaluation.harness.cluster_control import call_node
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.entry_script_paths import SCRIPTS_DIR
from glassraft.util.progress_bar import Progress

NODE_COUNT: Final = 3
FEW_JOBS: Final = 1_000
MAX_RATIO: Final = 3.0
BATCH_SIZE: Final = 1_000
DEAD_JOBS: Final = 100
RUNNING_JOBS: Final = 8
BROWSERS: Final = 4
SEARCHES: Final = 3
SUBMISSIONS_PER_BASELINE: Final = 200
MAX_SUBMIT_RATIO: Final = 2.0
CONFIRMATION_TIMEOUT_S: Final = 30.0

PAGES: Final[Mapping[str, str]] = {
    "overview": "/",
    "queues": "/queues",
    "one queue": "/queue?name=mail",
    "tasks": "/tasks",
    "one task": "/task?name=send",
    "all jobs": "/jobs",
    "jobs, near the end": "/jobs?after={early}",
    "jobs by state": "/jobs?state=ready",
    "jobs by queue and task": "/jobs?queue=mail&task=send",
    "only the oldest match": "/jobs?state=dead",
    "only the oldest match, common tag": "/jobs?state=dead&tag=eu",
    "no match, unknown task": "/jobs?task=unknown",
    "no match, common queue and task": "/jobs?queue=mail&task=resize",
    "no match, four common filters": "/jobs?state=ready&queue=mail&task=send&tag=us",
    "dead job": "/jobs/{dead}",
    "last ready job, with why": "/jobs/{last}",
    "job with 20 dependencies": "/jobs/{dependent}",
    "confirm a bulk retry": "/matching/retry?state=dead",
    "confirm a bulk cancel": "/matching/cancel?queue=images",
    "schedules": "/schedules",
    "one schedule": "/schedule?name=nightly",
    "workers": "/workers",
    "one worker": "/worker?name=w1",
    "nodes": "/nodes",
}
BULK_PAGE: Final = "progress of the bulk cancel"
LOGIN: Final = f"benchmark:{secrets.token_hex(16)}"


class Browser:
    """A persistent HTTP connection to a dashboard, which keeps its cookie."""

    def __init__(self, port: int) -> None:
        self._connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        self._cookie = ""

    def close(self) -> None:
        self._connection.close()

    def time_ms(self, path: str) -> float:
        started_at = time.perf_counter()
        self._request("GET", path)
        return (time.perf_counter() - started_at) * 1_000

    def confirm(self, path: str) -> str:
        """Submit the form of a confirmation page, and return the path to which that leads."""
        deadline = time.monotonic() + CONFIRMATION_TIMEOUT_S
        while "<form" not in (page := self._request("GET", path)[0]):  # There is no form during an election.
            if time.monotonic() > deadline:
                raise GlassraftError(f"GET {path} returned no form within {CONFIRMATION_TIMEOUT_S:g} s")
            time.sleep(0.1)
        fields = dict(re.findall(r'name="(csrf_token|before_ms)" value="(\w+)"', page))
        return self._request("POST", path, urlencode(fields))[1]

    def _request(self, method: str, path: str, body: str | None = None) -> tuple[str, str]:
        headers = {"Cookie": self._cookie, "Content-Type": "application/x-www-form-urlencoded"}
        headers["Authorization"] = f"Basic {base64.b64encode(LOGIN.encode()).decode()}"
        self._connection.request(method, path, body, headers)
        response = self._connection.getresponse()
        text = response.read().decode()
        if response.status >= 400:
            raise GlassraftError(f"{method} {path} failed with status {response.status}")
        if (cookie := response.getheader("Set-Cookie", "")).startswith("glassraft_csrf="):
            self._cookie = cookie.partition(";")[0]
        return text, response.getheader("Location", "")


@dataclass(frozen=True, slots=True)
class Subject:
    """A filled cluster and its dashboard."""

    cluster: LocalCluster
    port: int
    paths: Mapping[str, str]

    def read_term(self) -> int:
        config = self.cluster.config
        return max(int(call_node(config, node, "Ping")["term"]) for node in config.members())


class SearchResult(NamedTuple):
    """The median duration of a search, and the median latency of a submission without and with one."""

    search_s: float
    alone_ms: float
    concurrent_ms: float


class DashboardResult(NamedTuple):
    times_ms: Mapping[str, tuple[float, float]]
    """Each page's median response time with few jobs and with many."""
    elections: int
    reloads: int
    """Number of pages that the browsers loaded during the bulk operation."""
    search: SearchResult


def fill_queue(queue: JobQueue, jobs: int) -> Mapping[str, str]:
    """Submit jobs of two kinds in turn. The oldest are dead and the next tenth has succeeded. Return some IDs."""
    mail = {"task": "send", "queue": "mail", "tags": ["eu"]}
    images = {"task": "resize", "queue": "images", "tags": ["us"]}
    dead = queue.submit_many({**mail, "args": [n]} for n in range(DEAD_JOBS))
    taken = queue.take("w1", ["mail"], DEAD_JOBS)
    queue.fail_many((job["id"], job["token"], "ValueError: no address", "Traceback\n" * 20, False) for job in taken)
    with Progress("jobs", jobs - DEAD_JOBS) as progress:
        for first in range(DEAD_JOBS, jobs, BATCH_SIZE):
            numbers = range(first, min(first + BATCH_SIZE, jobs))
            newest = queue.submit_many({**(images if n % 2 else mail), "args": [n]} for n in numbers)
            progress.advance(len(numbers))
    remaining = jobs // 10
    while remaining > 0:
        taken = queue.take("w1", ["mail"], min(remaining, BATCH_SIZE), lease=600.0)
        queue.complete_many((job["id"], job["token"], None) for job in taken)
        remaining -= len(taken)
    queue.take("w1", ["mail"], RUNNING_JOBS, lease=3_600.0)
    queue.schedules.set("nightly", "report", every="24h")
    dependent = queue.submit("report", after=newest[-20:])
    return {"dead": dead[0], "early": dead[-1], "last": newest[-1], "dependent": dependent}


@contextmanager
def start_subject(jobs: int) -> Iterator[Subject]:
    with LocalCluster(NODE_COUNT) as cluster:
        command = [sys.executable, str(SCRIPTS_DIR / "jobs.py"), "web", "--port", "0", "--json"]
        command += ["--cluster", str(cluster.config.path)]
        environment = os.environ | {"GLASSRAFT_WEB_LOGIN": LOGIN}
        with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as server:
            try:
                assert server.stdout is not None
                if not (line := server.stdout.readline()):
                    raise GlassraftError("the dashboard did not start")
                with JobQueue(cluster.config.path, timeout_s=60.0) as queue:
                    ids = fill_queue(queue, jobs)
                paths = {name: path.format(**ids) for name, path in PAGES.items()}
                yield Subject(cluster, json.loads(line)["port"], paths)
            finally:
                server.kill()


def measure_dashboard(jobs: int, rounds: int, open_s: float) -> DashboardResult:
    with ExitStack() as stack:
        subjects = [stack.enter_context(start_subject(count)) for count in (FEW_JOBS, jobs)]
        browsers = [stack.enter_context(closing(Browser(subject.port))) for subject in subjects]
        first_terms = [subject.read_term() for subject in subjects]

        def compare(few_path: str, many_path: str) -> tuple[float, float]:
            pairs = [(browsers[0].time_ms(few_path), browsers[1].time_ms(many_path)) for _ in range(rounds)]
            return statistics.median(few for few, _ in pairs), statistics.median(many for _, many in pairs)

        times = {name: compare(subjects[0].paths[name], subjects[1].paths[name]) for name in PAGES}
        search = _measure_search(subjects[1])
        times[BULK_PAGE] = compare(*(browser.confirm(PAGES["confirm a bulk cancel"]) for browser in browsers))
        reloads = _reload_pages(subjects[1], open_s)
        return DashboardResult(
            times, sum(subject.read_term() for subject in subjects) - sum(first_terms), reloads, search
        )


def _measure_search(subject: Subject) -> SearchResult:
    path = subject.cluster.config.path
    with JobQueue(path) as submitter, JobQueue(path) as searcher, ThreadPoolExecutor(1) as pool:

        def time_submission_ms() -> float:
            started_at = time.perf_counter()
            submitter.submit("report")
            return (time.perf_counter() - started_at) * 1_000

        durations_s, alone_ms, concurrent_ms = [], [], []
        for _ in range(SEARCHES):
            alone_ms += [time_submission_ms() for _ in range(SUBMISSIONS_PER_BASELINE)]
            started_at = time.perf_counter()
            search = pool.submit(list, iter_pages(lambda after: searcher.list(arguments="no such text", after=after)))
            concurrent_ms.append(time_submission_ms())
            while not search.done():
                concurrent_ms.append(time_submission_ms())
            search.result()
            durations_s.append(time.perf_counter() - started_at)
    return SearchResult(*(statistics.median(each) for each in (durations_s, alone_ms, concurrent_ms)))


def _reload_pages(subject: Subject, duration_s: float) -> int:
    """Load all pages in turn from several browsers, and return the number of requests."""
    ends_at = time.monotonic() + duration_s
    counts = [0] * BROWSERS

    def browse(number: int) -> None:
        with closing(Browser(subject.port)) as browser:
            for path in itertools.cycle(subject.paths.values()):
                if time.monotonic() >= ends_at:
                    return
                browser.time_ms(path)
                counts[number] += 1

    ClientThreads(BROWSERS, range(BROWSERS), browse).join()
    return sum(counts)


def format_report(jobs: int, result: DashboardResult) -> str:
    lines = [f"{'median response time':<36}{f'{FEW_JOBS:,} jobs':>12}{f'{jobs:,} jobs':>18}"]
    for name, (few, many) in result.times_ms.items():
        lines.append(f"{name:<36}{few:>9.1f} ms{many:>15.1f} ms   {many / few:.2f}x")
    search_s, alone_ms, concurrent_ms = result.search
    lines.append(f"search of all arguments: {search_s:.1f} s")
    lines.append(f"median submission: {alone_ms:.2f} ms without a search, {concurrent_ms:.2f} ms during one")
    lines.append(f"pages loaded by {BROWSERS} browsers afterwards: {result.reloads:,}")
    lines.append(f"elections while the dashboard was in use: {result.elections}")
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--jobs", 1_000_000, "number of jobs in the larger cluster", minimum=FEW_JOBS)
    add_int_option(parser, "--rounds", 30, "number of times that each page is timed")
    add_int_option(parser, "--seconds", 30, "how long the browsers reload pages")


def run_from_cli(options: argparse.Namespace) -> int:
    result = measure_dashboard(options.jobs, options.rounds, options.seconds)
    print(format_report(options.jobs, result))
    is_slow = any(many > MAX_RATIO * few for few, many in result.times_ms.values())
    is_slow |= result.search.concurrent_ms > MAX_SUBMIT_RATIO * result.search.alone_ms
    return int(result.elections > 0 or is_slow)
