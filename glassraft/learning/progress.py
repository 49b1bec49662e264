"""Storage of the learner's progress and preferences in a local JSON file.

Errors in reading or writing the file are ignored: the lessons still work, but progress is not saved.
"""

import json
import os
import sys
import tempfile
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

DONE: Final = "done"

FILE: Final = "learning.json"


def usual_file(environment: Mapping[str, str] = os.environ, platform: str = sys.platform) -> Path:
    """Return the path of the progress file in the platform's per-user state directory."""
    home = Path(os.path.expanduser("~"))  # Unlike Path.home(), this never raises.
    if platform == "win32":
        base = Path(environment.get("LOCALAPPDATA") or home / "AppData" / "Local")
    elif platform == "darwin":
        base = home / "Library" / "Application Support"
    else:  # The XDG Base Directory Specification requires ignoring a relative path.
        given = Path(environment.get("XDG_STATE_HOME", ""))
        base = given if given.is_absolute() else home / ".local" / "state"
    return (base if base.is_absolute() else Path(tempfile.gettempdir())) / "glassraft" / FILE


class Progress:
    """The learner's saved progress, scores and preferences, keyed by names such as "lesson 6"."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._places: dict[str, dict[str, Any]] = {}
        self.look_again()

    def look_again(self) -> None:
        """Read the progress file again to pick up changes made by other windows."""
        self._places = self._read()

    def step(self, name: str) -> int:
        """Return the index of the step at which the learner left a lesson, or 0 if none is saved."""
        step = self._places.get(name, {}).get("step", 0)
        return step if isinstance(step, int) and step > 0 else 0

    def is_done(self, name: str) -> bool:
        """Return True if the learner has completed the lesson called `name`."""
        return bool(self._places.get(name, {}).get(DONE))

    def best(self, name: str) -> float | None:
        """Return the best saved score for a challenge or quiz, or None if there is none."""
        best = self._places.get(name, {}).get("best")
        return best if isinstance(best, int | float) else None

    def chosen(self, name: str) -> str:
        """Return the saved value of a preference such as the language, or "" if it is not set."""
        return str(self._places.get(name, {}).get("chosen", ""))

    def seen(self, name: str) -> Collection[str]:
        """Return the items that are recorded under `name` as seen by the learner."""
        seen = self._places.get(name, {}).get("seen")
        return [each for each in seen if isinstance(each, str)] if isinstance(seen, list) else []

    def note(self, name: str, **what: Any) -> None:
        """Save `fields` under `name`, merging them with any changes that other windows have written."""
        self.look_again()
        self._places[name] = {**self._places.get(name, {}), **what}
        with suppress(OSError):
            self._file.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile(
                "w", dir=self._file.parent, delete=False, encoding="utf-8"
            ) as new:
                json.dump(self._places, new, indent=1)
            Path(new.name).replace(self._file)

    def _read(self) -> dict[str, dict[str, Any]]:
        try:
            found = json.loads(self._file.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            return self._places
        if not isinstance(found, dict):
            return {}
        return {name: places for name, places in found.items() if isinstance(places, dict)}
