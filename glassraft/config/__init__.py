"""The cluster configuration. `load` reads and validates a config.json and returns a `Config`.

Reading order: model.py defines the settings and file names, and reader.py validates the JSON. docs/config.md
explains each setting.
"""

from glassraft.config.model import Config, Folders, Limits, NodeAddress, Timings, WorkerSettings
from glassraft.config.reader import DEFAULT_PATH, load, parse

__all__ = ["DEFAULT_PATH", "Config", "Folders", "Limits", "NodeAddress", "Timings", "WorkerSettings", "load", "parse"]
