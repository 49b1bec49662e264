"""Tests of the translation of lessons and their user interface, and of the fallback to English."""

import shutil
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.learning import translations, ui_strings
from glassraft.learning.broken_rules import read_rule_lessons
from glassraft.learning.course import LIVE_LESSONS_DIR, read_lesson_parts
from glassraft.learning.lesson import parse_lesson_part
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import (
    ENGLISH,
    LANGUAGE_PREFERENCE_KEY,
    Translator,
    all_translatable_texts,
    load_translators,
    preferred_translator,
)

LESSONS = Path(__file__).parents[2] / "lessons"


def test_a_lesson_is_told_in_another_language():
    lines = [
        "# Who leads?",
        "cluster 3",
        "",
        "# n1 stands.",
        "# ? n1 | n1 leads term 1",
        "timeout n1",
        "# = It has votes.",
    ]
    say = Translator({"Who leads?": "Wer führt?", "It has votes.": "Es hat Stimmen.", "n1": "Nur n1"})
    part = say.translate_part(parse_lesson_part(lines))
    [step] = part.steps
    assert (part.title, step.text, step.explanation) == ("Wer führt?", "n1 stands.", "Es hat Stimmen.")
    assert step.choices == [("Nur n1", "n1 leads term 1")]
    assert step.lines == ("timeout n1",)


def test_a_broken_rule_is_told_in_another_language():
    rule = next(rule for rule in read_rule_lessons(LESSONS) if rule.name == "votes-twice")
    step = rule.part.steps[0]
    said = Translator(
        {rule.title: "Jeder bekommt sie", rule.length: "2 Züge", step.text: "n1 fragt"}
    ).translate_rule_lesson(rule)
    assert (said.title, said.length, said.consequence) == ("Jeder bekommt sie", "2 Züge", rule.consequence)
    assert said.part.steps[0].text == "n1 fragt"
    assert said.part.steps[0].lines == step.lines


def test_lessons_on_processes_and_rules_are_translated_too():
    live = [part for file in (LESSONS / LIVE_LESSONS_DIR).glob("*.txt") for part in read_lesson_parts(file)]
    parts = [*live, *(rule.part for rule in read_rule_lessons(LESSONS))]
    assert {step.text for part in parts for step in part.steps} <= set(all_translatable_texts(LESSONS))


def test_the_language_that_was_chosen_is_spoken_the_next_time(tmp_path):
    german = Translator({translations.LANGUAGE_NAME_TEXT: "Deutsch"})
    progress = LearnerProgress(tmp_path / "learning.json")
    assert preferred_translator([ENGLISH, german], progress) is ENGLISH
    progress.update(LANGUAGE_PREFERENCE_KEY, chosen="Deutsch")
    assert preferred_translator([ENGLISH, german], progress) is german
    assert preferred_translator([ENGLISH], progress) is ENGLISH


def test_words_in_braces_are_filled_in():
    say = Translator({ui_strings.RULE_COUNT: "{count} Regeln"})
    assert say(ui_strings.RULE_COUNT, count=3) == "3 Regeln"
    assert ENGLISH(ui_strings.RULE_COUNT, count=3) == "3 rules"


@pytest.mark.parametrize("say", load_translators(LESSONS), ids=lambda say: say.language)
def test_each_translation_fills_in_the_same_words(say):
    for text in ui_strings.ALL_STRINGS:
        names = {part.partition("}")[0] for part in text.split("{")[1:]}
        assert {part.partition("}")[0] for part in say(text).split("{")[1:]} == names, text


@pytest.mark.parametrize("say", load_translators(LESSONS)[1:], ids=lambda say: say.language)
def test_a_translation_has_nothing_that_nobody_says(say):
    assert set(say._translations) <= set(all_translatable_texts(LESSONS))


def test_what_has_no_translation_yet_is_listed(capsys):
    assert translations.main(["no-such-language"]) == 1
    told = capsys.readouterr().out
    assert f"{ui_strings.HOME_TITLE}\n= \n" in told
    assert told.count("\n= \n") == len(all_translatable_texts(LESSONS))


def test_a_language_is_begun_with_what_is_listed(tmp_path, capsys, monkeypatch):
    """Empty translations fall back to English, even if an editor strips the trailing spaces."""
    shutil.copytree(LESSONS, tmp_path / "lessons")
    monkeypatch.setattr(translations, "SCRIPTS_DIR", tmp_path)
    translations.main(["french"])
    listed = capsys.readouterr().out
    file = tmp_path / "lessons" / "languages" / "french.txt"
    for written in (listed, listed.replace("= \n", "=\n")):
        file.write_text(written, "utf-8")
        french = next(say for say in load_translators(tmp_path / "lessons") if say.language == "French")
        assert french(ui_strings.HOME_TITLE) == ui_strings.HOME_TITLE
        assert translations.main(["french"]) == 1
        assert capsys.readouterr().out == listed
    file.write_text(listed.replace("English\n= \n", "English\n= Français\n"), "utf-8")
    assert "Français" in [say.language for say in load_translators(tmp_path / "lessons")]


@pytest.mark.parametrize("said", ["{nombre} règles", "{} règles", "{count règles", "{count} } règles", "règles"])
def test_a_translation_that_cannot_be_filled_in_is_named_and_english_is_said(said, tmp_path, capsys, monkeypatch):
    shutil.copytree(LESSONS, tmp_path / "lessons")
    monkeypatch.setattr(translations, "SCRIPTS_DIR", tmp_path)
    file = tmp_path / "lessons" / "languages" / "french.txt"
    file.write_text(f"English\n= Français\n\n{ui_strings.RULE_COUNT}\n= {said}\n", "utf-8")
    french = next(say for say in load_translators(tmp_path / "lessons") if say.language == "Français")
    assert french(ui_strings.RULE_COUNT, count=3) == "3 rules"
    assert translations.main(["french"]) == 1
    told = capsys.readouterr()
    assert f"{file}:5: keep the words in braces as they are in: {ui_strings.RULE_COUNT}\n" == told.err
    assert f"{ui_strings.RULE_COUNT}\n= \n" in told.out


@pytest.mark.parametrize(
    ("arguments", "status", "why"),
    [
        ([], 2, "required: language"),
        (["--help"], 0, "such as german"),
        (["german.txt"], 2, "without folder and ending, such as german, not german.txt"),
        (["languages/german"], 2, "not languages/german"),
    ],
)
def test_what_names_no_language_is_answered_with_how_one_is_named(arguments, status, why, capsys):
    with pytest.raises(SystemExit) as ended:
        translations.main(arguments)
    told = capsys.readouterr()
    assert (ended.value.code, why in told.out + told.err) == (status, True)


def test_a_file_that_cannot_be_read_says_so(tmp_path):
    (tmp_path / "languages").mkdir()
    (tmp_path / "languages" / "latin.txt").write_bytes(b"\xff\xfe\x00")
    with pytest.raises(GlassraftError, match=r"latin\.txt:1: is not UTF-8 text"):
        load_translators(tmp_path)
