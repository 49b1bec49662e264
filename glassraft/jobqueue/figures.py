"""Formatting of exact durations and of rates for errors, the commands and the dashboard, so that no figure misleads."""

from collections.abc import Mapping


def format_exact_duration(seconds: float) -> str:
    """Format a duration in the largest unit that divides it exactly, such as "90 min", "12 h" or "2.5 s"."""
    for unit, unit_s in (("d", 86_400), ("h", 3_600), ("min", 60)):
        if seconds >= unit_s and seconds % unit_s == 0:
            return f"{seconds / unit_s:.0f} {unit}"
    return f"{seconds:.15g} s"


def format_percentage(fraction: float) -> str:
    """Format a fraction, without rounding it to 0% or 100%."""
    if 0 < fraction < 0.01:
        return "<1%"
    return ">99%" if 0.99 < fraction < 1 else f"{fraction:.0%}"


def format_failure_rate(attempts: Mapping[str, int]) -> str:
    """Format the share of attempts that failed, such as "3 of 60 (5%)"."""
    failed, total = attempts["failed"], attempts["failed"] + attempts["completed"]
    return f"{failed:,} of {total:,} ({format_percentage(failed / total)})" if total else "none counted"
