"""Reading a scenario from a file, simulating it as a recorded run, and saving the score of one that has a goal."""

from collections.abc import Iterable
from pathlib import Path

from glassraft.errors import ConfigError
from glassraft.gui.lesson_catalog import read_lessons
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import load_numbering
from glassraft.playground.challenge_goals import evaluate_challenge
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.job_name_mapping import ScenarioWithJobNames
from glassraft.simulation.scenario import run_transcript, split_by_cluster
from glassraft.util import text_file_decoding
from glassraft.util.entry_script_paths import SCRIPTS_DIR


def read_scenario(file: Path, part: int) -> tuple[str, str]:
    """Return the title and script of cluster number `part` in a scenario file. Raises `GlassraftError`.

    Both refer to lessons by the numbers that learners see, because a window shows the script's comments.
    """
    lessons, scenarios = read_lessons(file), split_by_cluster(text_file_decoding.read_text(file))
    if not lessons:
        raise ConfigError(f"{file} is not a scenario file: it needs a line such as `cluster 3`")
    if not 1 <= part <= len(lessons):
        raise ConfigError(f"{file} has no part {part}; its parts are 1 to {len(lessons)}")
    numbering = load_numbering(SCRIPTS_DIR / "lessons")
    return numbering.renumber(lessons[part - 1].title), numbering.renumber(scenarios[part - 1])


def record_scenario(script: str, directory: Path) -> None:
    """Simulate a script, and leave the event files of its nodes in `directory`. Raises `GlassraftError`."""
    scenario = ScenarioWithJobNames(directory)
    run_transcript(script, scenario)
    scenario.replace_job_ids_in_event_files()


def save_best_score(progress: LearnerProgress, file: Path, part: int, steps: Iterable[HistoryStep]) -> None:
    """Save the fewest moves with which any of `steps` reached the goal of a scenario, if that is a new record.

    A solution that came in a link is not the learner's own, and does not count.
    """
    game = f"{file.stem} {part}"
    reached = [_count_winning_moves(step) for step in steps if not _was_solved_in_link(step)]
    if moves := [each for each in reached if each is not None]:
        progress.reload()
        best = progress.best_score(game)
        if best is None or min(moves) < best:
            progress.save_record_fields(game, best=min(moves))


def _count_winning_moves(step: HistoryStep) -> int | None:
    status = evaluate_challenge(step)
    return None if status is None else status.winning_moves


def _was_solved_in_link(step: HistoryStep) -> bool:
    linked = [each for each in step.path_from_root if each.is_from_link]
    return bool(linked) and _count_winning_moves(linked[-1]) is not None
