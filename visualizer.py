#!/usr/bin/env python3
"""Open a window that shows a running cluster, a recorded run or a simulated scenario.

    python visualizer.py [--config FILE]     attach to the nodes listed in config.json
    python visualizer.py --logs DIR          show the final state and the history of a recorded run
    python visualizer.py --play [FILE]       play a scenario file or a lesson ID on a simulated cluster;
                                             without an argument, list the scenarios
    python visualizer.py --playground        run a simulated cluster, or step through it
    python visualizer.py --logs DIR --at 12.5 --svg FILE    save a screenshot; also with --png and --play
    python visualizer.py --logs DIR --pack FILE             pack the run into one file that --logs can open

This script assembles a window from the parts in glassraft/gui/. Three of them show how it works:

    glassraft/gui/event_sources/live_cluster.py    polls each node over XML-RPC for its new events
    glassraft/gui/model/cluster_model.py           builds the cluster's state from those events
    glassraft/gui/tk/canvas.py                     draws that state with Tk, as shapes from glassraft/gui/scene/

cluster.py opens the same window through `run_window`, and adds controls for its node processes.
examples/minimal_cluster.py is a much smaller launcher and window in one file.
"""

__lazy_modules__ = [
    "glassraft.gui.controllers.node_processes",
    "glassraft.gui.event_sources.live_cluster",
    "glassraft.gui.export.screenshot",
    "glassraft.gui.scenario_files",
    "glassraft.gui.windows.course",
    "glassraft.gui.windows.main",
    "glassraft.gui.windows.playground",
    "glassraft.playground.challenge_goals",
    "glassraft.playground.playground",
]

import glassraft.startup_guard  # noqa: F401  # first, to check that this platform is supported

# isort: split
import argparse
import os
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from glassraft.auth.credentials import load_user_credentials
from glassraft.client.addresses import CLUSTER_ENV_VAR, default_config_path
from glassraft.config import DEFAULT_PATH, Config, load
from glassraft.config.reader import apply_node_count_override
from glassraft.errors import ConfigError, GlassraftError
from glassraft.gui import DisplayMissing
from glassraft.gui.controllers.base import ClusterControls, PendingStart, ReadOnlyClusterControls
from glassraft.gui.controllers.node_processes import AttachedClusterControls
from glassraft.gui.display_options import add_display_options, parse_image_size, theme_from_arguments
from glassraft.gui.drawing.layout import DEFAULT_WINDOW_SIZE
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.event_sources.base import EventSource, RecordedEventSource
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.event_sources.recorded_runs import pack_run_archive
from glassraft.gui.export.screenshot import ScreenshotOptions
from glassraft.gui.export.screenshot import save_screenshot as save
from glassraft.gui.lesson_catalog import LESSONS_CHAPTER_TITLE, CatalogEntry, read_chapters
from glassraft.gui.scenario_files import read_scenario, record_scenario, save_best_score
from glassraft.gui.view_state import DEFAULT_TABS
from glassraft.gui.window_launchers import make_launchers, spawn_window
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.learning.progress import LearnerProgress, default_progress_file
from glassraft.playground.challenge_goals import script_up_to_goal_command
from glassraft.playground.playground import Playground
from glassraft.util import console
from glassraft.util.breakpoints import handle_breakpoints
from glassraft.util.console import quote_command
from glassraft.util.host_process import is_hosted, restoring_settings_of_host
from glassraft.util.secret_hiding import SecretHidingParser

ROOT = Path(__file__).parent

SWITCH_INTERVAL_S = 0.001
"""Thread switch interval. It is below Python's 5 ms, so that event parsing delays drawing less."""

NO_DISPLAY_HINT = "without a display, use --png FILE or --svg FILE to save an image of a run (--logs or --play)"

READ_ONLY_LABEL = "read-only: allow_faults is off"

NICE_INCREMENT = 10
"""Niceness increment of a window that did not start its nodes, which gives nodes on the same host priority."""


