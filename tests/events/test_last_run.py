"""Tests of how the end of a node's previous run is read from its event file."""

import pytest

from glassraft.events.last_run import read_run_ending

START, STATE, COMMIT, OLD_STOP = (f'{{"event":"{name}"}}\n' for name in ("start", "state", "commit", "stop"))
STOP = '{"event":"stop","failed":false}\n'


@pytest.mark.parametrize(
    ("content", "ending"),
    [
        pytest.param(START + STOP + STATE, "clean", id="shutdown"),
        pytest.param(START + STOP.replace("false", "true"), "failed", id="error"),
        pytest.param(STOP + START + STATE, "abrupt", id="killed at once"),
        pytest.param(STOP + START + COMMIT * 200 + '{"ev', "abrupt", id="killed later"),
        pytest.param(START + OLD_STOP, None, id="earlier version"),
        pytest.param(STATE, None, id="just rotated"),
        pytest.param("", None, id="empty"),
        pytest.param("text\n[]\n", None, id="not events"),
    ],
)
def test_ending_is_returned_only_if_the_file_shows_it(tmp_path, content, ending):
    path = tmp_path / "node-1.jsonl"
    assert read_run_ending(path) is None
    path.write_text(content)
    assert read_run_ending(path) == ending
