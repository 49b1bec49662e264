"""The page of licences for everything that the site distributes."""

from importlib import metadata
from pathlib import Path
from typing import Final

import glassraft
from glassraft.errors import GlassraftError
from glassraft.site.npm_packages import NpmPackages
from glassraft.util.entry_script_paths import IS_INSTALLED_PACKAGE, SCRIPTS_DIR

LICENCE_TEXTS: Final = Path(__file__).with_name("licences")
"""The licences that the npm packages do not include: those of Pyodide, Python, their libraries and the manual."""


def format_licences(packages: NpmPackages) -> bytes:
    """Return the text of licences.txt."""
    version, python_version = packages.version("pyodide"), packages.pyodide_info["python"]
    sections = {
        f"Glassraft {glassraft.__version__}": _read_own_licence(),
        f"Pyodide {version}": (
            f"The source code is available at https://github.com/pyodide/pyodide, under the tag {version}.\n\n"
            + (LICENCE_TEXTS / "MPL-2.0.txt").read_text(encoding="utf-8")
        ),
        "Libraries that are linked into Pyodide": (LICENCE_TEXTS / "Pyodide-libraries.txt").read_text(encoding="utf-8"),
        f"Python {python_version}, as included in Pyodide": (
            "For this site, unused modules were removed from the standard library, and the others were compiled.\n\n"
            + read_python_licence(python_version)
        ),
        "The scripts, styles and icons of the manual": (LICENCE_TEXTS / "Manual.txt").read_text(encoding="utf-8"),
    }
    for name in packages.editor_packages():
        licence = packages.directory / "node_modules" / name / "LICENSE"
        sections[f"{name} {packages.version(name)}, part of the editor"] = licence.read_text(encoding="utf-8")
    return "\n\n".join(f"{'=' * 79}\n{title}\n{'=' * 79}\n\n{text}" for title, text in sections.items()).encode()


def read_python_licence(version: str) -> str:
    """Return the licence of a Python version such as "3.14.2".

    Raises:
        GlassraftError: There is no copy for this minor version, because Pyodide has been updated without it.
    """
    file = LICENCE_TEXTS / f"Python-{'.'.join(version.split('.')[:2])}.txt"
    if not file.is_file():
        raise GlassraftError(
            f"cannot build the site: Pyodide includes Python {version}, whose licence is missing; "
            f"copy LICENSE and the notices in Doc/license.rst of that release to {file}"
        )
    return file.read_text(encoding="utf-8")


def _read_own_licence() -> str:
    if IS_INSTALLED_PACKAGE:
        return metadata.distribution("glassraft").read_text("licenses/LICENSE") or "MIT License\n"
    return (SCRIPTS_DIR / "LICENSE").read_text(encoding="utf-8")