def run_window(
    config: Config,
    controls: ClusterControls | None = None,
    sources: EventSource | None = None,
    theme: Theme = LIGHT_THEME,
    *,
    allow_low_rate: bool = True,
    start: PendingStart | None = None,
) -> None:
    """Show a live cluster until the window is closed.

    By default the window polls the configured nodes, and can submit jobs and cut links if the configuration allows
    faults; `sources` and `controls` override that. With `allow_low_rate=False` it follows every event, even if busy
    nodes need the CPU. `start` begins once the window is drawn, and closes it if it fails.

    Raises `DisplayMissing` if no window can be opened, and `KeyboardInterrupt` after Ctrl-C.
    """
    label = config.cluster if config.student_raft else ""
    with ExitStack() as cleanup:
        if controls is None:
            controls = cleanup.enter_context(closing(AttachedClusterControls(config)))
            if not config.allow_faults:
                label = label or READ_ONLY_LABEL
        if sources is None:
            access = load_user_credentials(config)
            sources = LiveClusterEventSource(
                config.nodes,
                config.log_file,
                access,
                allow_low_rate=allow_low_rate,
                find_starting_nodes=tuple if start is None else start.find_starting_nodes,
            )
        title = f"Glassraft: {config.cluster}"
        _show_main_window(
            title, config.members(), controls, sources, label, theme=theme, config=config.path, start=start
        )


def run_recorded(
    directory: Path, label: str = "", *, autoplay: bool = False, theme: Theme = LIGHT_THEME, config: Path = DEFAULT_PATH
) -> None:
    """Show a recorded run until the window is closed. Raises the same errors as `run_window`.

    `config` identifies the cluster that the course window links back to.
    """
    source, label = RecordedEventSource(directory), label or f"recorded in {directory}"
    controls = ReadOnlyClusterControls("this is a recorded run", source.directory)
    _show_main_window(
        f"Glassraft: {label}", source.ids, controls, source, label, autoplay=autoplay, theme=theme, config=config
    )


def run_scenario(
    file: Path,
    part: int,
    export: Callable[..., None] | None = None,
    theme: Theme = LIGHT_THEME,
    config: Path = DEFAULT_PATH,
) -> None:
    """Simulate cluster number `part` of a scenario file and show the run. Raises the same errors as `run_window`.

    If `export` is given, it receives the run instead, with the arguments of `run_recorded`. Otherwise a script
    that has a goal opens as a playground, in which the user tries to reach that goal.
    """
    title, script = read_scenario(file, part)
    setup = script_up_to_goal_command(script)
    if export is None and setup:
        return _open_playground(setup, title, theme=theme, config=config, game=(file, part))
    export = export or partial(run_recorded, theme=theme, config=config)
    with tempfile.TemporaryDirectory() as directory:
        record_scenario(script, Path(directory))
        export(Path(directory), title, autoplay=True)


def _read_bundled_chapters() -> Mapping[str, Sequence[CatalogEntry]]:
    """Return the bundled scenarios by chapter title. Raises `ConfigError` if they are missing."""
    found = read_chapters(ROOT)
    if not found:
        raise ConfigError(f"{ROOT} has no lessons: packed runs do not include them, so run this from a checkout")
    return found


def find_lesson(number: int, part: int) -> CatalogEntry:
    """Return one part of the lesson with an ID. Raises `ConfigError` if the lesson or the part does not exist."""
    lessons = _read_bundled_chapters().get(LESSONS_CHAPTER_TITLE, ())
    parts = [lesson for lesson in lessons if lesson.lesson_number == number]
    if not parts:
        known = {lesson.lesson_number for lesson in lessons}
        firsts, lasts = (sorted(each for each in known if each + step not in known) for step in (-1, 1))
        ranges = ", ".join(f"{first} to {last}" for first, last in zip(firsts, lasts, strict=True))
        raise ConfigError(f"no lesson has the ID {number}; the IDs are {ranges}")
    if not 1 <= part <= len(parts):
        raise ConfigError(f"lesson ID {number} has no part {part}; its parts are 1 to {len(parts)}")
    return parts[part - 1]


def save_screenshot(
    options: ScreenshotOptions, files: Sequence[Path], directory: Path, label: str = "", *, autoplay: bool = False
) -> None:
    """Write a screenshot of a recorded run to each of `files`, without a window. Raises `GlassraftError`."""
    save(directory, label or f"recorded in {directory}", options, files, real_timing=autoplay)


