"""Tests that merging the event files of several nodes preserves causal order, regardless of their wall clocks."""

import itertools
import pathlib
import random
import tempfile

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from glassraft.events import Event, EventWriter, list_node_ids, merge, merge_by_time, read_all, read_node

ACTIONS = st.lists(
    st.tuples(st.sampled_from(["work", "send", "receive", "restart"]), st.integers(1, 3), st.integers(1, 3)),
    max_size=80,
)


def open_writer(directory: pathlib.Path, node: int) -> EventWriter:
    return EventWriter(
        node, directory / f"node-{node}.jsonl", max_bytes=700, keep=50, ring=10, whole_state=dict,
        now=lambda: 1000.0 * node,  # The clocks are far apart.
    )  # fmt: skip


@pytest.mark.thorough
@pytest.mark.parametrize("merged_by", [merge, merge_by_time])
@settings(deadline=None)
@given(actions=ACTIONS)
def test_merge_orders_send_before_receive_and_keeps_per_node_order(merged_by, actions):
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        writers = {node: open_writer(directory, node) for node in (1, 2, 3)}
        in_flight: list[tuple[str, int, int, int]] = []
        for count, (action, node, other) in enumerate(actions):
            writer = writers[node]
            if action == "work":
                writer.write("leader", 1, leader_id=other)
            elif action == "send":
                writer.write("send", 1, to=other, id=f"m{count}")
                in_flight.append((f"m{count}", node, other, writer.clock))
            elif action == "receive" and in_flight:
                message, sender, receiver, clock = in_flight.pop(count % len(in_flight))
                writers[receiver].heard(clock)
                writers[receiver].write(
                    "receive", 1, id=message, sent=clock, sent_ts=1000.0 * sender, **{"from": sender}
                )
                writers[receiver].flush()
            elif action == "restart":
                writer.close()
                writers[node] = open_writer(directory, node)
            writer.flush()
        for writer in writers.values():
            writer.close()
        merged = list(read_all(directory, merged_by))
        events_by_node = {node: list(read_node(directory, node)) for node in list_node_ids(directory)}

    for node, events in events_by_node.items():
        assert [event for event in merged if event["node"] == node] == events
    sent: set[str] = set()
    for event in merged:
        if event["event"] == "send":
            sent.add(event["id"])
        if event["event"] == "receive":
            assert event["id"] in sent


def random_run(seed: int, *, has_wrong_clocks: bool) -> dict[int, list[Event]]:
    """Return the logs of four nodes. A crash loses the last sends, whose Lamport clocks the next process reuses."""
    rng, nodes = random.Random(seed), (1, 2, 3, 4)
    logs: dict[int, list[Event]] = {node: [] for node in nodes}
    clocks, offsets, down_until = (dict.fromkeys(nodes, 0) for _ in range(3))
    in_flight: list[Event] = []
    for now in range(300):
        node, action = rng.choice(nodes), rng.choice(["timer", "send", "send", "receive", "receive", "receive"])
        if has_wrong_clocks and rng.random() < 0.1:
            offsets[node] = rng.randint(-200, 200)
        if now < down_until[node]:
            continue
        event: Event = {"ts": now + offsets[node], "node": node, "event": action, "id": f"m{now}"}
        if down_until[node]:
            event["event"], down_until[node] = "start", 0
        elif action == "receive":
            if not in_flight:
                continue
            send = in_flight.pop(rng.randrange(len(in_flight)))
            event |= {"id": send["id"], "from": send["node"], "sent": send["clock"], "sent_ts": send["ts"]}
            clocks[node] = max(clocks[node], send["clock"])
        elif action == "send":
            in_flight.append(event)
        clocks[node] += 1
        event |= {"clock": clocks[node], "seq": len(logs[node]) + 1}
        logs[node].append(event)
        if rng.random() < 0.05:
            del logs[node][-rng.randint(1, 3) :]
            clocks[node] = logs[node][-1]["clock"] if logs[node] else 0
            down_until[node] = now + rng.randint(1, 60)
    return logs


@pytest.mark.thorough
def test_events_are_in_time_order_if_clocks_agree_even_if_crashes_lost_sends():
    for seed in range(200):
        logs = random_run(seed, has_wrong_clocks=False)
        expected = sorted(itertools.chain(*logs.values()), key=lambda event: event["ts"])
        assert list(merge_by_time(logs.values())) == expected, f"seed {seed}"


@pytest.mark.thorough
def test_causes_precede_effects_even_if_clocks_are_skewed_and_stepped():
    for seed in range(200):
        logs = random_run(seed, has_wrong_clocks=True)
        merged = list(merge_by_time(logs.values()))
        assert {node: [event for event in merged if event["node"] == node] for node in logs} == logs, f"seed {seed}"
        sends = {event["id"]: position for position, event in enumerate(merged) if event["event"] == "send"}
        for position, event in enumerate(merged):
            assert event["event"] != "receive" or sends.get(event["id"], -1) < position, f"seed {seed}"


def test_search_for_a_lost_send_reads_only_up_to_its_lamport_clock():
    restarted = ({"node": 1, "seq": n, "clock": n, "ts": 40.0 + n, "event": "timer"} for n in itertools.count(1))
    receive = {"node": 2, "seq": 1, "clock": 4, "ts": 1.0, "event": "receive", "from": 1, "sent": 3, "sent_ts": 1.0}
    assert next(merge_by_time([restarted, [receive | {"id": "lost"}]]))["node"] == 2
    assert next(restarted)["clock"] == 5


def test_merge_by_time_interleaves_events_of_isolated_node():
    """Ordered by Lamport clock alone, all events of the isolated node come first."""
    busy = [{"node": 1, "seq": n, "clock": 100 * n, "ts": float(n), "event": "timer"} for n in range(1, 5)]
    isolated = [{"node": 2, "seq": n, "clock": n, "ts": n + 0.5, "event": "timer"} for n in range(1, 5)]
    assert [event["node"] for event in merge([busy, isolated])] == [2, 2, 2, 2, 1, 1, 1, 1]
    assert [event["node"] for event in merge_by_time([busy, isolated])] == [1, 2, 1, 2, 1, 2, 1, 2]


def test_merging_is_lazy():
    def endless(node: int):
        number = 0
        while True:
            number += 1
            yield {"clock": number, "node": node, "seq": number}

    stream = merge([endless(2), endless(1)])
    assert [next(stream)["node"] for _ in range(4)] == [1, 2, 1, 2]


def test_only_event_files_are_read(tmp_path):
    others = ["README.md", "node-x.jsonl", "node-2.jsonl.bak"]
    for name in ["node-10.jsonl", "node-2.jsonl", "node-2.1.jsonl", *others]:
        (tmp_path / name).write_text("")
    assert list_node_ids(tmp_path) == [2, 10]
    assert list(read_node(tmp_path, 7)) == []


def test_malformed_lines_are_skipped(tmp_path):
    path = tmp_path / "node-1.jsonl"
    one, two = (b'{"ts":1.0,"clock":%d,"node":1,"seq":%d,"event":"a"}\n' % (n, n) for n in (1, 2))
    path.write_bytes(one + b"\0\0\0\n[1]\n" + two + b'{"ts":1.0,"clock":3,"node":1,"seq":3,"ev')
    assert [event["seq"] for event in read_node(tmp_path, 1)] == [1, 2]
