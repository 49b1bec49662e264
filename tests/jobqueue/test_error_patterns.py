"""The patterns of error messages. They select jobs in the state machine, so a released pattern must never change."""

import json
import zlib
from pathlib import Path

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_filters import check_fields
from glassraft.jobqueue.error_patterns import rule_sets
from glassraft.jobqueue.error_patterns.matching import RuleSet, Substitution, to_pattern
from glassraft.jobqueue.error_patterns.rule_sets import RULE_SETS, find_rules, remove_label
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V6, STATE_MACHINE_V7
from tests.jobqueue.machine.test_bulk_operations import finish_bulk, start_bulk
from tests.jobqueue.queries.test_job_search import list_all
from tests.support.queue_driver import START_MS, QueueDriver

NEWEST = RULE_SETS[-1]
COLLECTED = Path(__file__).with_name("library_errors") / "messages.json"
MESSAGES_BY_CAUSE: dict[str, list[str]] = json.loads(COLLECTED.read_bytes())["messages"]


@pytest.mark.parametrize(
    ("error", "pattern"),
    [
        ("RuntimeError: order 4711 timed out after 1.5s.", "RuntimeError: order * timed out after *."),
        ("psycopg2.Error: no row 3f2a9c1e-abcd-4def at 2026-01-02 03:04:05", "psycopg2.Error: no row * at *"),
        ("Http404", "Http404"),
        ("I/O error in /srv/a.txt for ada.l@example.org", "I/O error in * for *"),
        ("unknown IDs [1, -2, 3] and ['a1', 'b2']", "unknown IDs [*] and ['*']"),
        ("No module named 'stripe'", "No module named 'stripe'"),
        ('row 7 violates check constraint "qty_check"', 'row * violates check constraint "qty_check"'),
        ("HTTPError: 429 Client Error: for url: http://a.org/u?q=ada", "HTTPError: 429 Client Error: for url: http:*"),
        ("{'ada@example.org': (550, b'User unknown')}", "{'*': (550, b'User unknown')}"),
        ("KeyError: 'email'", "KeyError: 'email'"),
        ("order 1 is 'already charged'", "order * is 'already charged'"),
        ('{"id": 7, "error": "declined"}', '{"id": *, "error": "declined"}'),
        ("HTTP 503 for order 503, status='lost', exit code -9", "HTTP 503 for order *, status='lost', exit code -9"),
        ("no zip code 89073", "no zip code *"),
        ("订单4711超时", "订单*超时"),
        (" 1 error:\r\n  name\0is missing\n", "* error: name is missing"),
    ],
)
def test_pattern_replaces_only_values(error: str, pattern: str) -> None:
    assert to_pattern(error, None) == pattern
    assert remove_label(to_pattern(error, NEWEST)) == pattern.replace("http:*", "http://a.org/*")


@pytest.mark.parametrize("rules", [None, *RULE_SETS])
def test_long_errors_that_differ_in_the_middle_have_different_valid_patterns(rules: RuleSet | None) -> None:
    errors = (f"{'a ' * 400}{text}{' z' * 400}" for text in ("late 1", "late 22", "paid 1"))
    first, same, other = (to_pattern(error, rules) for error in errors)
    assert first == same != other
    assert check_fields({"error_pattern": first})


def test_each_cause_in_libraries_has_one_pattern_of_its_own() -> None:
    causes_by_pattern: dict[str, str] = {}
    for cause, messages in MESSAGES_BY_CAUSE.items():
        patterns = {to_pattern(message, NEWEST) for message in messages}
        assert len(patterns) == 1, cause
        assert causes_by_pattern.setdefault(patterns.pop(), cause) == cause


@pytest.mark.parametrize(
    "template",
    [
        "login from 10.0.0.{} failed",
        "Expecting value: line 1 column {}",
        "no user user{}",
        "error: 0.{} is too low",
        "cannot read table export{}-a.csv",
        "cannot open postgresql://ada:secret{}@db/shop",
        "users.5f3a{}.age\n  Field required [type=missing]",
    ],
)
def test_value_that_resembles_a_name_is_replaced(template: str) -> None:
    assert to_pattern(template.format(1), NEWEST) == to_pattern(template.format(2), NEWEST)


