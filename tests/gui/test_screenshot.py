"""Tests of the export of screenshots to SVG and PNG, which needs no display."""

import json
import struct
import sys
import xml.etree.ElementTree as ElementTree
import zlib
from pathlib import Path

import pytest

import cluster
import visualizer
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Arc, Circle, DisplayList, Line, Polygon, Rect, Text
from glassraft.gui.drawing.theme import DARK_THEME, LIGHT_THEME
from glassraft.gui.export import png, svg
from tests.gui.event_files import write_logs

SVG = "{http://www.w3.org/2000/svg}"


def run_visualizer(monkeypatch: pytest.MonkeyPatch, *arguments: object) -> int:
    monkeypatch.delenv("DISPLAY", raising=False)
    monkeypatch.setattr("sys.argv", ["visualizer.py", *map(str, arguments)])
    return visualizer.main()


def svg_texts(file: Path) -> list[str]:
    return [each.text or "" for each in ElementTree.parse(file).iter(f"{SVG}text")]


def decode_png(data: bytes) -> tuple[tuple[int, int], dict[bytes, int]]:
    """Return the size of a PNG from the exporter, and the number of pixels of each colour."""
    width, height = struct.unpack(">II", data[16:24])
    start = data.index(b"IDAT")
    size = struct.unpack(">I", data[start - 4 : start])[0]
    raw = zlib.decompress(data[start + 4 : start + 4 + size])
    colours: dict[bytes, int] = {}
    for y in range(height):
        row = raw[y * (4 * width + 1) + 1 : (y + 1) * (4 * width + 1)]
        for x in range(0, len(row), 4):
            colours[row[x : x + 3]] = colours.get(row[x : x + 3], 0) + 1
    return (width, height), colours


def test_svg_shows_state_at_requested_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_logs(tmp_path)
    file = tmp_path / "then.svg"
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--at", 5, "--svg", file) == 0
    found = svg_texts(file)
    assert "leader · commit 10" in found
    assert "5.000 s" in found
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--tab", "node", "--svg", file) == 0
    assert "leader · commit 17" in svg_texts(file)
    assert "lastApplied" in svg_texts(file)


