"""The progress note in which a sample task reports its ledger of payments. No other note reaches the nodes' logs."""

import re
from typing import Final, NamedTuple

_NOTE_PATTERN: Final = re.compile(r"demo ledger: payments=([0-9]{1,9})( skipped=1)?")


class PaymentNote(NamedTuple):
    payments: int
    """The number of payments that the ledger has for the job."""
    skipped: bool
    """Whether the attempt paid nothing, because the job had already paid."""


def format_payment_note(count: int, *, skipped: bool) -> str:
    return f"demo ledger: payments={count} skipped=1" if skipped else f"demo ledger: payments={count}"


def parse_payment_note(note: str) -> PaymentNote | None:
    """Return what a note reports, or None if it is not exactly a payment note."""
    match = _NOTE_PATTERN.fullmatch(note)
    return None if match is None else PaymentNote(int(match[1]), skipped=match[2] is not None)
