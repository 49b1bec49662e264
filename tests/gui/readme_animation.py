"""Render the README's animation: a leader and a worker die, and the job survives both.

    python -m tests.gui.readme_animation --out docs

This is a script, not a test. It records five real nodes and two workers, needs no display, and takes its fonts from
matplotlib.
"""

import argparse
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

import matplotlib as mpl
from PIL import Image

from glassraft.client.client import JobQueue
from glassraft.evaluation.harness.cli_options import add_out_option
from glassraft.gui.controllers.node_processes import NodeProcessControls
from glassraft.gui.controllers.sample_jobs import SINGLE_JOB
from glassraft.gui.drawing import typeface
from glassraft.gui.drawing.layout import simplify_layout
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.event_sources.base import WorkerStatus
from glassraft.gui.view_state import LEGEND_PARTS
from tests.gui.frame_renderer import measure_text, render_panel
from tests.gui.recordings import record
from tests.gui.simulated_viewing import watch_submission
from tests.support.live_cluster import Cluster, eventually

FILE_NAME = "job-survives.gif"
SIZE = 1200, 680
FRAME_S = 0.1
BEFORE_SUBMISSION_S = 1.0
JOB_DURATION_S = 14
UNUSED_END_S = 1.0
LAST_FRAME_S = 3.0
PALETTE_SAMPLE_COUNT = 12


def kill_leader_and_worker(statuses: list[WorkerStatus], cluster: Cluster, queue: JobQueue) -> None:
    """Submit a job, and kill the leader and then its worker. Add what the launcher reports to `statuses`."""
    cluster.supervisor.workers.start_all()
    with closing(NodeProcessControls(cluster.supervisor)) as controls:
        eventually(lambda: len(queue.workers.list()) == 2, 30)
        time.sleep(3)
        statuses += controls.take_worker_changes()
        [job] = queue.submit_many([{**SINGLE_JOB, "args": [JOB_DURATION_S]}])
        time.sleep(5)
        cluster.kill(cluster.leader().id)
        time.sleep(8)  # The window replays the election.
        controls.perform_worker_operation("kill", job.refresh()["worker"])
        statuses += eventually(controls.take_worker_changes)
        job.result(60)
        time.sleep(4)


def render_frames(recording: Path, workers: Sequence[WorkerStatus]) -> Iterator[Image.Image]:
    """Yield the frames of the simple view from just before the submission until the job has succeeded."""
    viewing = watch_submission(BEFORE_SUBMISSION_S, recording, workers)
    viewing.view.shows_details = False
    viewing.view.revealed = set(LEGEND_PARTS)
    duration_s = viewing.events[-1]["ts"] - viewing.now - UNUSED_END_S
    shown = ("header", "cluster", "logs", "tabs", "queue")
    boxes = simplify_layout(viewing.panel_boxes(SIZE), len(viewing.present.node_ids), shown=shown, is_lesson=False)
    for number, _ in enumerate(viewing.frames(duration_s, FRAME_S / 4)):
        if number % 4:
            continue
        frame = Image.new("RGB", SIZE, LIGHT_THEME.window)
        for name, box in boxes.items():
            panel = render_panel(box, LIGHT_THEME.window, viewing.draw(name, box, measure_text))
            frame.paste(panel, (round(box.x0), round(box.y0)))
        yield frame


def save_gif(frames: Sequence[Image.Image], file: Path) -> None:
    """Write the frames with one palette and no dithering, so that only the pixels that change take space."""
    samples = frames[:: max(1, len(frames) // PALETTE_SAMPLE_COUNT)]
    sheet = Image.new("RGB", (SIZE[0], SIZE[1] * len(samples)))
    for row, frame in enumerate(samples):
        sheet.paste(frame, (0, SIZE[1] * row))
    palette = sheet.quantize(255, Image.Quantize.MEDIANCUT)
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    durations_ms = [round(1000 * FRAME_S)] * len(rest) + [round(1000 * LAST_FRAME_S)]
    first.save(file, save_all=True, append_images=rest, duration=durations_ms, loop=0, optimize=True)


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_out_option(parser)
    output = parser.parse_args(arguments).out / FILE_NAME
    output.parent.mkdir(parents=True, exist_ok=True)
    typeface.FONT_DIRECTORIES = (mpl.get_data_path(),)  # type: ignore[misc, assignment]
    with tempfile.TemporaryDirectory() as directory:
        workers: list[WorkerStatus] = []
        record(partial(kill_leader_and_worker, workers), Path(directory))
        frames = list(render_frames(Path(directory), workers))
    save_gif(frames, output)
    print(f"{output}: {len(frames)} frames, {output.stat().st_size // 1000} kB")


if __name__ == "__main__":
    main()
