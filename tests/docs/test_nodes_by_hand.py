"""Tests of the Raft calls in docs/tutorials/nodes-by-hand.md, and of the faults for incomplete ones."""

import re
import xmlrpc.client

import pytest

from tests.conftest import MakeCluster
from tests.support.examples import find_examples
from tests.support.scripts import ROOT

pytestmark = pytest.mark.lengthy

PAGE = ROOT / "docs" / "tutorials" / "nodes-by-hand.md"
HEADER_FIELDS = ["id", "clock", "wallMs", "sender", "cluster"]


def test_example_prints_the_documented_replies(make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str]) -> None:
    cluster = make_cluster(3, election_timeout_ms=(3_000, 6_000))  # The leader must count as alive on a slow host too.
    cluster.leader()
    term = cluster.wait_until_caught_up()[1]["term"]
    [example] = find_examples(PAGE)
    capsys.readouterr()
    exec(example.replace("127.0.0.1:7401", str(cluster.config.node(1))), {})
    documented = re.findall(r"^    (True|False) (\d+)(.*)$", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
    expected = [f"{outcome} {int(shown) - 1 + term}{why}" for outcome, shown, why in documented]
    assert capsys.readouterr().out.splitlines() == expected
    cluster.leader(after_term=term + 10)


def test_one_fault_names_every_field_that_a_call_lacks(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    calls = [
        ("RequestVote", (0, 2, 0, 0), HEADER_FIELDS),
        ("RequestVote", (0, 2, 0, 0, {}), HEADER_FIELDS),
        ("RequestVote", (0, 2, 0, 0, {"id": "x", "clock": 0, "sender": 2}), ["wallMs", "cluster"]),
        ("AppendEntries", (0, 2, 0, 0, "[]", 0), [*HEADER_FIELDS, "round"]),
        ("AppendEntries", (0, 2, 0, 0, [], 0, {}), [*HEADER_FIELDS, "round"]),
        ("AppendEntries", (0, 2, 0, 0, "[]", 0, {}), [*HEADER_FIELDS, "round"]),
        ("TimeoutNow", (0, 2, {}), HEADER_FIELDS),
    ]
    with xmlrpc.client.ServerProxy(f"http://{cluster.config.node(1)}") as node:
        for method, params, missing in calls:
            with pytest.raises(xmlrpc.client.Fault) as caught:
                getattr(node, method)(*params)
            _, _, needed = caught.value.faultString.partition("context needs ")
            assert re.findall(r"(\w+) \(", needed) == missing
        named_cluster = {"id": "x", "clock": 0, "wallMs": 0, "sender": 2, "cluster": cluster.config.cluster}
        with pytest.raises(xmlrpc.client.Fault, match="belong to different clusters"):
            node.RequestVote(0, 2, 0, 0, named_cluster)
