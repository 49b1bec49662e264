"""Tests that comments and trailing commas change neither a JSON value nor the positions in its text."""

import json
import random

import pytest

from glassraft.util.json_comments import blank_comments_and_trailing_commas
from glassraft.util.text_file_decoding import parse_json

AWKWARD_TEXT = ("//", "/*", "*/", "#", ",", "]", "}", '"', "\\", "\n", " ", "*", "é", "http://a/#b")


def random_text(rng: random.Random) -> str:
    return "".join(rng.choices(AWKWARD_TEXT, k=rng.randrange(6)))


def random_tokens(rng: random.Random, depth: int) -> list[str]:
    """Return the tokens of a JSON value, with "" wherever a trailing comma fits."""
    brackets = rng.choice(("[]", "{}", "") if depth else ("",))
    if not brackets:
        value = rng.choice((random_text(rng), random_text(rng), rng.randrange(-9, 9), rng.random(), True, None))
        return [json.dumps(value, ensure_ascii=rng.random() < 0.5)]
    tokens = []
    for position in range(rng.randrange(4)):
        key = [json.dumps(f"{position}{random_text(rng)}"), ":"] if brackets == "{}" else []
        tokens += [*key, *random_tokens(rng, depth - 1), ","]
    return [brackets[0], *tokens[:-1], *([""] if tokens else []), brackets[1]]


def random_comment(rng: random.Random) -> str:
    text = random_text(rng)
    line = text.replace("\n", "")
    return rng.choice(("", "\n", f"//{line}\n", f"#{line}\r\n", f"/*{text.replace('*/', '* /')}*/"))


@pytest.mark.parametrize("seed", range(5))
def test_valid_json_is_untouched_and_comments_and_trailing_commas_change_nothing(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(200):
        tokens = random_tokens(rng, 4)
        clean = "".join(token + rng.choice(("", " ", "\n")) for token in tokens)
        assert blank_comments_and_trailing_commas(clean) == clean
        typed = random_comment(rng) + "".join((each or rng.choice(("", ","))) + random_comment(rng) for each in tokens)
        blanked = blank_comments_and_trailing_commas(typed)
        assert list(map(len, blanked.split("\n"))) == list(map(len, typed.split("\n")))
        assert repr(parse_json(blanked, "f")) == repr(json.loads(clean))


def test_strings_are_untouched_in_a_long_text() -> None:
    value = list(AWKWARD_TEXT) * 300
    assert json.loads(blank_comments_and_trailing_commas(json.dumps(value)[:-1] + ",] # end")) == value