def pack_run(file: Path, directory: Path, label: str = "", *, autoplay: bool = False) -> None:
    """Pack a recorded run into one portable archive. Raises `GlassraftError`."""
    source = RecordedEventSource(directory)
    try:
        pack_run_archive(source.directory, file, ROOT)
    finally:
        source.stop()
    print(f"Open {file} with `{quote_command('python', file)}`, or with {quote_command('--logs', file)}")


def run_playground(
    script: str, part: int = 1, back: int = 0, theme: Theme = LIGHT_THEME, config: Path = DEFAULT_PATH
) -> None:
    """Open a playground. Raises the same errors as `run_window`.

    `script` is a number of nodes or the path of a scenario file. The last `back` steps of a script are undone.
    """
    if script.isdecimal():
        _open_playground(int(script), theme=theme, config=config)
    else:
        _open_playground(read_scenario(Path(script), part)[1], back=back, theme=theme, config=config)


def _open_playground(
    script: str | int,
    label: str = "",
    back: int = 0,
    *,
    theme: Theme,
    config: Path,
    game: tuple[Path, int] | None = None,
) -> None:
    """Run a playground window. If `game` is the file and part of a scenario with a goal, save the best score."""
    playground = Playground.with_node_count(script) if isinstance(script, int) else Playground.from_script(script)
    for _ in range(back):
        playground.undo()
    try:
        window, progress = (
            PlaygroundWindow(playground, make_launchers(config), label, theme, autoplay=isinstance(script, int)),
            LearnerProgress(default_progress_file()),
        )
        window.use_saved_view(progress)
        window.run()
        if game is not None:
            save_best_score(progress, *game, playground.steps)
    finally:
        playground.close()


def list_scenarios() -> None:
    """Print the bundled scenarios by chapter. Raises `ConfigError` if they are missing."""
    lines = []
    for chapter, lessons in _read_bundled_chapters().items():
        lines += ["", chapter, ""]
        for title, file, part, _ in lessons:
            name = title.replace("Lesson", "ID", 1) if title.startswith("Lesson ") else title
            lines += [f"  {name}", f"      {file.relative_to(ROOT)}" + (f" --part {part}" if part > 1 else "")]
    print("\n".join(lines[1:]))


def run_course(theme: Theme = LIGHT_THEME, config: Path = DEFAULT_PATH) -> None:
    """Show the course window until it is closed. Raises the same errors as `run_window`."""
    _read_bundled_chapters()
    CourseWindow(
        ROOT, LearnerProgress(default_progress_file()), make_launchers(config), partial(spawn_window, config), theme
    ).run()


def _show_main_window(
    title: str,
    members: tuple[int, ...],
    controls: ClusterControls,
    source: EventSource,
    label: str = "",
    *,
    autoplay: bool = False,
    theme: Theme,
    config: Path,
    start: PendingStart | None = None,
) -> None:
    interval = sys.getswitchinterval()
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    try:
        launchers = make_launchers(config)
        window = MainWindow(title, members, controls, source, label, launchers, autoplay=autoplay, theme=theme)
        window.use_saved_view(LearnerProgress(default_progress_file()))
        if start is not None:
            window.follow_start(start)
        window.run()
    finally:
        sys.setswitchinterval(interval)


