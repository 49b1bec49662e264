"""The learner's progress, kept in the browser's local storage in the format of the desktop's progress file.

A worker cannot reach local storage, so Python keeps a copy and `static/progress.js` does the storing. Only the
fields that have changed are sent to it, so that two tabs do not erase each other's progress. If the storage is
blocked or full, the copy lasts until the tab is closed.
"""

import json
from typing import Any

from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import LANGUAGE_PREFERENCE_KEY
from glassraft.site.app.bridge import Bridge, Message


class _StoredCopy:
    """A `ProgressStore` that mirrors the page's local storage."""

    def __init__(self, bridge: Bridge) -> None:
        self._bridge = bridge
        self._records: dict[str, dict[str, Any]] = {}

    def read(self) -> str:
        return json.dumps(self._records)

    def write(self, text: str) -> None:
        before, self._records = self._records, json.loads(text)
        changes = {
            name: {key: value for key, value in record.items() if value != before.get(name, {}).get(key)}
            for name, record in self._records.items()
            if record != before.get(name)
        }
        if changes:
            self._bridge.send("save_progress", changes=changes)

    def merge(self, text: str) -> None:
        """Adopt the stored records, and keep those that only this tab has. Ignore whatever is damaged."""
        try:
            stored = json.loads(text)
        except ValueError, RecursionError:
            return
        for name, record in stored.items() if isinstance(stored, dict) else ():
            if isinstance(record, dict):
                self._records[name] = {**self._records.get(name, {}), **record}


class BrowserProgress(LearnerProgress):
    """Progress in the browser. A link's language applies to this tab without replacing the saved preference."""

    def __init__(self, bridge: Bridge) -> None:
        self._copy = _StoredCopy(bridge)
        self.link_language = ""
        super().__init__(self._copy)
        bridge.on("stored_progress", self._on_stored_progress)

    def _on_stored_progress(self, message: Message) -> None:
        self._copy.merge(message["text"])
        self.reload()

    def preference(self, name: str) -> str:
        return (name == LANGUAGE_PREFERENCE_KEY and self.link_language) or super().preference(name)

    def save_record_fields(self, name: str, **fields: Any) -> None:
        if name == LANGUAGE_PREFERENCE_KEY:
            self.link_language = ""
        super().save_record_fields(name, **fields)
