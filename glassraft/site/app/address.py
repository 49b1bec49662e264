"""The fragment of the page's address, which names what the page shows, as in `#lesson=6&step=3`.

The first field names a place, and the others a moment in it. Links are put into slides and must keep working, so
the meaning of a field never changes. Unknown fields are ignored, because mail and chat programs append their own.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

from glassraft.errors import GlassraftError
from glassraft.learning.moved_steps import FIRST_EDITION, choose_edition

MAX_FRAGMENT_LENGTH: Final = 8_000
MAX_QUOTED_LENGTH: Final = 60
"""Number of characters of a link that an error message repeats."""

VIEW_BY_PLACE: Final = {
    "": "landing",
    "lessons": "lessons",
    "live": "lessons",
    "lesson": "lesson",
    "quiz": "lesson",
    "rules": "page",
    "rule": "page",
    "paper": "page",
    "glossary": "page",
    "plan": "page",
    "search": "page",
    "playground": "playground",
    "game": "playground",
    "play": "replay",
    "run": "replay",
    "lab": "lab",
}
"""The page's layout for each place. The style sheets find it in `body[data-view]`."""


class LinkError(GlassraftError):
    """A link is damaged, exceeds a limit, or names something that does not exist."""


class EntryState(NamedTuple):
    """What an entry of the browser's history remembers besides its link. A link from elsewhere cannot supply it."""

    attempt: int | None = None
    """The number of the attempt at a lesson or the quiz."""
    steps: Sequence[str] = ()
    """All steps after a playground's setup, if the link lacks some of them."""
    back: int = 0
    """The number of the last of `steps` that are undone."""


NO_ENTRY_STATE: Final = EntryState()


@dataclass(frozen=True, slots=True)
class Address:
    """A place on the site and a moment in it. A field that has its default value is left out of the link."""

    place: str = ""
    value: str = ""
    """The subject of the place, such as a lesson's ID, a rule's name or a playground's encoded script."""
    part: int = 1
    """The position of a scenario in its file."""
    step: int = 0
    """The step of a lesson, counted from 1. With 0, the lesson continues where the learner left it."""
    edition: int = FIRST_EDITION
    """The edition of the course in which `step` is counted. See `learning/moved_steps.py`."""
    has_result: bool = False
    """Whether the step has run, so that its result is shown instead of its question."""
    answer: str = ""
    """The chosen answer, as a letter for its position in the lesson file. The page shows it in another order."""
    undo: int = 0
    """The number of the lesson's own steps that the learner undid before making `moves`."""
    moves: str = ""
    """The encoded steps that the user added to a lesson or a game."""
    back: int = 0
    """The number of a playground's last steps that are undone."""
    tab: str = ""
    """The selected tab of a playground, unless it is the one that a playground begins with."""
    at_s: float | None = None
    """The time at which a replay is paused, from its start."""
    language: str = ""
    entry_state: EntryState = NO_ENTRY_STATE

    @property
    def view(self) -> str:
        return VIEW_BY_PLACE[self.place]

    @property
    def fragment(self) -> str:
        """The text after the `#`."""
        fields = {
            self.place: self.value or bool(self.place),
            "part": self.part > 1 and self.part,
            "step": self.step,
            "edition": self.edition != FIRST_EDITION and self.edition,
            "result": self.has_result,
            "answer": self.answer,
            "undo": self.undo,
            "moves": self.moves,
            "back": self.back,
            "tab": self.tab,
            "at": self.at_s is not None and f"{self.at_s:.3f}",
            "lang": self.language,
        }
        return "&".join(
            name if value is True else f"{name}={quote(str(value), errors='replace')}"
            for name, value in fields.items()
            if value
        )


def address_of_lesson_step(lesson_id: int, step: int) -> Address:
    """Return the address of a step of the current course, counted from 1."""
    return Address("lesson", str(lesson_id), step=step, edition=choose_edition(lesson_id, step))


def parse_address(fragment: str) -> Address:
    """Parse the text after the `#`. Raise `LinkError` if it is too long or malformed."""
    if len(fragment) > MAX_FRAGMENT_LENGTH:
        raise LinkError(f"it is too long: {len(fragment):,} characters, and the limit is {MAX_FRAGMENT_LENGTH:,}")
    if "=" not in fragment:  # Some programs escape the separators as well.
        fragment = unquote(fragment)
    pairs = (field.partition("=") for field in fragment.split("&") if field)
    fields = {name: unquote(value) for name, _, value in pairs}
    place = next((name for name in fields if name and name in VIEW_BY_PLACE), "")
    unknown = [name for name in fields if name not in ("lang", "embed")]
    if unknown and not place:
        raise LinkError(f"there is no page {shorten(unknown[0])}")
    if "at" in fields and not re.fullmatch(r"[0-9]{1,6}(\.[0-9]{1,9})?", fields["at"]):
        raise LinkError(f"`at` must be a number of seconds, not {shorten(fields['at'])}")
    return Address(
        place,
        fields.get(place, ""),
        part=parse_number(fields.get("part", "1"), "part"),
        step=parse_number(fields.get("step", "0"), "step"),
        edition=parse_number(fields.get("edition", str(FIRST_EDITION)), "edition"),
        has_result="result" in fields,
        answer=fields.get("answer", "").lower(),
        undo=parse_number(fields.get("undo", "0"), "undo"),
        moves=fields.get("moves", ""),
        back=parse_number(fields.get("back", "0"), "back"),
        tab=fields.get("tab", ""),
        at_s=float(fields["at"]) if "at" in fields else None,
        language=fields.get("lang", ""),
    )


def parse_number(text: str, name: str) -> int:
    """Parse the value of the field `name` as a small whole number. Raise `LinkError` if it is not one."""
    if not re.fullmatch(r"[0-9]{1,6}", text):
        raise LinkError(f"`{name}` must be a whole number of at most six digits, not {shorten(text)}")
    return int(text)


def shorten(text: str) -> str:
    """Quote a piece of a link for an error message."""
    return repr(text if len(text) <= MAX_QUOTED_LENGTH else text[:MAX_QUOTED_LENGTH] + "…")
