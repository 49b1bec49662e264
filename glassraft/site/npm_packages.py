"""Pyodide and CodeMirror, which npm downloads at the versions and with the hashes in npm/package-lock.json."""

import json
import re
import shutil
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.site.build_cache import Files, cached_directory, read_files, write_files

NPM_PROJECT: Final = Path(__file__).with_name("npm")
MINIMUM_NODE_VERSION: Final = 26
_NODE_REMEDY: Final = (
    f"install Node.js {MINIMUM_NODE_VERSION} or newer with npm, from https://nodejs.org. Only this command needs it"
)


def find_node_problem() -> str | None:
    """Return why Node.js cannot be used for a build and how to install it, or None if it can be used."""
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            return f"cannot build the site: '{program}' is not on the PATH; {_NODE_REMEDY}"
    version = subprocess.run(["node", "--version"], capture_output=True, text=True).stdout.strip()
    major = version.removeprefix("v").partition(".")[0]
    if not major.isdigit() or int(major) < MINIMUM_NODE_VERSION:
        return f"cannot build the site with Node.js {version or 'of an unknown version'}; {_NODE_REMEDY}"
    return None


@dataclass(frozen=True, slots=True)
class NpmPackages:
    """A copy of the directory npm/ in the cache, with its packages installed."""

    directory: Path

    @classmethod
    def install(cls) -> "NpmPackages":
        """Download the packages unless they are cached. Raise `GlassraftError` if Node.js is missing or npm fails."""
        if problem := find_node_problem():
            raise GlassraftError(problem)
        project = read_files(NPM_PROJECT, "*.json", "*.js", "*.mjs")

        def fill(directory: Path) -> None:
            write_files(directory, project)
            arguments = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]
            _run("download Pyodide and CodeMirror", "npm", arguments, directory)

        return cls(cached_directory("npm", project, fill))

    @property
    def pyodide(self) -> Path:
        return self.directory / "node_modules" / "pyodide"

    @property
    def pyodide_info(self) -> dict[str, str]:
        """The header of Pyodide's lock file, which includes the version of Python."""
        return dict(json.loads((self.pyodide / "pyodide-lock.json").read_bytes())["info"])

    @property
    def identity(self) -> Files:
        """An input for cache entries that must be rebuilt if a package or a script in npm/ changes."""
        return {"npm": self.directory.name.encode()}

    def compile_python(self, directory: Path, optimisation: int) -> None:
        """Put a .pyc file for Pyodide next to every .py file. Tracebacks show `directory` as the root directory."""
        _run("compile the Python code", "node", ["compile_python.mjs", directory, str(optimisation)], self.directory)

    def bundle_editor(self) -> bytes:
        """Return CodeMirror as one ES module."""
        return (self._build_editor() / "bundle.js").read_bytes()

    def editor_packages(self) -> list[str]:
        """Return the names of the packages from which the editor is bundled."""
        inputs = (self._build_editor() / "inputs.txt").read_text(encoding="utf-8")
        return sorted(set(re.findall(r"node_modules/((?:@[^/]+/)?[^/]+)/", inputs)))

    def _build_editor(self) -> Path:
        def fill(directory: Path) -> None:
            _run("bundle CodeMirror", "node", ["bundle_editor.mjs", directory], self.directory)

        return cached_directory("editor", self.identity, fill)

    def version(self, package: str) -> str:
        return str(json.loads((self.directory / "node_modules" / package / "package.json").read_bytes())["version"])


def _run(purpose: str, program: str, arguments: Sequence[str | Path], directory: Path) -> None:
    command = [shutil.which(program) or program, *arguments]  # On Windows, npm is npm.cmd.
    result = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, errors="replace")
    if result.returncode != 0:
        output = (result.stdout + result.stderr).strip()[-3000:]
        raise GlassraftError(f"cannot {purpose}: {program} exited with status {result.returncode}:\n{output}")
