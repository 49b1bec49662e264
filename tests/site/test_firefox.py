"""A short visit to the site in Firefox. All other browser tests use Chromium."""

import pytest

from tests.site.visitor import PAUSED_PLAYGROUND
from tests.support.firefox import launch_firefox, wait_for

pytestmark = pytest.mark.lengthy

IS_PAINTED = """[...document.querySelectorAll("#surface canvas")].some(
  (canvas) => canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data.some(Boolean))"""


def test_playground_and_lesson_work_in_firefox(site_url, tmp_path):
    with launch_firefox(tmp_path) as firefox:
        firefox.call("Navigate", url=f"{site_url}#{PAUSED_PLAYGROUND}")
        wait_for(lambda: firefox.evaluate("document.body.dataset.python") in ("ready", "failed"))
        assert firefox.evaluate("document.getElementById('failure')?.textContent") is None
        wait_for(lambda: firefox.evaluate(IS_PAINTED))
        firefox.click(**wait_for(lambda: firefox.evaluate("glassraft.locate('node', 2)")))
        wait_for(lambda: firefox.evaluate("document.activeElement.role === 'menu'"))
        firefox.press("t")
        firefox.press("f")
        wait_for(lambda: "leader" in firefox.evaluate("glassraft.state()")["nodes"][1])

        firefox.call("Navigate", url=f"{site_url}#lesson=6&step=3")
        wait_for(lambda: "n5 appends job y" in firefox.evaluate("document.getElementById('lesson').innerText"))
        assert firefox.evaluate("document.getElementById('failure')?.textContent") is None