def test_missing_events_are_reported_in_svg_and_on_stderr(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    file, logs = tmp_path / "damaged.svg", tmp_path / "node-1.jsonl"
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--svg", file) == 0
    assert capsys.readouterr().err == ""
    assert not [text for text in svg_texts(file) if "not read" in text or "incomplete" in text]
    lines = logs.read_text().splitlines(keepends=True)
    logs.write_text("".join(lines[:10] + lines[12:]))
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--svg", file) == 0
    message = "not read: 2 events of n1 missing, starting after seq 10"
    assert capsys.readouterr().err == f"{message}\n"
    assert message in svg_texts(file)
    assert ElementTree.parse(file).findtext(f"{SVG}title", "").endswith(" (incomplete)")


@pytest.mark.parametrize(
    ("name", "field", "value", "problem"),
    [
        ("role", "role", None, "lacks the"),
        ("timer", "term", None, "lacks the"),
        ("commit", "index", "seven", "has an invalid"),
        ("append", "entries", [[1, 1]], "has an invalid"),
        ("send", "prev", 3, "has an invalid"),
    ],
)
def test_malformed_event_is_reported_and_skipped(tmp_path, monkeypatch, capsys, name, field, value, problem):
    write_logs(tmp_path)
    logs = tmp_path / "node-1.jsonl"
    events = [json.loads(line) for line in logs.read_text().splitlines()]
    event = next(each for each in events if each["event"] == name and field in each)
    if value is None:
        del event[field]
    else:
        event[field] = value
    logs.write_text("".join(f"{json.dumps(each)}\n" for each in events))
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--svg", tmp_path / "run.svg") == 0
    culprit = f"event {event['seq']} of n1, which {problem} field {field!r}"
    assert capsys.readouterr().err == f"not read: 1 malformed event, starting with {culprit}\n"
    assert "leader · commit 17" in svg_texts(tmp_path / "run.svg")


@pytest.mark.lengthy
@pytest.mark.usefixtures("png_fonts")
def test_png_has_requested_size_and_theme(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_logs(tmp_path)
    file = tmp_path / "end.png"
    assert run_visualizer(monkeypatch, "--logs", tmp_path, "--size", "1024x640", "--dark", "--png", file) == 0
    size, colours = decode_png(file.read_bytes())
    assert size == (1024, 640)
    for colour, minimum in ((DARK_THEME.panel, 200_000), (DARK_THEME.term_colour(4), 1_000), (DARK_THEME.ink, 300)):
        assert colours.get(bytes.fromhex(colour[1:]), 0) >= minimum, colour


@pytest.mark.thorough
def test_scenario_is_exported_without_window(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    lesson = visualizer.ROOT / "lessons" / "classic" / "06_an_old_entry_on_a_majority.txt"
    assert run_visualizer(monkeypatch, "--play", lesson, "--part", 3, "--svg", tmp_path / "end.svg") == 0
    assert "Leader Completeness violated" in svg_texts(tmp_path / "end.svg")


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (["--at", "99", "--svg", "x.svg"], "99 s is outside the run"),
        (["--at", "-1", "--svg", "x.svg"], "-1 s is outside the run"),
        (["--svg", "there/is/no/such/folder.svg"], "cannot write"),
    ],
)
def test_invalid_time_or_output_path_is_rejected(
    options: list[str], words: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    monkeypatch.chdir(tmp_path)
    assert run_visualizer(monkeypatch, "--logs", tmp_path, *options) == 2
    assert words in capsys.readouterr().err


@pytest.mark.parametrize("options", [["--logs", "."], ["--playground"], ["--learn"]])
def test_missing_tk_is_reported_with_export_alternative(
    options: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(sys.modules, "glassraft.gui.tk.surface", None)
    assert run_visualizer(monkeypatch, *options) == 1
    message = capsys.readouterr().err
    assert "install Tk for this Python" in message
    assert "--png FILE or --svg FILE" in message
    assert "--headless" not in message


def test_live_lesson_reports_missing_tk(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("sys.argv", ["cluster.py", "--lesson", "4"])
    monkeypatch.setitem(sys.modules, "glassraft.gui.tk.surface", None)
    assert cluster.main() == cluster.EXIT_ERROR
    assert "install Tk for this Python" in capsys.readouterr().err


@pytest.mark.parametrize(
    "options",
    [
        ["--svg", "x.svg"],
        ["--logs", ".", "--at", "3"],
        ["--logs", ".", "--size", "9x9", "--svg", "x.svg"],
        ["--logs", ".", "--png", "x.jpg"],
        ["--logs", ".", "--svg", "x.png"],
    ],
)
def test_invalid_export_options_are_rejected(options: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(SystemExit):
        run_visualizer(monkeypatch, *options)


def test_user_text_is_escaped_in_svg() -> None:
    written = '</text><script>alert("1")</script> & \x00\x1b[31m \ud800 ü'
    display_list = DisplayList((Text("user's", 5, 5, written, LIGHT_THEME.ink),))
    document = svg.render_svg(written, (100, 100), LIGHT_THEME.window, [(Box(0, 0, 100, 100), display_list)])
    root = ElementTree.fromstring(document.encode())
    gap = "\ufffd"
    assert [each.text for each in root.iter(f"{SVG}text")] == [
        f'</text><script>alert("1")</script> & {gap}{gap}[31m {gap} ü'
    ]
    assert not list(root.iter(f"{SVG}script"))


def test_each_shape_covers_expected_area_in_png() -> None:
    """Compare the area that each shape covers with a value calculated by hand."""
    red, area = "#FF0000", {}
    shapes = {
        "disc": Circle("c", 50, 50, 20, fill=red),
        "ring": Circle("c", 50, 50, 20, outline=red, width=4),
        "half a ring": Arc("a", 50, 50, 20, 0.5, red, 4),
        "rectangle": Rect("r", 10, 10, 30, 20, fill=red),
        "frame": Rect("r", 10, 10, 30, 20, outline=red, width=2),
        "line": Line("l", ((10, 10), (40, 50)), red, 2),
        "triangle": Polygon("p", 50, 50, ((0, 0), (20, 0), (0, 20)), fill=red),
    }
    for name, shape in shapes.items():
        _, colours = decode_png(png.render_png((100, 100), "#000000", [(Box(0, 0, 100, 100), DisplayList((shape,)))]))
        area[name] = sum(colour[0] / 255 * count for colour, count in colours.items())
    assert area == pytest.approx(
        {
            "disc": 3.1416 * 400,
            "ring": 3.1416 * (22**2 - 18**2),
            "half a ring": 3.1416 * (22**2 - 18**2) / 2,
            "rectangle": 200,
            "frame": 200 - 16 * 6,
            "line": 100,
            "triangle": 200,
        },
        rel=0.02,
    )
