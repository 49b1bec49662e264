"""Commands that messages suggest, so that people can paste them whatever their paths are called."""

import shlex
import subprocess
import sys


def command_line(*words: object) -> str:
    """The words in one line, quoted where this system's shell needs it: Windows' cmd, or a POSIX shell."""
    texts = [str(word) for word in words]
    return subprocess.list2cmdline(texts) if sys.platform == "win32" else shlex.join(texts)
