"""Build step that copies the top-level scripts into the wheel, so that `glassraft node` can run node.py.

All other packaging settings are in pyproject.toml.

The wheel is not compiled. Compiling with mypyc would save CPU time, but compiled classes cannot have interpreted
subclasses, and compiled constants are fixed. The simulator needs both, to break rules and to vary limits, so users
would run code that differs from the tested code.
"""

import shutil
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py

SCRIPTS = ("node.py", "cluster.py", "visualizer.py", "jobs.py")
LESSON_PLAN_PATH = "docs/lessons.md"
"""Document from which the lesson window shows the teacher's plan."""
GLOSSARY_PATH = "docs/glossary.md"
"""Document from which the lesson window shows the glossary."""
HANDOUT_PATH = "docs/lab.md"
"""Document that `glassraft lab new` copies for a student."""


class BuildWithScripts(build_py):
    """A `build_py` command that also copies the scripts and lessons into glassraft/programs."""

    def run(self) -> None:
        self._remove_previous_build()
        super().run()
        documents = (LESSON_PLAN_PATH, GLOSSARY_PATH, HANDOUT_PATH)
        for name in (*SCRIPTS, *documents, *map(str, Path("lessons").glob("**/*.txt"))):
            target = Path(self.build_lib, "glassraft", "programs", name)
            self.mkpath(str(target.parent))
            self.copy_file(name, str(target))

    def _remove_previous_build(self) -> None:
        """Delete the package's copy in build/, from which setuptools would install files that no longer exist."""
        previous = Path(self.build_lib, "glassraft")
        if previous.exists() and not previous.samefile("glassraft"):
            shutil.rmtree(previous)


setup(cmdclass={"build_py": BuildWithScripts})
