"""Loading of the parts of Glassraft that other programs load on first use.

A worker and its job processes run for a long time, during which an upgrade may replace the files. A module that was
loaded then would not match the others.
"""

from contextlib import suppress
from importlib import import_module

import glassraft


def preload_modules() -> None:
    """Load the public API, and the modules that a task or a hook in this process may need later."""
    import_module("glassraft.auth.credentials")
    import_module("glassraft.attempts.shared_event_loop")
    for name in set(glassraft.__all__) - {"BadBackup"}:
        getattr(glassraft, name)
    with suppress(ImportError):  # Only backups need sqlite3, which a worker's Python may lack.
        import_module("glassraft.client.backup")
