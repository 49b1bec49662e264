"""JSON messages between Python and the page. The other end is `static/bridge.js`."""

import json
import traceback
from collections import defaultdict
from collections.abc import Callable
from typing import Any, Protocol

Message = dict[str, Any]
"""A JSON object whose "kind" selects the handlers."""


class Host(Protocol):
    """The functions that the Web Worker provides to Python."""

    def post(self, message_json: str, /) -> None:
        """Send one message to the page."""

    def measure(self, text: str, css_font: str, /) -> float:
        """Return the width of `text` in CSS pixels."""


class Bridge:
    """Sends messages to the page and dispatches the messages that arrive from it."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self._handlers: defaultdict[str, list[Callable[[Message], object]]] = defaultdict(list)
        self._after_batch: list[Callable[[], object]] = []

    def send(self, kind: str, /, **fields: object) -> None:
        self.host.post(json.dumps({**fields, "kind": kind}, separators=(",", ":")))

    def on(self, kind: str, handler: Callable[[Message], object]) -> None:
        """Call `handler` with every message of this kind. Handlers run in the order in which they were added."""
        self._handlers[kind].append(handler)

    def after_batch(self, callback: Callable[[], object]) -> None:
        """Call `callback` after every batch of messages, and so after every frame. It must be quick."""
        self._after_batch.append(callback)

    def dispatch(self, *messages: Message) -> None:
        """Handle a batch of messages. Exceptions propagate, which suits tests."""
        for message in messages:
            self._handle(message)
        for callback in self._after_batch:
            callback()

    def receive(self, batch_json: str) -> None:
        """Handle a batch of messages from the page. An exception is reported there, and the rest is still handled."""
        for message in json.loads(batch_json):
            self._report_exception(self._handle, message)
        for callback in self._after_batch:
            self._report_exception(callback)

    def _handle(self, message: Message) -> None:
        for handler in self._handlers.get(message["kind"], ()):
            handler(message)

    def _report_exception(self, function: Callable[..., object], *arguments: object) -> None:
        try:
            function(*arguments)
        except Exception as error:
            self.send("failure", summary=f"{type(error).__name__}: {error}", details=traceback.format_exc())


class ChangeSender:
    """A function that sends its keyword arguments as a message, unless the page already has the same values."""

    def __init__(self, bridge: Bridge, kind: str, **initial: object) -> None:
        """Create a sender of messages of one kind. `initial` is the state in which the page begins."""
        self._bridge, self._kind, self._sent = bridge, kind, initial

    def __call__(self, **fields: object) -> None:
        if fields != self._sent:
            self._sent = fields
            self._bridge.send(self._kind, **fields)
