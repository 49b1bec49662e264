"""Tests of Tk's fonts on a scaled Linux desktop, and in a build without Xft."""

import os
import subprocess
import sys
from unittest.mock import Mock

import pytest

from glassraft.gui.drawing.shapes import DisplayList, Text
from tests.support.requirements import import_tkinter_or_skip
from tests.support.scripts import ROOT

tkinter = import_tkinter_or_skip()

from glassraft.gui.tk import canvas, fonts  # noqa: E402

pytestmark = pytest.mark.thorough

MEASURING_SCRIPT = """
from glassraft.gui.tk import canvas, fonts
first, second = canvas.create_root_window(), canvas.create_root_window()
if fonts._has_only_bitmap_fonts(second):
    raise SystemExit
scale = canvas.display_scale(second)
print(scale, fonts.WindowFonts(second, scale).measure_text_width("n1 is the leader", "title"))
"""

FONTCONFIG_TEMPLATE = """<fontconfig>
<include>/etc/fonts/fonts.conf</include>
<match target="pattern"><edit name="dpi" mode="assign"><double>{dpi}</double></edit></match>
</fontconfig>
"""


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("variable", "template"),
    [("XENVIRONMENT", "Xft.dpi: {dpi}\n"), ("FONTCONFIG_FILE", FONTCONFIG_TEMPLATE)],
    ids=["X resource", "fontconfig"],
)
def test_text_and_layout_follow_the_resolution_of_xft(display, tmp_path, variable, template):
    settings = tmp_path / "settings"
    environment = {**os.environ, "DISPLAY": display, variable: str(settings)}
    widths = []
    for dpi in (96, 144, 192):
        settings.write_text(template.format(dpi=dpi))
        command = [sys.executable, "-c", MEASURING_SCRIPT]
        result = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=True)
        if not result.stdout:
            pytest.skip("this Tk was built without Xft")
        scale, width = map(float, result.stdout.split())
        assert scale == dpi / 96
        widths.append(width)
    assert max(widths) < 1.05 * min(widths)


@pytest.mark.parametrize("dpi", [0.0, -96.0, float("nan"), 9600.0, OSError("no Xft")])
def test_missing_or_implausible_resolution_is_ignored(monkeypatch, dpi):
    monkeypatch.setattr(fonts, "_read_xft_dpi", Mock(side_effect=[dpi]))
    root = Mock(winfo_fpixels=lambda distance: 96.0)
    fonts._adopt_xft_resolution(root)
    root.tk.call.assert_not_called()


def test_scale_is_one_if_tk_discards_the_pixel_size_of_fonts(display, monkeypatch):
    """Tk 9.1 gives the default size to a font whose X name has only a size in pixels."""
    monkeypatch.setenv("DISPLAY", display)
    root = canvas.create_root_window()
    try:
        root.tk.eval("""
            rename font real_font
            proc font args {real_font {*}[string map {--100-*- --*-120-} $args]}
        """)
        fonts.prepare_fonts(root)
        assert canvas.display_scale(root) == 1
    finally:
        root.destroy()


@pytest.mark.parametrize(("is_bitmap", "expected"), [(True, "ä -> \\u2211"), (False, "ä → ∑")])
@pytest.mark.usefixtures("font_directory")
def test_host_without_a_font_gets_one_warning_if_tk_lacks_xft(display, monkeypatch, capsys, is_bitmap, expected):
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setattr(fonts, "_has_only_bitmap_fonts", lambda root: is_bitmap)
    fonts._warn_once_about_bitmap_fonts.cache_clear()
    root = canvas.create_root_window()
    try:
        fonts.prepare_fonts(root)
        assert fonts.WindowFonts(root, 1.0).replace_missing_characters("ä → ∑") == expected
    finally:
        root.destroy()
    assert capsys.readouterr().err.count("fonts-dejavu-core") == is_bitmap


@pytest.fixture
def create_painter(display, monkeypatch, png_fonts):
    """Yield a function that returns a painter on a Tk that has, or lacks, scalable fonts."""
    monkeypatch.setenv("DISPLAY", display)
    fonts._warn_once_about_bitmap_fonts.cache_clear()
    root = canvas.create_root_window()

    def create(*, is_bitmap=True, scale=1.0):
        monkeypatch.setattr(fonts, "_has_only_bitmap_fonts", lambda root: is_bitmap)
        fonts.prepare_fonts(root)
        window_fonts = fonts.WindowFonts(root, scale)
        return canvas.CanvasPainter(tkinter.Canvas(root), window_fonts, canvas.ImageCache(root), scale, "#FFFFFF")

    yield create
    root.destroy()


def paint_text(painter, text, **options):
    painter.paint(DisplayList((Text("text", 100, 50, text, "#000000", **options),)))
    return painter._painted["text"]


@pytest.mark.parametrize(("is_bitmap", "kind"), [(True, "image"), (False, "text")])
def test_text_is_an_image_only_if_tk_lacks_scalable_fonts(create_painter, capsys, is_bitmap, kind):
    assert paint_text(create_painter(is_bitmap=is_bitmap), "leader").kind == kind
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("scale", [1.0, 2.0])
def test_text_image_is_anchored_truncated_and_scaled(create_painter, scale):
    painter = create_painter(scale=scale)
    item = paint_text(painter, "H" * 50, anchor="e", max_width=80).item
    left, top, right, bottom = (value / scale for value in painter.canvas.bbox(item))
    assert 20 <= left < 32
    assert right == pytest.approx(100, abs=2)
    assert (top + bottom) / 2 == pytest.approx(50, abs=1)


@pytest.mark.parametrize("text", ["", " ", "W" * 5000], ids=["empty", "blank", "very long"])
def test_text_image_has_a_size_that_the_x_server_accepts(create_painter, text):
    assert 0 < paint_text(create_painter(), text).options["image"].width() <= canvas.MAX_TEXT_IMAGE_WIDTH_PX


def test_text_image_outlives_the_images_of_shapes(create_painter):
    painter = create_painter()
    label = paint_text(painter, "label").options["image"]
    painter._images.clear_shapes()
    assert paint_text(painter, "label", max_width=500).options["image"] is label


def test_changing_text_evicts_only_old_text_images(create_painter, monkeypatch):
    monkeypatch.setattr(canvas, "MAX_CACHED_TEXT_IMAGES", 5)
    painter = create_painter()
    count = len(painter.canvas.image_names())
    label = paint_text(painter, "label").options["image"]
    for tick in range(20):
        paint_text(painter, str(tick))
        assert paint_text(painter, "label").options["image"] is label
    assert len(painter.canvas.image_names()) == count + 5
