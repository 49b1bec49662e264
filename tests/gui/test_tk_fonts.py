"""Tests of Tk's fonts on a scaled Linux desktop, and in a build without Xft."""

import os
import subprocess
import sys
from unittest.mock import Mock

import pytest

from tests.support.requirements import import_tkinter_or_skip
from tests.support.scripts import ROOT

import_tkinter_or_skip()

from glassraft.gui.tk import canvas, fonts  # noqa: E402

pytestmark = pytest.mark.thorough

MEASURING_SCRIPT = """
from glassraft.gui.tk import canvas, fonts
first, second = canvas.create_root_window(), canvas.create_root_window()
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
        if fonts.BITMAP_FONTS_WARNING in result.stderr:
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
def test_only_bitmap_fonts_cause_replacements_and_one_warning(display, monkeypatch, capsys, is_bitmap, expected):
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setattr(fonts, "_has_only_bitmap_fonts", lambda root: is_bitmap)
    fonts._warn_once_about_bitmap_fonts.cache_clear()
    root = canvas.create_root_window()
    try:
        fonts.prepare_fonts(root)
        assert fonts.WindowFonts(root, 1.0).replace_missing_characters("ä → ∑") == expected
    finally:
        root.destroy()
    assert capsys.readouterr().err.count("conda install") == is_bitmap
