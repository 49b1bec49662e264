"""Assembly of the static site.

    index.html      the page, and the only file that a browser has to check for changes
    app-HASH/       the files of static/, CodeMirror, the first pictures and the archive of Glassraft
    python-HASH/    Pyodide, which changes much less often
    docs/           the documentation site
    licences.txt

Each HASH is computed from the directory's contents. Its files can therefore be cached for ever, and a page never gets a
file of another build.
"""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Collection
from importlib import metadata
from pathlib import Path
from typing import Final

import glassraft
from glassraft.errors import GlassraftError
from glassraft.site.build_cache import Files, hash_files, move_into, read_files, write_files
from glassraft.site.first_picture import render_first_pictures, render_lesson_pictures
from glassraft.site.npm_packages import NpmPackages
from glassraft.site.python_archives import APP_DIRECTORY, LAB_SOLUTIONS, build_app_archive, build_runtime
from glassraft.util.entry_script_paths import IS_INSTALLED_PACKAGE, SCRIPTS_DIR

STATIC_DIRECTORY: Final = Path(__file__).with_name("static")

CONTENT_SECURITY_POLICY: Final = (
    "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self' 'unsafe-inline'; "
    "img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'none'"
)
"""Allows nothing from other hosts and no inline scripts. CodeMirror needs inline styles."""

_ADDRESS_ATTRIBUTE: Final = re.compile(r'\b(src|srcset|href)="(?:\./)?([^"]+)"')


_NOTICE_HEAD: Final = b"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>Glassraft manual</title>
"""

PAGE_WITHOUT_DOCUMENTATION: Final = (
    _NOTICE_HEAD
    + b"""\
<p>This copy of the site was built without the manual. You can find it in the <code>docs</code> directory of Glassraft.
<p><a href="../">Back to the lessons</a>
"""
)

PAGE_WITHOUT_SOLUTION: Final = _NOTICE_HEAD + b"<p>This copy of the site was built without the lab's solutions.\n"

SOLUTION_PAGE_PREFIXES: Final = tuple(f"docs/source/{path}" for path in (*LAB_SOLUTIONS, "tests/lab/"))
"""The manual shows each source file that it links to. The lab's tests contain solutions too."""


LICENCE_TEXTS: Final = Path(__file__).with_name("licences")
"""The licences that the npm packages do not include: those of Pyodide, Python, their libraries and the manual."""


FILE_LIST: Final = ".glassraft-site.json"


def build_site(
    directory: Path,
    *,
    docs: bool = True,
    compiles: bool = True,
    pictured_lessons: Collection[int] | None = None,
    solutions: bool = True,
) -> None:
    """Build the site in `directory`, which must be new, empty or the result of an earlier build.

    Args:
        directory: The directory to which the site is written.
        docs: Whether to include the documentation site.
        compiles: Whether to ship bytecode. Source code starts more slowly, but tracebacks show its lines.
        pictured_lessons: The IDs of the lessons that are shown while Python loads, or None for all lessons.
        solutions: Whether to include the lab's solutions, on its page and among the manual's source files.

    Raises:
        GlassraftError: The directory contains other files, Node.js is missing, or a step of the build failed.
    """
    read_previous_files(directory)  # Reject an unsuitable directory before the slow steps.
    packages = NpmPackages.install()
    runtime = build_runtime(packages, compiles=compiles)
    runtime_directory = f"python-{hash_files(runtime)}"

    app = {name: content for name, content in read_files(STATIC_DIRECTORY, "**/*").items() if name[0] != "."}
    page = app.pop("index.html").decode()
    app |= render_first_pictures() | move_into("lessons", render_lesson_pictures(pictured_lessons))
    app["vendor/codemirror.js"] = packages.bundle_editor()
    app["glassraft.pack"] = build_app_archive(packages, compiles=compiles, solutions=solutions)
    app["python_files.js"] = _describe_python_files(packages, runtime_directory, runtime, app["glassraft.pack"])
    app_directory = f"app-{hash_files(app)}"

    files = move_into(runtime_directory, runtime) | move_into(app_directory, app)
    files["index.html"] = _finish_page(page, app_directory, app).encode()
    files |= move_into("docs", build_documentation() if docs else {"index.html": PAGE_WITHOUT_DOCUMENTATION})
    if not solutions:
        files |= {name: PAGE_WITHOUT_SOLUTION for name in files if name.startswith(SOLUTION_PAGE_PREFIXES)}
    files["licences.txt"] = format_licences(packages)
    files[".nojekyll"] = b""  # Without it, GitHub Pages omits the manual's _static/ when it publishes a branch.
    write_site(directory, files)


