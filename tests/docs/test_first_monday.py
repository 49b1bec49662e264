"""The manual's cron expression for the first Monday of the month fires on exactly those days."""

import re
from datetime import UTC, datetime

from glassraft.jobqueue.commands.cron import parse_cron
from tests.support.scripts import ROOT


def test_expression_fires_once_per_month_on_its_first_monday():
    page = (ROOT / "docs/how-to/periodic-jobs.md").read_text("utf-8")
    cron = parse_cron(re.search(r'"monthly".* cron="(.+)"', page)[1])
    due_ms = round(datetime(2027, 1, 1, tzinfo=UTC).timestamp() * 1000)
    for month in range(1, 13):
        due_ms = cron.next_after(due_ms, UTC)
        due = datetime.fromtimestamp(due_ms / 1000, UTC)
        assert (due.month, due.weekday(), due.day <= 7) == (month, 0, True)
