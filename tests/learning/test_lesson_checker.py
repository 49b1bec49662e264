"""Tests of the lesson checker, `python -m glassraft.learning`, and of its example in docs/lessons.md."""

import re
from pathlib import Path

import pytest

from glassraft.learning.__main__ import main

PAGE = Path(__file__).parents[2] / "docs" / "lessons.md"


def check(folder, text):
    file = folder / "24_mine.txt"
    file.write_text(text, encoding="utf-8")
    return main([str(file)])


def test_the_example_of_the_page_is_a_sound_lesson_and_comes_to_what_is_shown(tmp_path, capsys):
    example, shown = re.findall(r"```text\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    assert check(tmp_path, example) == 0
    told = capsys.readouterr()
    assert shown in told.out
    assert "  * Term 2\n" in told.out
    assert told.err == ""


@pytest.mark.parametrize("line", ["", " | n1 leads term 1"])
def test_a_question_whose_answers_are_all_alike_is_not_answered(line, tmp_path, capsys):
    example, _ = re.findall(r"```text\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    alike = re.sub(r"^(# \? [^|\n]*?)( \|.*)?$", rf"\1{line}", example, flags=re.MULTILINE)
    assert check(tmp_path, alike) == 1
    told = capsys.readouterr()
    assert told.err.count("does not say which answer is right") == 2
    assert "  * " not in told.out


@pytest.mark.parametrize(
    ("lines", "status", "why"),
    [
        ("# n1 stands.\n# ? n2 | n2 leads term 1\ntimeout n1\n", 1, "not say which answer is right: .*: n1 stands"),
        (f"# {'on and ' * 23}on\ntimeout n1\n", 1, "at most 45 words are read at once, not 47: on and"),
        (f"# Who?\n# ? {'n' * 71}\ntimeout n1\n", 1, "an answer has at most 70 letters: nnn"),
        (f"# Once more.\ntimeout n1\n\n# {'T' * 41}\ncluster 3\n# So.\ntimeout n1\n", 1, "a title has at most 40"),
        ("# n1 jumps.\njump n1\n", 2, r"24_mine\.txt, line 5: 'jump n1': 'jump' is no word of a scenario"),
        ("timeout n1\n", 2, "Lesson 24: Mine: no step follows its scene"),
        ("# So.\ntimeout n1\n\n# Again\ncluster 3\n", 2, "Again: no step follows its scene"),
        ("# So.\ntimeout n1\n\n# Again\n# A scene.\ncluster 3\n", 2, "Again: no step follows its scene"),
    ],
)
def test_what_is_wrong_is_said(lines, status, why, tmp_path, capsys):
    assert check(tmp_path, f"# Lesson 24: Mine\ncluster 3\n\n{lines}") == status
    assert re.search(why, capsys.readouterr().err)


def test_a_scene_that_cannot_be_made_is_said(tmp_path, capsys):
    assert check(tmp_path, "# Lesson 24: Mine\ncluster 3\nheartbeat n1\n\n# So.\ntimeout n1\n") == 2
    assert "24_mine.txt, line 3: 'heartbeat n1': n1 does not lead" in capsys.readouterr().err


def test_what_is_no_lesson_is_refused(tmp_path, capsys):
    assert main([str(tmp_path / "missing.txt")]) == 2
    assert "missing.txt" in capsys.readouterr().err
