"""The names that Moodle and Canvas give to the files and directories in a download of all submissions.

Moodle's source builds them in mod/assign/classes/downloader.php, and Canvas's in lib/content_zipper.rb. Marks are
matched to students in mod/assign/feedback/offline/importgradeslib.php and lib/gradebook_importer.rb.
"""

import re
from typing import Final, NamedTuple

_MOODLE: Final = re.compile(r"(?P<student>.+?_(?P<id>\d+))_assignsubmission_[a-z]+_?(?P<file>.*)")
_CANVAS_ENDING: Final = r"_(?:\d+_(?P<file>.+)|text\.html|link\.html)"
# Canvas keeps the combining marks in a name, which `\w` does not match.
_CANVAS: Final = re.compile(r"(?P<name>[\w\x80-\U0010ffff]*?)(?:_LATE)?_(?P<id>\d+)" + _CANVAS_ENDING)
_ANONYMOUS_CANVAS: Final = re.compile(r"(?:LATE_)?(?P<student>anon_[^_]+)" + _CANVAS_ENDING)


class DownloadName(NamedTuple):
    """A name that is unique to a student, their identifier for importing marks, and their own name for the file."""

    student: str
    import_id: str
    file: str


def parse_download_name(name: str) -> DownloadName | None:
    """Return the parts of a name, or None if neither system would have chosen it."""
    if match := _MOODLE.fullmatch(name):
        return DownloadName(match["student"], f"Participant {match['id']}", match["file"])
    if match := _ANONYMOUS_CANVAS.fullmatch(name):
        return DownloadName(match["student"], "", match["file"] or name)
    if match := _CANVAS.fullmatch(name):
        return DownloadName(f"{match['name']}_{match['id']}", match["id"], match["file"] or name)
    return None
