"""Tests of incremental reading: rotation, torn lines, skipped segments and the order of polled events."""

import gzip

import pytest

from glassraft.events import read_node, tail
from glassraft.events.tail import NodeLogTail, PollMerger


def write_entries(node, count):
    for _ in range(count):
        node.append(1)
        node.writer.flush()


def seqs(events):
    return [event["seq"] for event in events]


@pytest.mark.parametrize("block_bytes", [7, 1000, 1 << 18])
def test_every_event_is_read_once_across_rotations(make_node, tmp_path, monkeypatch, block_bytes):
    monkeypatch.setattr(tail, "READ_BLOCK_BYTES", block_bytes)
    node, found = make_node(max_bytes=2000, keep=50, ring=10), []
    log = NodeLogTail(tmp_path, 1, pytest.fail)
    for count in (3, 0, 10, 60, 1):
        write_entries(node, count)
        found += log.read_new_events()
    node.writer.close()
    assert (tmp_path / "node-1.5.jsonl").exists()
    assert found == list(read_node(tmp_path, 1))


def test_reading_continues_in_a_file_that_was_compressed(make_node, tmp_path):
    node, log = make_node(), NodeLogTail(tmp_path, 1, pytest.fail)
    write_entries(node, 2)
    assert seqs(log.read_new_events()) == [1, 2, 3]
    write_entries(node, 1)
    node.writer.close()
    (tmp_path / "node-1.1.jsonl.gz").write_bytes(gzip.compress(node.path.read_bytes()))
    node.path.unlink()
    assert seqs(log.read_new_events()) == [4]


def test_torn_last_line_is_read_once_it_is_complete(make_node, tmp_path):
    node, log = make_node(), NodeLogTail(tmp_path, 1, pytest.fail)
    write_entries(node, 2)
    node.writer.close()
    data = node.path.read_bytes()
    node.path.write_bytes(data[:-20])
    assert seqs(log.read_new_events()) == [1, 2]
    node.path.write_bytes(data)
    assert seqs(log.read_new_events()) == [3]


def test_log_of_a_fresh_cluster_is_read_from_its_start(make_node, tmp_path):
    node, log = make_node(), NodeLogTail(tmp_path, 1, pytest.fail)
    write_entries(node, 5)
    node.writer.close()
    assert len(list(log.read_new_events())) == 6
    node.path.unlink()
    node = make_node(now=2000.0)
    write_entries(node, 1)
    node.writer.close()
    assert seqs(log.read_new_events()) == [1, 2]


def test_unwanted_segment_is_read_only_if_it_precedes_a_wanted_one(make_node, tmp_path):
    node = make_node(ring=10)
    write_entries(node, 30)
    node.writer.close()
    events = list(NodeLogTail(tmp_path, 1, pytest.fail, lambda lines: b"[[11," in lines).read_new_events())
    indexes = [event["entries"][0][0] for event in events if event["event"] == "append"]
    assert indexes == [*range(6, 16), *range(26, 31)]
    assert [event["event"] for event in events].count("state") == 7


def test_recent_only_starts_at_the_last_state_event(make_node, tmp_path):
    node = make_node(ring=10, max_bytes=2000)
    write_entries(node, 32)
    node.writer.close()
    events = list(read_node(tmp_path, 1))
    start = max(position for position, event in enumerate(events) if event["event"] == "state")
    assert list(NodeLogTail(tmp_path, 1, pytest.fail, recent_only=True).read_new_events()) == events[start:]


def test_damage_is_reported_and_skipped(make_node, tmp_path):
    node, warnings = make_node(), []
    write_entries(node, 4)
    node.writer.close()
    lines = node.path.read_bytes().splitlines(keepends=True)
    node.path.write_bytes(b"".join([*lines[:2], b"\0\xff\n", b"[]\n", *lines[3:]]))
    (tmp_path / "node-1.1.jsonl.gz").write_bytes(gzip.compress(lines[0])[:30])
    assert seqs(NodeLogTail(tmp_path, 1, warnings.append).read_new_events()) == [1, 2, 4, 5]
    assert warnings[0].startswith("node-1.1.jsonl.gz: the gzip data is corrupt")
    assert warnings[1:] == [
        "node-1.jsonl: skipping lines that are not events of n1",
        "node-1.jsonl: events are missing between seq 2 and 4",
    ]


def test_receive_is_held_back_until_its_send_has_been_polled():
    send = {"event": "send", "node": 1, "clock": 5, "ts": 100.0}
    receive = {"event": "receive", "node": 2, "clock": 6, "ts": 90.0, "from": 1, "sent": 5}
    merger = PollMerger()
    assert [merger.add_poll(events) for events in ([receive], [send], [])] == [[], [send, receive], []]
