"""Stub of `opentelemetry.context`: the current context of a thread or asyncio task."""

from collections.abc import Mapping
from contextvars import ContextVar, Token
from types import MappingProxyType
from typing import Any

_current: ContextVar[Mapping[str, Any]] = ContextVar("context", default=MappingProxyType({}))


def get_current() -> Mapping[str, Any]:
    return _current.get()


def attach(context: Mapping[str, Any]) -> Token[Mapping[str, Any]]:
    return _current.set(context)


def detach(token: Token[Mapping[str, Any]]) -> None:
    _current.reset(token)
