"""Keeping the secret of an address such as `https://NAME:SECRET@HOST:PORT` out of error messages.

A mistyped address cannot be parsed, so any part of it may be the secret. Messages therefore omit all of it.
"""

import argparse
import re
import sys
from typing import Final, NoReturn

HIDDEN: Final = "<hidden>"

_WINDOWS_DRIVE_PATTERN: Final = re.compile(r"(?<!\w)[A-Za-z]:(?=[\\/])")
_SECRET_PATTERN: Final = re.compile(
    r"""
      \w:.{0,300}@                               # NAME:SECRET@
    | @[\w.:\[\]-]+:\d                           # @HOST:PORT
    | :/+[^/:]*:(?!\d{1,5}\b|[\da-fA-F]{0,4}:)   # https://NAME:SECRET, cut off; not a port or an IPv6 address
    | :[\w-]{16} | [\w-]{16}@                    # a word as long as a secret, next to one of its separators
    """,
    re.VERBOSE | re.DOTALL,
)


def may_contain_secret(text: str) -> bool:
    """Return True if a text resembles an address with a secret, or a piece of one."""
    return _SECRET_PATTERN.search(_WINDOWS_DRIVE_PATTERN.sub("", text)) is not None


def hide_if_secret(text: str) -> str:
    return HIDDEN if may_contain_secret(text) else text


def hide_secrets(message: str) -> str:
    """Remove secrets from a message that may quote the command line, whose arguments can contain spaces."""
    for argument in sys.argv[1:]:
        value = argument.partition("=")[2] if argument.startswith("--") else argument
        if may_contain_secret(value):
            message = message.replace(value, HIDDEN).replace(repr(value), HIDDEN)
    return re.sub(r"\S+", lambda word: hide_if_secret(word[0]), message)


class SecretHidingParser(argparse.ArgumentParser):
    """An argument parser whose errors do not quote a secret."""

    def error(self, message: str) -> NoReturn:
        super().error(hide_secrets(message))
