"""The directory in which Glassraft keeps what belongs to a user, and not to a project or a cluster."""

import os
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path


def find_state_directory(environment: Mapping[str, str] = os.environ, platform: str = sys.platform) -> Path:
    """Return Glassraft's part of the platform's per-user state directory. It may not exist yet."""
    home = Path(os.path.expanduser("~"))  # Unlike Path.home(), this never raises.
    if platform == "win32":
        base = Path(environment.get("LOCALAPPDATA") or home / "AppData" / "Local")
    elif platform == "darwin":
        base = home / "Library" / "Application Support"
    else:  # The XDG Base Directory Specification requires ignoring a relative path.
        state_home = Path(environment.get("XDG_STATE_HOME", ""))
        base = state_home if state_home.is_absolute() else home / ".local" / "state"
    return (base if base.is_absolute() else Path(tempfile.gettempdir())) / "glassraft"
