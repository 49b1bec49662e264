"""A queue with something to show on every page of the dashboard, under names that the test chooses."""

from urllib.parse import urlencode

from glassraft import JobQueue

MARKUP = "<img src=x onerror=alert(1)>\"'&amp;"
"""A name that changes a page, or opens a dialog, unless it is escaped."""


def add_dead_job(queue: JobQueue, task: str, *args: object, queue_name: str = "default", error: str = "") -> str:
    """Submit a job, claim it and report its failure. The queue must have no other ready job."""
    error = error or "ValueError: no such order"
    job = queue.submit(task, *args, queue=queue_name, max_attempts=1)
    (claimed,) = queue.take("worker", [queue_name])
    traceback = f'Traceback (most recent call last):\n  File "shop.py", line 7, in charge\n{error}\n'
    queue.fail(claimed["id"], claimed["token"], error, traceback)
    return str(job)


def fill_queue(queue: JobQueue, name: str, text: str) -> dict[str, str]:
    """Add a job in each state, a schedule and a worker, and return the addresses of all pages by a short label.

    `name` is used for every name, and `text` for every argument, result and error.
    """
    jobs = {"dead": add_dead_job(queue, name, text, queue_name=name, error=f"ValueError: {text}")}
    batch = queue.batch(name)

    def submit(**options: object) -> str:
        return str(queue.submit(name, text, kwargs={name: text}, queue=name, tags=[name], partition=name, **options))

    for state in ("succeeded", "running"):
        jobs[state] = submit(batch=name)
        (claimed,) = queue.take(name, [name], lease=3_600, about={"host": name, "slots": 2, "running": 1})
        if state == "succeeded":
            queue.complete(claimed["id"], claimed["token"], text)
        else:
            queue.extend(name, [(claimed["id"], claimed["token"], 0.4, name)], lease=3_600)
    jobs["ready"] = submit(key=name, timeout="1m", backoff={"delays": [1, 60]}, deadline="2100-01-01 00:00")
    jobs["scheduled"] = submit(delay="1h")
    jobs["waiting"] = submit(after=[jobs["ready"], batch])
    jobs["cancelled"] = submit()
    queue.cancel(jobs["cancelled"])
    queue.set_queue(name, max_running=5, rate=(100, 60))
    queue.schedules.set(name, name, text, queue=name, cron="0 3 * * *")
    queue.schedules.run(name)
    bulk = queue.purge_where(state="cancelled", queue=name, task="another")
    filters = urlencode(dict.fromkeys(("queue", "task", "tag", "partition"), name))
    return {
        **{page: f"/{page}" for page in ("queues", "tasks", "jobs", "schedules", "workers", "nodes")},
        **{f"{state} job": f"/jobs/{id}" for state, id in jobs.items()},
        **{page: f"/{page}?{urlencode({'name': name})}" for page in ("queue", "schedule", "task", "worker")},
        "overview": "/",
        "filtered jobs": f"/jobs?{filters}",
        "confirm one": f"/jobs/{jobs['dead']}/purge",
        "confirm all": f"/matching/cancel?{filters}",
        "bulk": f"/bulk/{bulk}",
    }
