"""Size limits, and validators for the individual fields of a command.

A validator returns the value in the form that the command stores, or raises `BadArgument`.
"""

import os
import re
import unicodedata
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.canonical_json import encode_in_order
from glassraft.jobqueue.figures import format_exact_duration

SECOND_MS: Final = 1_000
HOUR_MS: Final = 3_600 * SECOND_MS
DAY_MS: Final = 24 * HOUR_MS
MAX_DURATION_MS: Final = 3_650 * DAY_MS
"""Longest duration that a command can specify: ten years, in milliseconds."""
MAX_TIMESTAMP_MS: Final = 253_402_300_799_999
MIN_RETENTION_MS: Final = 600 * SECOND_MS
"""Minimum time to keep a finished job, so that a repeated request about the job gets the same response."""
WORKER_UNRESPONSIVE_AFTER_MS: Final = 15 * SECOND_MS
"""Time without contact after which a worker is reported as unresponsive. Job leases are renewed more often."""
MAX_FENCING_TOKEN: Final = 2**53 - 1
MAX_NAME_LENGTH: Final = 200
MAX_PAYLOAD_BYTES: Final = 1024 * 1024
"""Highest size limit that can be set for a job's arguments or result. This fits in a command after escaping."""
MAX_PAYLOAD_NESTING: Final = 64
"""Maximum nesting depth of a job's arguments or result. It is below `MAX_NESTING`, so a response can wrap them."""
MAX_ERROR_BYTES: Final = 2 * 1024
MAX_TRACEBACK_BYTES: Final = 16 * 1024
MAX_PROGRESS_NOTE_LENGTH: Final = 200


class TooLarge(BadArgument):
    """A job's arguments, a job's result or a whole command exceeds a size limit."""

    fault = "too_large"


@dataclass(frozen=True, slots=True)
class SizeLimits:
    """Size limits that are checked before a command is proposed."""

    max_items: int = 1_000
    max_command_bytes: int = 4 * 1024 * 1024
    max_payload_bytes: int = 256 * 1024


DEFAULT_COMMAND_SIZE_LIMITS: Final = SizeLimits()
LOOSEST_COMMAND_SIZE_LIMITS: Final = SizeLimits(max_payload_bytes=MAX_PAYLOAD_BYTES)
"""The highest possible size limits, used by clients that do not know the limits configured in the cluster."""


def check_request_size(text: str, name: str) -> None:
    """Reject JSON that cannot fit into a command. While a node parsed it, that node could send no heartbeats."""
    if len(text) > (limit := DEFAULT_COMMAND_SIZE_LIMITS.max_command_bytes):
        raise TooLarge(
            f"{name} has {len(text):,} bytes of JSON; the limit is {limit:,}: store large values in a file or "
            "database, and pass a reference to them"
        )


type Validator = Callable[[Any], Any]
"""A function that validates one field of a command and returns its normalised value, or raises `BadArgument`."""

_match_valid_name = re.compile(r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]{1,200}").fullmatch
_NON_ASCII_ESCAPE: Final = re.compile(r"\\u(?!00[0-7])")
_TWO_BYTE_ESCAPE: Final = re.compile(r"\\u(?:00[89a-f]|0[1-7]|d[89a-f])")
"""The escape of a character that has two bytes in UTF-8, or of one half of a character that has four."""


def decode_cli_argument(text: str) -> str:
    """Return a command-line argument decoded as UTF-8, whatever the locale, or raise `BadArgument`."""
    if replace_surrogates(text) == text:
        return text
    try:  # Python represents the bytes that it could not decode as lone surrogates
        return os.fsencode(text).decode("utf-8")
    except UnicodeError:
        raise BadArgument(f"{short_repr(text)} is not valid UTF-8") from None


def normalise_name(text: str) -> str:
    """Strip surrounding whitespace from a user-supplied name and normalise it to NFC.

    File names on macOS have decomposed accents, whereas Python function names never do.
    """
    name = text.strip()
    if len(name) > 10 * MAX_NAME_LENGTH:  # It is too long in any form, and a run of accents takes quadratic time.
        return name
    return unicodedata.normalize("NFC", name)


def check_name(value: Any, label: str = "name") -> str:
    """Return `value` if it is a string of 1 to 200 characters with no control characters, or raise `BadArgument`."""
    if not isinstance(value, str):
        raise BadArgument(f"{label} must be a string, not {short_repr(value)}")
    if not _match_valid_name(value):
        rule = f"1 to {MAX_NAME_LENGTH} characters without control characters"
        raise BadArgument(f"{label} must be {rule}, not {short_repr(value)}")
    return value


def short_repr(value: object) -> str:
    text = repr(value[:60] if isinstance(value, str) else value)
    return text if len(text) <= 60 else text[:57] + "..."


