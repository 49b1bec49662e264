"""The dashboard's pages, as one Flask blueprint. They are plain HTML with forms, and work without JavaScript.

Read layout.py first: it has the blueprint and what all pages share. Each other module adds the routes of one subject.
Names are always passed in the query string, because a name such as "a/../b" cannot be a segment of a path.
"""

from glassraft.web.pages import cluster, jobs, queues, schedules, tasks  # noqa: F401 (they add the routes)
from glassraft.web.pages.layout import blueprint

__all__ = ["blueprint"]
