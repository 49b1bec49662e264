"""A summary of a simulated run, by which tests check that the browser and the desktop have reached the same state."""

import hashlib
import json
import re
from typing import Final

from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.playground.playground import Playground

_SNAPSHOT_HASH: Final = re.compile(r"(n\d+-\d+-\d+)-[0-9a-f]{12}")
"""A snapshot's ID. It ends with a hash of the file, whose unused bytes differ between versions of SQLite."""


def summarise_run(window: object) -> dict[str, object] | None:
    """Return the step and the clusters of a lesson, the quiz or a broken rule as JSON data, and otherwise None."""
    if isinstance(window, SimulatedLessonWindow):
        guide = window.guide
        return {
            "title": guide.title,
            "step": guide.step_index,
            "is_finished": guide.is_finished,
            "score": list(guide.score),
            "clusters": [_summarise_cluster(guide.playground, window.model)],
        }
    if isinstance(window, CourseWindow) and isinstance(page := window.page, BrokenRuleComparisonPage):
        comparison = page.comparison
        return {
            "title": page.describe(window.texts).title,
            "step": comparison.step_index,
            "is_finished": comparison.next_lesson_step is None,
            "violations": list(comparison.property_violations),
            "clusters": list(
                map(_summarise_cluster, (comparison.broken, comparison.intact), page.displayed_models, strict=False)
            ),
        }
    return None


def _summarise_cluster(playground: Playground, model: ClusterModel) -> dict[str, object]:
    nodes = map(model.node, model.node_ids)
    return {
        "events": _digest([vars(event) for event in playground.events]),
        "transcript": _digest([step.transcript for step in playground.current.path_from_root]),
        "sentences": _digest([sentence.text for sentence in model.sentences]),
        "nodes": [[node.id, node.role, node.term, node.last_index, node.commit_index] for node in nodes],
    }


def _digest(value: object) -> str:
    return hashlib.sha256(_SNAPSHOT_HASH.sub(r"\1", json.dumps(value)).encode()).hexdigest()[:16]
