"""Tests that a search for a standard term of the field finds the right page."""

import pytest

from tests.support.scripts import ROOT

TERMS_BY_PAGE = {
    "architecture.md": ["group commit", "log compaction"],
    "config.md": ["clock drift"],
    "correctness.md": ["deterministic simulation", "fault injection", "model checking", "mutation testing"],
    "guarantees.md": ["at-least-once", "backpressure", "clock skew", "network partition", "split brain"],
    "how-to/authentication.md": ["authentication", "permissions"],
    "how-to/backup.md": ["disaster recovery"],
    "how-to/deduplication.md": ["deduplication"],
    "how-to/deployment.md": ["bootstrap", "Docker"],
    "how-to/high-availability.md": ["failover", "high availability"],
    "how-to/hooks-and-tracing.md": ["middleware"],
    "how-to/idempotency.md": ["fencing token", "idempotent"],
    "how-to/membership.md": ["leadership transfer"],
    "how-to/monitoring.md": ["health check", "readiness"],
    "how-to/periodic-jobs.md": ["periodic", "recurring"],
    "how-to/rate-limits.md": ["rate limit", "tenant", "token bucket"],
    "how-to/retries.md": ["dead-letter", "exponential backoff"],
    "how-to/rolling-upgrade.md": ["rolling upgrade"],
    "how-to/submit-jobs.md": ["enqueue", "serialization"],
    "how-to/workers.md": ["concurrency", "graceful shutdown", "visibility timeout"],
    "performance.md": ["benchmark", "scaling"],
    "reference/options.md": ["timestamp"],
    "reference/cli.md": ["environment variable"],
}


@pytest.mark.parametrize(("term", "page"), [(term, page) for page, terms in TERMS_BY_PAGE.items() for term in terms])
def test_term_is_on_its_page(term: str, page: str) -> None:
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    assert term.lower() in " ".join(text.lower().split())
