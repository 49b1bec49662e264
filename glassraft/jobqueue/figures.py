"""Formatting of durations and rates for errors, the command line and the dashboard, such that no figure misleads."""

from collections.abc import Mapping


def format_duration_ms(ms: int) -> str:
    """Format a duration in one unit and to within 5%, such as "850 ms", "1.9 s" or "14 h"."""
    for unit, size in (("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000)):
        if ms >= size:
            return f"{round(ms / size, 1 if ms < 10 * size else None)} {unit}".replace(".0 ", " ")
    return f"{ms} ms"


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