@pytest.mark.parametrize(
    ("template", "one", "other"),
    [
        ("down: https://{}/a", "[::1]", "[::2]"),
        ("down: https://localhost:{}/a", "8000", "8001"),
        ("Error 111 connecting to {}:6379.", "cache1", "cache2"),
        ('{{"url":"https://a.org/1","reason":"{}"}}', "late", "paid"),
        ("RaiseException: rejected\nDETAIL:  order is {}", "late", "paid"),
        ("UNIQUE constraint failed: users.name, users.{}", "line1", "line2"),
        ("Value error, order is {} [type=value_error, input_value=1, input_type=int]", "late", "paid"),
    ],
)
def test_cause_next_to_a_value_is_kept(template: str, one: str, other: str) -> None:
    assert to_pattern(template.format(one), NEWEST) != to_pattern(template.format(other), NEWEST)


def test_released_rules_are_unchanged() -> None:
    checksums = [(rules.label, zlib.crc32(json.dumps(rules.to_json()).encode())) for rules in RULE_SETS]
    assert checksums == [(" [v2]", 0x7439F562)]


@pytest.mark.parametrize("rules", [None, *RULE_SETS])
def test_error_cannot_imitate_a_label(rules: RuleSet | None) -> None:
    for error in ("failed [v2]", "error [v3]"):
        assert find_rules(to_pattern(error, rules)) == rules


def add_dead_jobs(queue: QueueDriver, errors: list[str]) -> None:
    for error in errors:
        queue.submit(task="a", max_attempts=1)
        queue.fail(*queue.take_one(), error)


def set_version(queue: QueueDriver, version: int) -> None:
    queue.connection.execute("UPDATE applied SET machine_version = ?", (version,))
    queue.restart()


@pytest.mark.parametrize(("version", "sizes"), [(STATE_MACHINE_V6, [2, 1, 1, 1]), (STATE_MACHINE_V7, [3, 1, 1])])
def test_pattern_selects_its_row_even_after_upgrade(queue: QueueDriver, version: int, sizes: list[int]) -> None:
    set_version(queue, version)
    add_dead_jobs(queue, ["https://a.org", "https://b.org", "locked", "locked\n[SQL: a]", "locked\n[SQL: b]"])
    rows = queue.reader.task_stats("a", START_MS)["tasks"][0]["errors"]
    assert [row["jobs"] for row in rows] == sizes
    set_version(queue, STATE_MACHINE_V7)
    assert [len(list_all(queue, error_pattern=row["pattern"])) for row in rows] == sizes
    for row in reversed(rows):
        assert finish_bulk(queue, start_bulk(queue, "Purge", error_pattern=row["pattern"]))["changed"] == row["jobs"]


def test_command_with_pattern_of_version_6_is_encoded_as_released() -> None:
    """A client may send the same command to an old leader and then to a new one."""
    assert commands.check_purge_jobs_command({"error_pattern": "a *"}) == '{"filter":{"error_pattern":"a *"}}'


def test_node_applies_rules_of_later_release_but_does_not_guess_them(queue: QueueDriver) -> None:
    add_dead_jobs(queue, ["no ada", "no bob", "down"])
    wanted = {"error_pattern": "no * [v99]"}
    with pytest.MonkeyPatch.context() as later_release:
        later_release.setattr(rule_sets, "RULE_SETS", [RuleSet(" [v99]", (Substitution("ada|bob", "*"),))])
        command = commands.check_purge_jobs_command(wanted)
    assert finish_bulk(queue, queue.execute("Purge", command)["bulk"])["changed"] == 2
    with pytest.raises(BadArgument, match="does not know the rules"):
        list_all(queue, **wanted)
    with pytest.raises(BadArgument, match="does not know the rules"):
        start_bulk(queue, "Purge", **wanted)


def test_client_cannot_supply_rules(queue: QueueDriver) -> None:
    with pytest.raises(BadArgument, match="unknown filter field"):
        start_bulk(queue, "Purge", error_pattern="a", pattern_rules=NEWEST.to_json())
