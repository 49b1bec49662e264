"""Tests of a node's metrics and health pages. Metrics are validated with the rules of `promtool check metrics`."""

import math
import re
import urllib.error
import urllib.request
from collections.abc import Iterable
from types import SimpleNamespace

import pytest

from glassraft.client.client import JobQueue
from glassraft.replica.event_recorder import Histogram
from glassraft.rpc.http_get_response_types import Page
from glassraft.service.health_and_metrics_endpoints import MetricsPageCache, MonitoringPages, not_ready_reason
from glassraft.service.prometheus import (
    Metric,
    format_metrics,
    make_histogram_metric,
    make_labelled_metric,
    make_single_sample_metric,
)
from tests.conftest import MakeCluster
from tests.support.live_cluster import eventually

NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")
SAMPLE = re.compile(r"([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)")
LABEL_PAIR = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\["\\n])*)"(?:,|$)')
SUFFIXES = {"gauge": ("",), "counter": ("",), "histogram": ("_bucket", "_sum", "_count")}

Samples = dict[tuple[str, tuple[tuple[str, str], ...]], float]


def parse_metrics(page: str) -> Samples:
    """Parse a metrics page and return its samples, asserting promtool's rules for the format and for counter names."""
    assert page.endswith("\n")
    samples: Samples = {}
    kinds: dict[str, str] = {}
    families: list[str] = []
    for line in page.splitlines():
        if line.startswith("# HELP "):
            name, _, text = line.removeprefix("# HELP ").partition(" ")
            assert NAME.fullmatch(name)
            assert text
            assert name not in families
            families.append(name)
        elif line.startswith("# TYPE "):
            name, kind = line.removeprefix("# TYPE ").split(" ")
            assert name == families[-1]
            assert name not in kinds
            assert (kind == "counter") == name.endswith("_total")
            kinds[name] = kind
        else:
            name, labels, value = parse_sample(line)
            family = families[-1]
            assert name in {family + suffix for suffix in SUFFIXES[kinds[family]]}
            assert (name, labels) not in samples
            samples[name, labels] = value
    for family in (name for name, kind in kinds.items() if kind == "histogram"):
        check_histogram(family, samples)
    return samples


def parse_sample(line: str) -> tuple[str, tuple[tuple[str, str], ...], float]:
    match = SAMPLE.fullmatch(line)
    assert match, line
    labels = match[2] or ""
    pairs = LABEL_PAIR.findall(labels)
    assert LABEL_PAIR.sub("", labels) == ""
    assert len({name for name, _ in pairs}) == len(pairs)
    return match[1], tuple(sorted(pairs)), float(match[3])


def check_histogram(family: str, samples: Samples) -> None:
    all_series = [labels for name, labels in samples if name == f"{family}_count"]
    assert all_series
    for series in all_series:
        buckets = [
            (float(dict(labels)["le"]), value)
            for (name, labels), value in samples.items()
            if name == f"{family}_bucket" and set(series) <= set(labels)
        ]
        assert buckets == sorted(buckets)
        assert [value for _, value in buckets] == sorted(value for _, value in buckets)
        assert buckets[-1] == (math.inf, samples[f"{family}_count", series])
        assert samples[f"{family}_sum", series] >= 0


def test_help_text_and_label_values_are_escaped() -> None:
    name = 'a"b\\c\nd é'
    page = format_metrics([make_labelled_metric("m", "Help with \\ and\nlines.", "queue", {name: 0.25})])
    assert page == ("# HELP m Help with \\\\ and\\nlines.\n# TYPE m gauge\n" + 'm{queue="a\\"b\\\\c\\nd é"} 0.25\n')
    assert list(parse_metrics(page).values()) == [0.25]


def test_histogram_buckets_are_cumulative_and_include_upper_bound() -> None:
    values = Histogram((0.5, 1.0))
    for value in (0.1, 0.5, 0.75, 9.0):
        values.add(value)
    found = parse_metrics(format_metrics([make_histogram_metric("took_seconds", "Time.", values)]))
    assert [value for (name, _), value in found.items() if name.endswith("_bucket")] == [2, 3, 4]
    assert found["took_seconds_sum", ()] == 10.35


def test_large_integers_are_exact_and_empty_metrics_are_omitted() -> None:
    page = format_metrics([make_single_sample_metric("i", "Index.", 2**53), Metric("none", "gauge", "Nothing.", [])])
    assert page == f"# HELP i Index.\n# TYPE i gauge\ni {2**53}\n"


@pytest.mark.parametrize(
    "page",
    [
        "m 1\n# TYPE m gauge\n",
        "# HELP m M.\n# TYPE m gauge\nm 1\nm 1\n",
        '# HELP m M.\n# TYPE m gauge\nm{a="x"y"} 1\n',
        "# HELP m M.\n# TYPE m counter\nm 1\n",
        '# HELP m M.\n# TYPE m histogram\nm_bucket{le="1"} 2\nm_bucket{le="+Inf"} 1\nm_sum 0\nm_count 1\n',
    ],
)
def test_parse_metrics_rejects_invalid_pages(page: str) -> None:
    with pytest.raises((AssertionError, IndexError)):
        parse_metrics(page)


def http_get(port: int, path: str) -> tuple[int, str, str]:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=20) as response:
            return response.status, response.headers["Content-Type"], response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.headers["Content-Type"], error.read().decode()


