"""Each bundled lesson script reproduces its recorded transcript.

`pytest --update-transcripts` rewrites the files. Review the resulting diff.
"""

from pathlib import Path

import pytest

from glassraft.simulation.scenario import regenerate_transcript

LESSONS = Path(__file__).parents[2] / "lessons"
FOLDERS = [LESSONS / name for name in ("paper", "classic", "rules", "quiz")]
FILES = [path for folder in FOLDERS for path in sorted(folder.glob("*.txt"))]


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_transcript(path: Path, request: pytest.FixtureRequest) -> None:
    written = path.read_text(encoding="utf-8")
    now = regenerate_transcript(written)
    if request.config.getoption("--update-transcripts"):
        path.write_text(now, encoding="utf-8", newline="\n")
        return
    assert now.splitlines() == written.splitlines(), "if this is meant, run pytest --update-transcripts"