def _describe_python_files(packages: NpmPackages, runtime_directory: str, runtime: Files, archive: bytes) -> bytes:
    """Return the module from which static/load_python.js learns what to download."""
    sizes = {f"../{runtime_directory}/{name}": len(runtime[name]) for name in ("pyodide.asm.wasm", "python_stdlib.zip")}
    description = {
        "runtime": f"../{runtime_directory}/",
        "archive": "glassraft.pack",
        "sizes": sizes | {"glassraft.pack": len(archive)},
        "appDirectory": f"/{APP_DIRECTORY}",
        "lockFile": {"info": packages.pyodide_info, "packages": {}},
    }
    return f"export default {json.dumps(description, indent=2)};\n".encode()


def _finish_page(page: str, app_directory: str, app: Files) -> str:
    """Point the page's addresses at the app's directory, and add the Content-Security-Policy."""

    def relocate(match: re.Match[str]) -> str:
        return f'{match[1]}="{app_directory}/{match[2]}"' if match[2] in app else match[0]

    # The policy is in the page because static hosts such as GitHub Pages cannot send custom headers.
    policy = f'<meta http-equiv="Content-Security-Policy" content="{CONTENT_SECURITY_POLICY}">'
    page = re.sub(r"<meta charset[^>]*>", lambda charset: f"{charset[0]}\n{policy}", page, count=1)
    return _ADDRESS_ATTRIBUTE.sub(relocate, page)


def build_documentation() -> Files:
    """Return the files of the manual, whose pages link back to the parent directory.

    If this Python lacks Sphinx, `python -m docs` installs it in the virtual environment of the tests.

    Raises:
        GlassraftError: Glassraft does not run from a checkout, or Sphinx reported a warning or an error.
    """
    if not (SCRIPTS_DIR / "docs" / "conf.py").is_file():
        raise GlassraftError("cannot build the manual: it needs a checkout of Glassraft; use one, or add --no-docs")
    with tempfile.TemporaryDirectory() as output:
        command = [sys.executable, "-m", "docs", "--output", output, "--html-define", "parent_site=1"]
        if subprocess.call(command, cwd=SCRIPTS_DIR) != 0:
            raise GlassraftError("cannot build the manual: correct the problem reported above, or add --no-docs")
        return {name: content for name, content in read_files(Path(output), "**/*").items() if name[0] != "."}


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


def read_previous_files(directory: Path) -> set[str]:
    """Return the files that the last build wrote.

    Raises:
        GlassraftError: The directory exists, and is neither empty nor the result of a build.
    """
    remedy = "choose a new or empty directory"
    if directory.exists() and not directory.is_dir():
        raise GlassraftError(f"cannot build the site in {directory}: it is not a directory; {remedy}")
    if not (directory / FILE_LIST).exists():
        # Hidden files are allowed, so that the directory can be a Git work tree.
        if directory.exists() and any(not path.name.startswith(".") for path in directory.iterdir()):
            raise GlassraftError(f"cannot build the site in {directory}: it contains other files; {remedy}")
        return set()
    try:
        names = json.loads((directory / FILE_LIST).read_bytes())
    except ValueError:
        names = None
    if not isinstance(names, list) or not all(isinstance(name, str) and _is_inside(directory, name) for name in names):
        raise GlassraftError(f"cannot build the site in {directory}: {FILE_LIST} in it is damaged; {remedy}")
    return set(names)


def write_site(directory: Path, files: Files) -> None:
    """Replace the previous build in `directory` with `files`. Raise `GlassraftError` rather than overwrite others.

    The directory contains a list of the files of the last build. A new build deletes only files on that list.
    """
    previous = read_previous_files(directory)
    for name in files.keys() - previous:
        path = directory / name
        is_free = not path.exists() or (path.is_file() and path.read_bytes() == files[name])
        if not is_free or not _is_inside(directory, name):
            raise GlassraftError(f"cannot write {path}: it is not part of an earlier build; move it away")
    _write_file_list(directory, previous | files.keys())  # If this build is interrupted, the next one can clean up.
    # The page comes last, so that a visitor never gets a page whose files are missing.
    write_files(directory, dict(sorted(files.items(), key=lambda item: item[0] == "index.html")))
    for name in previous - files.keys():
        (directory / name).unlink(missing_ok=True)
        for parent in Path(name).parents[:-1]:
            with contextlib.suppress(OSError):
                (directory / parent).rmdir()  # This fails unless the directory is empty.
    _write_file_list(directory, files.keys())


def _is_inside(directory: Path, name: str) -> bool:
    return directory.resolve() in (directory / name).resolve().parents


def _write_file_list(directory: Path, names: Collection[str]) -> None:
    write_files(directory, {FILE_LIST: json.dumps(sorted(names), indent=0).encode()})
