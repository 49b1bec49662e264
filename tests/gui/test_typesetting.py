"""Tests of finding a TrueType font, and of measuring and drawing text in it."""

import random
import string
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.gui.drawing import typesetting
from glassraft.gui.drawing.theme import FONTS, Font
from glassraft.gui.drawing.typeface import Typeface, UnreadableFontError, load_typeface
from glassraft.gui.drawing.typesetting import Typesetter, find_typesetter
from glassraft.gui.export import png


def read_font(name="DejaVuSans.ttf"):
    return Path(pytest.importorskip("matplotlib").get_data_path(), "fonts", "ttf", name).read_bytes()


@pytest.fixture
def typesetter():
    return Typesetter(Typeface(read_font()), 12)


def test_text_is_anti_aliased_and_the_tops_of_letters_are_sharp(typesetter):
    assert len(set(b"".join(typesetter.draw("Glassraft", "w").rows))) > 16
    assert max(typesetter.draw("z", "w").rows[0]) == max(typesetter.draw("T", "w").rows[0]) == 255


@pytest.mark.parametrize(("anchor", "share"), [("w", 0), ("center", 0.5), ("n", 0.5), ("s", 0.5), ("e", 1)])
def test_drawn_text_spans_its_measured_width_around_the_anchor(typesetter, anchor, share):
    text = "T" + "".join(random.Random(1).choices(string.ascii_letters + " äß→中", k=60)) + "T"
    mask, width = typesetter.draw(text, anchor), typesetter.measure(text)
    assert mask.left == pytest.approx(-share * width, abs=1.5)
    assert len(mask.rows[0]) == pytest.approx(width, abs=2)


def test_text_hangs_below_a_north_anchor_and_stands_above_a_south_anchor(typesetter):
    below, above = (typesetter.draw("Hg", anchor) for anchor in "ns")
    assert below.top >= 0 >= above.top + len(above.rows)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("中文", r"\u4e2d\u6587"),
        ("🦀", r"\U0001f980"),
        ("\u05d0", r"\u05d0"),
        ("a\u200bb", r"a\u200bb"),
        ("\udc80\0", r"\udc80\x00"),
        ("a\nb\tc", "a b c"),
        ("u\u0308", "ü"),
    ],
    ids=["Chinese", "emoji", "right to left", "invisible", "invalid", "line break", "decomposed"],
)
def test_character_that_cannot_be_drawn_is_replaced(typesetter, text, shown):
    assert typesetter.draw(text, "e") == typesetter.draw(shown, "e")


def test_arrow_is_replaced_only_if_the_font_lacks_it(typesetter):
    limited = Typesetter(Typeface(read_font("cmss10.ttf")), 12)
    assert limited.draw("→", "w") == limited.draw("->", "w")
    assert typesetter.draw("→", "w") != typesetter.draw("->", "w")


def test_combining_mark_is_drawn_above_its_letter(typesetter):
    assert typesetter.measure("q\u0308") == typesetter.measure("q")
    assert typesetter.draw("q\u0308", "w").top < typesetter.draw("q", "w").top


def test_glyphs_are_rasterized_on_demand_and_their_number_is_bounded(monkeypatch):
    monkeypatch.setattr(typesetting, "MAX_CACHED_CHARACTERS", 5)
    typesetter = Typesetter(Typeface(read_font()), 12)
    typesetter.measure(string.digits)
    assert typesetter._glyph.cache_info().currsize == 0
    typesetter.draw(string.digits, "w")
    assert typesetter._glyph.cache_info().currsize == 5


def test_host_without_a_usable_font_has_no_typesetter(font_directory):
    (font_directory / "DejaVuSans.ttf").write_bytes(read_font()[:100_000])
    (font_directory / "Empty.ttf").touch()
    (font_directory / "Symbols.ttf").write_bytes(read_font("STIXSizOneSymReg.ttf"))
    assert find_typesetter(FONTS["body"]) is None
    with pytest.raises(GlassraftError, match="no font was found"):
        png.measure_text("n1", "body")


@pytest.mark.parametrize("name", ["DejaVuSansMono-Bold.ttf", "Unknown.TTF"])
def test_one_font_serves_every_style(font_directory, name):
    (font_directory / name).write_bytes(read_font())
    assert all(find_typesetter(font) for font in FONTS.values())


def test_unknown_fonts_are_matched_to_styles_by_name(font_directory):
    (font_directory / "OtherSans-Regular.ttf").write_bytes(read_font())
    (font_directory / "OtherMono.ttf").write_bytes(read_font("DejaVuSansMono.ttf"))
    (font_directory / "OtherSans-Bold.ttf").write_bytes(read_font("DejaVuSans-Bold.ttf"))
    sans, mono, bold = (load_typeface(*style) for style in (("sans", False), ("mono", False), ("sans", True)))
    assert sans.advance_width("i") < bold.advance_width("i") < mono.advance_width("i")


@pytest.mark.usefixtures("png_fonts")
def test_width_is_proportional_to_the_scale():
    single, double = (find_typesetter(Font("sans", 12), scale).measure("leader") for scale in (1, 2))
    assert double == pytest.approx(2 * single)


@pytest.mark.parametrize("seed", range(5))
def test_damaged_font_is_rejected_or_draws_without_an_error(seed):
    rng, data = random.Random(seed), bytearray(read_font("cmss10.ttf"))
    for _ in range(200):
        data[rng.randrange(300, len(data))] = rng.randrange(256)
    try:
        typeface = Typeface(bytes(data))
    except UnreadableFontError:
        return
    assert Typesetter(typeface, 12).draw(string.printable, "w").rows
