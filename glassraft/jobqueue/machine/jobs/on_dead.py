"""What a job's death submits: its `on_dead`, a task that is called with the job's id before its own arguments.

It comes to be in one step with the death. Where it cannot (its queue is full, its key is to be refused), the
job is dead all the same, and its error says why nothing was submitted. Its id is taken from behind: those
in front are the command's own.
"""

import json

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs.submit import Item, submit_items
from glassraft.jobqueue.machine.store import Book, Job, Refusal


def submit_on_dead(book: Book, job: Job) -> str:
    """Submits what the job's death asks for, if anything. Returns why it could not; "" where it could."""
    if job.on_dead is None:
        return ""
    item: Item = json.loads(job.on_dead)
    own = item.get("args", "[]")[1:]
    item["args"] = f'["{ids.to_text(job.id)}"' + ("]" if own == "]" else f",{own}")
    answer = submit_items(book, [item], book.position_from_behind())
    return f"{item['task']} was not submitted: {answer.message}" if isinstance(answer, Refusal) else ""
