"""Tests of the translation of lessons and their user interface, and of the fallback to English."""

import shutil
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.learning import translations, ui_strings
from glassraft.learning.broken_rule_lessons import read_broken_rule_lessons
from glassraft.learning.course import REAL_CLUSTER_LESSONS_SUBDIR, read_lesson_parts
from glassraft.learning.lesson import parse_lesson_part
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import (
    ENGLISH_TRANSLATOR,
    LANGUAGE_PREFERENCE_KEY,
    Translator,
    all_translatable_texts,
    load_translators,
    preferred_translator,
)

LESSONS = Path(__file__).parents[2] / "lessons"


def test_translate_part_translates_texts_but_not_commands():
    lines = [
        "# Who leads?",
        "cluster 3",
        "",
        "# n1 stands.",
        "# ? n1 | n1 becomes leader in term 1",
        "timeout n1",
        "# = It has votes.",
    ]
    translator = Translator({"Who leads?": "Wer führt?", "It has votes.": "Es hat Stimmen.", "n1": "Nur n1"})
    part = translator.translate_lesson_part(parse_lesson_part(lines))
    [step] = part.steps
    assert (part.title, step.text, step.explanation) == ("Wer führt?", "n1 stands.", "Es hat Stimmen.")
    assert step.choices == [("Nur n1", "n1 becomes leader in term 1")]
    assert step.lines == ("timeout n1",)


def test_translate_rule_lesson_translates_texts_but_not_commands():
    rule = next(rule for rule in read_broken_rule_lessons(LESSONS) if rule.name == "votes-twice")
    step = rule.part.steps[0]
    translated = Translator(
        {rule.title: "Jeder bekommt sie", rule.counterexample_length: "2 Züge", step.text: "n1 fragt"}
    ).translate_broken_rule_lesson(rule)
    assert (translated.title, translated.counterexample_length, translated.consequence) == (
        "Jeder bekommt sie",
        "2 Züge",
        rule.consequence,
    )
    assert translated.part.steps[0].text == "n1 fragt"
    assert translated.part.steps[0].lines == step.lines


def test_live_and_rule_lessons_are_translatable():
    live = [part for file in (LESSONS / REAL_CLUSTER_LESSONS_SUBDIR).glob("*.txt") for part in read_lesson_parts(file)]
    parts = [*live, *(rule.part for rule in read_broken_rule_lessons(LESSONS))]
    assert {step.text for part in parts for step in part.steps} <= set(all_translatable_texts(LESSONS))


def test_preferred_translator_uses_saved_language(tmp_path):
    german = Translator({translations.LANGUAGE_NAME_TRANSLATION_KEY: "Deutsch"})
    progress = LearnerProgress(tmp_path / "learning.json")
    assert preferred_translator([ENGLISH_TRANSLATOR, german], progress) is ENGLISH_TRANSLATOR
    progress.save_record_fields(LANGUAGE_PREFERENCE_KEY, chosen="Deutsch")
    assert preferred_translator([ENGLISH_TRANSLATOR, german], progress) is german
    assert preferred_translator([ENGLISH_TRANSLATOR], progress) is ENGLISH_TRANSLATOR


def test_placeholders_are_substituted():
    translator = Translator({ui_strings.RULE_LESSON_COUNT_LABEL: "{count} Regeln"})
    assert translator(ui_strings.RULE_LESSON_COUNT_LABEL, count=3) == "3 Regeln"
    assert ENGLISH_TRANSLATOR(ui_strings.RULE_LESSON_COUNT_LABEL, count=3) == "3 rules"


@pytest.mark.parametrize("say", load_translators(LESSONS), ids=lambda translator: translator.language)
def test_every_translation_keeps_its_placeholders(say):
    for text in ui_strings.ALL_STRINGS:
        names = {part.partition("}")[0] for part in text.split("{")[1:]}
        assert {part.partition("}")[0] for part in say(text).split("{")[1:]} == names, text


@pytest.mark.parametrize("say", load_translators(LESSONS)[1:], ids=lambda translator: translator.language)
def test_translation_has_no_unused_entries(say):
    assert set(say._translations) <= set(all_translatable_texts(LESSONS))


def test_untranslated_texts_are_listed(capsys):
    assert translations.main(["no-such-language"]) == 1
    output = capsys.readouterr().out
    assert f"{ui_strings.HOME_PAGE_TITLE}\n= \n" in output
    assert output.count("\n= \n") == len(all_translatable_texts(LESSONS))


@pytest.mark.thorough
def test_listing_works_as_template_for_new_language(tmp_path, capsys, monkeypatch):
    """Empty translations fall back to English, even if an editor strips the trailing spaces."""
    shutil.copytree(LESSONS, tmp_path / "lessons")
    monkeypatch.setattr(translations, "SCRIPTS_DIR", tmp_path)
    translations.main(["french"])
    listed = capsys.readouterr().out
    file = tmp_path / "lessons" / "languages" / "french.txt"
    for written in (listed, listed.replace("= \n", "=\n")):
        file.write_text(written, "utf-8")
        french = next(
            translator for translator in load_translators(tmp_path / "lessons") if translator.language == "French"
        )
        assert french(ui_strings.HOME_PAGE_TITLE) == ui_strings.HOME_PAGE_TITLE
        assert translations.main(["french"]) == 1
        assert capsys.readouterr().out == listed
    file.write_text(listed.replace("English\n= \n", "English\n= Français\n"), "utf-8")
    assert "Français" in [translator.language for translator in load_translators(tmp_path / "lessons")]


@pytest.mark.thorough
@pytest.mark.parametrize("said", ["{nombre} règles", "{} règles", "{count règles", "{count} } règles", "règles"])
def test_invalid_placeholder_is_reported_and_falls_back_to_english(said, tmp_path, capsys, monkeypatch):
    shutil.copytree(LESSONS, tmp_path / "lessons")
    monkeypatch.setattr(translations, "SCRIPTS_DIR", tmp_path)
    file = tmp_path / "lessons" / "languages" / "french.txt"
    file.write_text(f"English\n= Français\n\n{ui_strings.RULE_LESSON_COUNT_LABEL}\n= {said}\n", "utf-8")
    french = next(
        translator for translator in load_translators(tmp_path / "lessons") if translator.language == "Français"
    )
    assert french(ui_strings.RULE_LESSON_COUNT_LABEL, count=3) == "3 rules"
    assert translations.main(["french"]) == 1
    output = capsys.readouterr()
    assert (
        f"{file}:5: the placeholders in braces must be the same as in: {ui_strings.RULE_LESSON_COUNT_LABEL}\n"
        == output.err
    )
    assert f"{ui_strings.RULE_LESSON_COUNT_LABEL}\n= \n" in output.out


@pytest.mark.parametrize(
    ("arguments", "status", "why"),
    [
        ([], 2, "required: language"),
        (["--help"], 0, "such as german"),
        (["german.txt"], 2, "without a directory or extension, such as german, not german.txt"),
        (["languages/german"], 2, "not languages/german"),
    ],
)
def test_help_or_invalid_argument_explains_how_to_name_language(arguments, status, why, capsys):
    with pytest.raises(SystemExit) as raised:
        translations.main(arguments)
    output = capsys.readouterr()
    assert (raised.value.code, why in output.out + output.err) == (status, True)


def test_undecodable_language_file_raises_error(tmp_path):
    (tmp_path / "languages").mkdir()
    (tmp_path / "languages" / "latin.txt").write_bytes(b"\xff\xfe\x00")
    with pytest.raises(GlassraftError, match=r"latin\.txt:1: not valid UTF-16"):
        load_translators(tmp_path)