def sample_values(samples: Samples, name: str) -> Iterable[float]:
    return [value for (each, _), value in samples.items() if each == name]


@pytest.mark.lengthy
def test_live_cluster_serves_valid_metrics_and_health_pages(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    ports = [node.port for node in cluster.config.nodes]
    with JobQueue(cluster.config.path) as queue:
        queue.submit("t", queue='odd "name"')
        queue.set_queue("q", paused=True)
    # wait until each node has read its queue file
    eventually(lambda: all('"ready"' in http_get(port, "/metrics")[2] for port in ports))
    pages = [http_get(port, "/metrics") for port in ports]
    assert {(status, kind) for status, kind, _ in pages} == {(200, "text/plain; version=0.0.4; charset=utf-8")}
    nodes = [parse_metrics(page) for _, _, page in pages]
    leaders = [node for node in nodes if node["glassraft_role", (("role", "leader"),)]]
    assert len(leaders) == 1
    [leader] = leaders
    labels = (("queue", 'odd \\"name\\"'), ("state", "ready"))
    assert leader["glassraft_jobs", labels] == 1
    assert leader["glassraft_queue_paused", (("queue", "q"),)] == 1
    assert leader["glassraft_jobs_submitted_total", labels[:1]] == 1
    assert leader["glassraft_commit_index", ()] == leader["glassraft_applied_index", ()] > 2
    assert len(list(sample_values(leader, "glassraft_peer_match_index"))) == 2
    assert leader["glassraft_save_duration_seconds_count", ()] > 0
    for node in nodes:
        assert node["glassraft_turns_total", ()] > 0
        assert sum(sample_values(node, "glassraft_messages_sent_total")) > 0
        assert abs(node["glassraft_clock_ahead_seconds", ()]) < 5
    for port in ports:
        assert http_get(port, "/healthz")[::2] == (200, "ok\n")
        assert http_get(port, "/readyz?verbose")[::2] == (200, "ready\n")
        assert http_get(port, "/nothing")[0] == 404
        assert http_get(port, "/RPC2")[0] == 405


@pytest.mark.lengthy
def test_node_without_leader_is_healthy_but_not_ready(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2)
    leader = cluster.leader().id
    [port] = [node.port for node in cluster.config.nodes if node.id != leader]
    cluster.kill(leader)
    eventually(lambda: http_get(port, "/readyz")[::2] == (503, "no leader is known\n"))
    assert http_get(port, "/healthz")[::2] == (200, "ok\n")
    cluster.restart(leader)
    eventually(lambda: http_get(port, "/readyz")[0] == 200)


@pytest.mark.parametrize(
    ("caught_up_at", "said"),
    [(-math.inf, "the node has not caught up with the commit index of the leader, n2"), (99.0, "")],
)
def test_node_is_ready_only_after_catching_up(caught_up_at: float, said: str) -> None:
    """A node that has applied its own commit index may still be far behind the leader."""
    server = SimpleNamespace(role="follower", leader_id=2, commit_index=7)
    replica = SimpleNamespace(
        stopping=False,
        server=server,
        clock=SimpleNamespace(monotonic=lambda: 100.0),
        leader_contact_at=99.9,
        caught_up_at=caught_up_at,
        queue=SimpleNamespace(machine=SimpleNamespace(applied_index=7)),
    )
    assert not_ready_reason(replica) == said  # type: ignore[arg-type]


def test_node_with_stalled_loop_is_neither_healthy_nor_ready() -> None:
    """The pages must not wait for the Raft loop, or they would hang whenever the disk does."""
    driver = SimpleNamespace(stalled_for_s=lambda: 12.34)
    pages = MonitoringPages(SimpleNamespace(driver=driver)).routes()  # type: ignore[arg-type]
    message = "the Raft loop has been stalled for 12.3 s: check whether the disk is responding\n"
    assert pages["/healthz"]() == Page(503, message)
    assert pages["/readyz"]() == Page(503, message)


def test_page_is_cached_for_nine_times_its_render_time() -> None:
    """This limits rendering to a tenth of one thread's time, even with thousands of queues."""
    now = [100.0]
    rendered = []

    def render() -> str:
        now[0] += 0.5
        rendered.append(now[0])
        return f"page {len(rendered)}"

    cache = MetricsPageCache(render, lambda: now[0])
    assert [cache.get_or_render(), cache.get_or_render()] == ["page 1", "page 1"]
    now[0] += 4.4
    assert cache.get_or_render() == "page 1"
    now[0] += 0.1
    assert cache.get_or_render() == "page 2"