def _add_export_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that write a run from `--logs` or `--play` to a file instead of showing it."""
    outputs = parser.add_argument_group("exporting a run from --logs or --play (no display needed)")
    outputs.add_argument("--svg", type=Path, metavar="FILE", help="save an SVG image; needs no installed font")
    outputs.add_argument("--png", type=Path, metavar="FILE", help="save a PNG image")
    outputs.add_argument(
        "--at", type=float, metavar="S", help="the time to show, in seconds from the start (default: the end)"
    )
    outputs.add_argument(
        "--size",
        type=parse_image_size,
        default=DEFAULT_WINDOW_SIZE,
        metavar="WxH",
        help="image size in pixels (default: 1360x860)",
    )
    outputs.add_argument(
        "--tab", choices=[name for name, _ in DEFAULT_TABS], default="story", help="the tab to show (default: story)"
    )
    outputs.add_argument(
        "--pack", type=Path, metavar="FILE", help="pack the run and the visualizer into one runnable file"
    )


def _resolve_scenario(file: Path, part: int) -> tuple[Path, int]:
    """Return the file and part for the argument of `--play`, which is a path or a lesson ID."""
    if not str(file).isdecimal() or file.exists():
        return file, part
    lesson = find_lesson(int(str(file)), part)
    return lesson.file, lesson.part


def _make_exporter(arguments: argparse.Namespace, parser: argparse.ArgumentParser) -> Callable[..., None] | None:
    """Validate the export options and return the function that writes the run, or None to show it in a window."""
    requested = {".svg": arguments.svg, ".png": arguments.png}
    files = [file for file in requested.values() if file is not None]
    for suffix, file in requested.items():
        if file is not None and file.suffix.lower() != suffix:
            parser.error(f"--{suffix[1:]} {file}: the file name must end in {suffix}")
    if arguments.at is not None and not files:
        parser.error("--at sets the time of an image, so it requires --svg or --png")
    if not files and arguments.pack is None:
        return None
    if arguments.large:
        parser.error("--large applies only to windows; use --size for a larger image")
    if arguments.logs is None and arguments.play in (None, Path()):
        parser.error("exporting requires a finished run; specify one with --logs or --play")
    if arguments.pack is not None:
        if files:
            parser.error("--pack cannot be combined with --svg or --png; run the command once for each")
        return partial(pack_run, arguments.pack)
    options = ScreenshotOptions(arguments.at, arguments.size, theme_from_arguments(arguments), arguments.tab)
    return partial(save_screenshot, options, files)


@console.with_console_error_handling
@restoring_settings_of_host()
def main() -> int:
    """Run the command. Return 0 on success, 1 without a display, and 2 for invalid arguments or files."""
    parser = SecretHidingParser(description="Show a running, recorded or simulated Glassraft cluster in a window.")
    parser.add_argument(
        "--config",
        type=Path,
        default=default_config_path(),
        metavar="FILE",
        help=f"config file of the running cluster to show (default: ${CLUSTER_ENV_VAR}, or else config.json)",
    )
    parser.add_argument(
        "--logs",
        type=Path,
        metavar="DIR",
        help="show a recorded run: a directory of node-N.jsonl files, or a packed run",
    )
    parser.add_argument(
        "--play",
        type=Path,
        nargs="?",
        const=Path(),
        metavar="FILE|ID",
        help="play a scenario file or the lesson with this ID; without an argument, list them",
    )
    parser.add_argument("--learn", action="store_true", help="open the interactive Raft lessons")
    parser.add_argument(
        "--part", type=int, default=1, metavar="N", help="the part of the scenario file or lesson to use (default: 1)"
    )
    parser.add_argument(
        "--playground",
        nargs="?",
        const="5",
        metavar="NODES|FILE",
        help="run a simulated cluster of 3 to 7 nodes (default: 5), or continue from a scenario file",
    )
    parser.add_argument(
        "--back",
        type=int,
        default=0,
        metavar="N",
        help="with --playground FILE, start N steps before the end of the scenario",
    )
    add_display_options(parser)
    _add_export_options(parser)
    arguments = parser.parse_args()
    export, theme, config = (_make_exporter(arguments, parser), theme_from_arguments(arguments), arguments.config)
    handle_breakpoints()  # The playground and the lessons run the Raft code in this process.
    try:
        if arguments.learn:
            run_course(theme, config)
        elif arguments.play == Path():
            list_scenarios()
        elif arguments.play is not None:
            run_scenario(*_resolve_scenario(arguments.play, arguments.part), export, theme, config)
        elif arguments.playground is not None:
            run_playground(arguments.playground, arguments.part, arguments.back, theme, config)
        elif arguments.logs is not None:
            (export or partial(run_recorded, theme=theme, config=config))(arguments.logs)
        else:
            if hasattr(os, "nice") and not is_hosted():  # Only root could raise the priority again.
                os.nice(NICE_INCREMENT)
            run_window(apply_node_count_override(load(config)), theme=theme, allow_low_rate=arguments.may_glance)
    except DisplayMissing as error:
        print(f"visualizer: {error}; {NO_DISPLAY_HINT}", file=sys.stderr)
        return 1
    except GlassraftError as error:
        print(f"visualizer: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        pass
    return 0


if __name__ == "__main__":
    sys.exit(main())
