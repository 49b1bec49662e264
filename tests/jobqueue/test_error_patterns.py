"""The patterns of error messages. They select jobs in the state machine, so a released pattern must never change."""

import pytest

from glassraft.jobqueue.commands.job_filters import check_fields
from glassraft.jobqueue.error_patterns import to_pattern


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
    assert to_pattern(error) == pattern


def test_long_errors_that_differ_in_the_middle_have_different_valid_patterns() -> None:
    first, same, other = (to_pattern(f"{'a ' * 400}{text}{' z' * 400}") for text in ("late 1", "late 22", "paid 1"))
    assert first == same != other
    assert check_fields({"error_pattern": first})