def int_validator(label: str, minimum: int, maximum: int) -> Callable[[Any], int]:
    def check(value: Any) -> int:
        if type(value) is not int or not minimum <= value <= maximum:
            message = f"{label} must be an integer from {minimum} to {maximum}, not {short_repr(value)}"
            if label.endswith("_ms") and maximum <= MAX_DURATION_MS:  # A timestamp has a higher maximum.
                message += f" (the range is {_format_duration(minimum)} to {_format_duration(maximum)})"
            raise BadArgument(message)
        return value

    return check


def _format_duration(duration_ms: int) -> str:
    """Format a duration as one word that the command line accepts, such as "10min"."""
    return format_exact_duration(duration_ms / SECOND_MS).replace(" ", "")


def bool_validator(label: str) -> Callable[[Any], bool]:
    def check(value: Any) -> bool:
        if not isinstance(value, bool):
            raise BadArgument(f"{label} must be true or false, not {short_repr(value)}")
        return value

    return check


def choice_validator(label: str, choices: Collection[str]) -> Callable[[Any], str]:
    def check(value: Any) -> str:
        if value not in choices:
            raise BadArgument(f"{label} must be one of {', '.join(choices)}, not {short_repr(value)}")
        return str(value)

    return check


def name_validator(label: str) -> Callable[[Any], str]:
    return lambda value: check_name(value, label)


def encode_payload(value: Any, label: str, limits: SizeLimits = LOOSEST_COMMAND_SIZE_LIMITS) -> str:
    """Encode a job's arguments or result as JSON. Raise `TooLarge` if too long, or `BadArgument` if not JSON."""
    text = encode_payload_any_size(value, label)
    check_payload_size(text, label, limits)
    return text


def encode_payload_any_size(value: Any, label: str) -> str:
    """Encode a job's arguments or result as JSON, leaving the size check (`check_payload_size`) to the caller."""
    try:
        return encode_in_order(value, MAX_PAYLOAD_NESTING)
    except BadArgument as error:
        raise type(error)(f"{label}: {error}") from None


def check_payload_size(text: str, label: str, limits: SizeLimits) -> None:
    """Raise `TooLarge` if the ASCII JSON of a job's arguments or result would exceed the limit if it were UTF-8."""
    if len(text) <= limits.max_payload_bytes:
        return
    size = len(text) // 3  # An escape at most triples a character's size, so huge input needs no counting.
    is_estimate = size > limits.max_payload_bytes and "\\u" in text
    if not is_estimate:
        size = _count_utf8_bytes(text)
    if size > limits.max_payload_bytes:
        limit = f"{limits.max_payload_bytes:,}"
        if limits is LOOSEST_COMMAND_SIZE_LIMITS:
            limit = (
                f"{DEFAULT_COMMAND_SIZE_LIMITS.max_payload_bytes:,} by default, and a cluster may allow up to {limit}"
            )
        raise TooLarge(
            f"{label} is {'at least ' if is_estimate else ''}{size:,} bytes of JSON; the limit is {limit}: "
            "store large data in a file or database, and pass a reference to it"
        )


def _count_utf8_bytes(ascii_json: str) -> int:
    """Return the size of JSON text with its non-ASCII characters in UTF-8 instead of six-byte escapes."""
    if "\\u" not in ascii_json:
        return len(ascii_json)
    text = ascii_json.replace("\\\\", "")  # An escaped backslash does not start an escape.
    return len(ascii_json) - 3 * len(_NON_ASCII_ESCAPE.findall(text)) - len(_TWO_BYTE_ESCAPE.findall(text))


def reject_unknown_options(given: Mapping[str, Any], known: Collection[str], message: str) -> None:
    unknown = [key for key in given if key not in known]
    if unknown:
        raise BadArgument(f"{message} {short_repr(unknown[0])}; expected one of {', '.join(known)}")


# Strings that are truncated instead of rejected


def replace_surrogates(text: str) -> str:
    """Replace lone surrogates, which UTF-8 cannot encode, with question marks."""
    return text.encode("utf-8", "replace").decode("utf-8")


def keep_first_utf8_bytes(text: str, limit_bytes: int) -> str:
    """Return the longest prefix of `text` that fits in `limit_bytes` of UTF-8."""
    data = text.encode("utf-8", "replace")
    return data[:limit_bytes].decode("utf-8", "ignore")


def keep_last_utf8_bytes(text: str, limit_bytes: int) -> str:
    """Return the longest suffix of `text` that fits in `limit_bytes` of UTF-8, such as the end of a traceback."""
    data = text.encode("utf-8", "replace")
    return data[-limit_bytes:].decode("utf-8", "ignore")
