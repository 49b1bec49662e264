"""Sphinx configuration. Build the site with `python -m docs`.

The source directory is the repository root, so a relative link means the same in the repository and on the site.
"""

import re
import sys
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx

DOCS = Path(__file__).resolve().parent
sys.path[:0] = [str(DOCS.parent), str(DOCS / "_ext")]

import glassraft  # noqa: E402

project = "Glassraft"
release = glassraft.__version__

extensions = ["myst_parser", "cli_reference", "source_links", "table_labels"]

root_doc = "docs/index"
include_patterns = ["README.md", "CONTRIBUTING.md", "docs/**.md", "glassraft/**.md", "logs/README.md"]
exclude_patterns = [".*", "build", "data"]

myst_heading_anchors = 4
highlight_language = "text"

html_theme = "furo"
html_title = "Glassraft"
html_favicon = "../glassraft/site/static/logo.svg"
html_show_copyright = False
html_search_scorer = str(DOCS / "_ext" / "search_scorer.js")
html_static_path = ["_static"]
html_css_files = ["site.css"]
templates_path = ["_templates"]
html_additional_pages = {"index": "redirect.html"}  # The front page is docs/index.html.

PAGES_OUTSIDE_NAVIGATION = (
    *("README", "logs/README"),
    *("CONTRIBUTING", "glassraft/README", "docs/decisions", "docs/correctness", "docs/performance"),
)
"""Pages that other pages link to, but that the sidebar omits. The second line is for Glassraft's developers."""


def mark_orphan(app: Sphinx, _doctree: object) -> None:
    if app.env.docname in PAGES_OUTSIDE_NAVIGATION:
        app.env.metadata[app.env.docname]["orphan"] = ""


def reveal_navigation(_app: Sphinx, _page: str, source: list[str]) -> None:
    """Uncomment a page's toctrees. They are in a comment because GitHub would show them as code."""
    source[0] = re.sub(r"^<!-- navigation\b.*?\n(.*?)^-->", r"\1", source[0], flags=re.DOTALL | re.MULTILINE)


def improve_accessibility(_app: Sphinx, _page: str, _template: str, context: dict[str, Any], _doctree: object) -> None:
    """Give the sidebar's headings a level, and let a keyboard reach the code and the tables that may scroll."""
    navigation = context["furo_navigation_tree"]
    context["furo_navigation_tree"] = navigation.replace('role="heading"', 'role="heading" aria-level="2"')
    if "body" in context:
        context["body"] = re.sub(r'<(pre\b|div(?= class="table-wrapper))', r'<\1 tabindex="0"', context["body"])


def setup(app: Sphinx) -> None:
    app.connect("html-page-context", improve_accessibility, priority=900)  # Furo creates its sidebar at 500.
    app.connect("source-read", reveal_navigation)
    app.connect("doctree-read", mark_orphan)
