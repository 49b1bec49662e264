"""Render the README's animation: the window while a leader is killed and its successor is elected.

    python -m tests.gui.readme_animation              write docs/election.gif
    python -m tests.gui.readme_animation --record     first replace the recording with a new run of five real nodes

This is a script, not a test. It needs no display, and takes its fonts from matplotlib, so the result depends only on
the code and on the recording in tests/gui/leader_kill.
"""

import argparse
import gzip
import io
import json
import tempfile
import time
from collections.abc import Iterator, Sequence
from functools import lru_cache
from pathlib import Path

import matplotlib as mpl
from PIL import Image

from glassraft.client.client import JobQueue
from glassraft.gui.drawing.layout import Box, simplify_layout
from glassraft.gui.drawing.shapes import DisplayList
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export import png, typeface
from glassraft.gui.state.view_state import LEGEND_PARTS
from tests.gui.simulated_viewing import LEADER_KILL_RECORDING, watch_leader_kill
from tests.support.live_cluster import Cluster, PortAllocator, write_config
from tests.support.scripts import ROOT

OUTPUT = ROOT / "docs" / "election.gif"
SIZE = 1200, 640
FRAME_S = 0.08
BEFORE_KILL_S, AFTER_KILL_S = 2.0, 13.0
LAST_FRAME_S = 2.0
PALETTE_SAMPLE_COUNT = 8

STEP_INTERVAL_S = 1.5
IDLE_AFTER_KILL_S = 8.0
"""Seconds between the kill and the next job, in which the window shows the election and catches up."""


def record() -> None:
    """On five nodes with the settings of config.json, run a job before and after killing the leader."""
    ports = PortAllocator()
    with tempfile.TemporaryDirectory() as directory:
        shipped = json.loads((ROOT / "config.json").read_text(encoding="utf-8"))
        config = write_config(Path(directory), ports.take(5), timings=shipped["timings"], raft=shipped["raft"])
        cluster = Cluster(config)
        try:
            cluster.start()
            with JobQueue(tuple(config.addresses().values())) as queue:
                _run_job(queue)
                time.sleep(BEFORE_KILL_S)
                cluster.kill(cluster.leader().id)
                time.sleep(IDLE_AFTER_KILL_S)
                _run_job(queue)
                time.sleep(BEFORE_KILL_S)
        finally:
            cluster.close()
            ports.close()
        LEADER_KILL_RECORDING.mkdir(exist_ok=True)
        for file in map(config.log_file, config.members()):
            (LEADER_KILL_RECORDING / f"{file.name}.gz").write_bytes(gzip.compress(file.read_bytes(), mtime=0))


def _run_job(queue: JobQueue) -> None:
    """Submit, claim and complete a job, slowly enough to see each entry arrive."""
    queue.submit("nap", 1.0)
    time.sleep(STEP_INTERVAL_S)
    [claim] = queue.take("worker")
    time.sleep(STEP_INTERVAL_S)
    queue.complete(claim["id"], claim["token"])
    time.sleep(STEP_INTERVAL_S)


def render_frames() -> Iterator[Image.Image]:
    """Yield the frames of the simple view from just before the kill until the second job is done."""
    viewing = watch_leader_kill(BEFORE_KILL_S)
    viewing.view.shows_details = False
    viewing.view.revealed = {*LEGEND_PARTS, "lost"}
    shown = ("header", "cluster", "logs", "tabs")
    boxes = simplify_layout(viewing.panel_boxes(SIZE), len(viewing.present.node_ids), shown=shown, is_lesson=False)
    for number, _ in enumerate(viewing.frames(BEFORE_KILL_S + AFTER_KILL_S, FRAME_S / 4)):
        if number % 4:
            continue
        frame = Image.new("RGB", SIZE, LIGHT_THEME.window)
        for name, box in boxes.items():
            shapes = DisplayList(viewing.draw(name, box, png.measure_text).shapes)
            frame.paste(_render_panel(round(box.width), round(box.height), shapes), (round(box.x0), round(box.y0)))
        yield frame


@lru_cache(maxsize=10)
def _render_panel(width: int, height: int, shapes: DisplayList) -> Image.Image:
    data = png.render_png((width, height), LIGHT_THEME.window, [(Box(0, 0, width, height), shapes)])
    return Image.open(io.BytesIO(data))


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


def main() -> None:
    parser = argparse.ArgumentParser(description=f"Render the README's animation, {OUTPUT.relative_to(ROOT)}.")
    parser.add_argument("--record", action="store_true", help="first record a new run of five real nodes")
    if parser.parse_args().record:
        record()
    typeface.FONT_DIRECTORIES = (mpl.get_data_path(),)  # type: ignore[misc, assignment]
    frames = list(render_frames())
    save_gif(frames, OUTPUT)
    print(f"{OUTPUT}: {len(frames)} frames, {OUTPUT.stat().st_size // 1000} kB")


if __name__ == "__main__":
    main()
