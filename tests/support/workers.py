"""Workers at work in threads of the test's own process."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import ModuleType

from glassraft import Task, Worker
from glassraft.tasks.registry import TASKS


def tasks_of(*modules: ModuleType) -> dict[str, Task]:
    """The tasks of these modules, by name, as a worker is given them."""
    names = {module.__name__ for module in modules}
    return {name: each for name, each in TASKS.items() if each.function.__module__ in names}


@contextmanager
def at_work(*workers: Worker, grace_s: float = 10.0) -> Iterator[None]:
    """They take jobs until the end of the block; what still runs then is given back."""
    threads = [threading.Thread(target=each.run, args=(grace_s,), name=each.name) for each in workers]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        for worker in workers:
            worker.stop_now()
        for thread in threads:
            thread.join(30)
            assert not thread.is_alive()
