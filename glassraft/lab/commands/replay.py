"""The `replay` command, which records the run of one check and opens it at the step that breaks the rule."""

import argparse
import shutil
import tempfile
from pathlib import Path

from glassraft.errors import BadArgument, GlassraftError
from glassraft.gui import DisplayMissing
from glassraft.gui.display_options import add_theme_options, parse_image_size, theme_from_arguments
from glassraft.gui.drawing.layout import DEFAULT_WINDOW_SIZE
from glassraft.util.suggested_commands import format_command


def add_command(subparsers: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    parser = subparsers.add_parser(
        "replay",
        help="step through the run of a check in the window",
        description="Open the run of a check in the window, at the step that breaks the rule. Press , to step back.",
    )
    parser.add_argument("file", type=Path, metavar="FILE", help="your Raft, such as my_raft.py")
    parser.add_argument("check", metavar="CHECK", help="the check's ID as `test` prints it, such as safety/figure-8")
    add_theme_options(parser)
    outputs = parser.add_argument_group("saving instead of opening the window (no display needed)")
    outputs.add_argument("--screenshot", type=Path, metavar="IMAGE", help="save the last step as a .png or .svg file")
    outputs.add_argument(
        "--size",
        type=parse_image_size,
        default=DEFAULT_WINDOW_SIZE,
        metavar="WxH",
        help="the screenshot's size in pixels (default: 1360x860)",
    )
    outputs.add_argument("--save", type=Path, metavar="DIR", help="save the run in a new directory")
    parser.set_defaults(run=run)


def run(options: argparse.Namespace) -> None:
    """Record the check, print its verdict, and show or save the run."""
    from glassraft.gui.export.screenshot import ScreenshotOptions, save_screenshot
    from glassraft.lab.loading import read_source
    from glassraft.lab.process_grading import record_file
    from glassraft.lab.report_text import format_failure

    _check_outputs(options)
    source = read_source(str(options.file))
    with tempfile.TemporaryDirectory(prefix="glassraft-replay-") as name:
        directory = Path(name)
        failure = record_file(options.file, options.check, directory)
        print(f"{options.check} passes." if failure is None else format_failure(failure, options.file.name), flush=True)
        if not any(file.stat().st_size for file in directory.glob("node-*.jsonl")):
            raise GlassraftError(f"there is no run to show, because {options.check} ended before a node had started")
        label = options.file.name if failure else f"{options.file.name} passes {options.check}"
        if options.screenshot is not None:
            image = ScreenshotOptions(size=options.size, theme=theme_from_arguments(options))
            save_screenshot(directory, label, image, [options.screenshot])
            print(f"Saved {options.screenshot}")
        if options.save is not None:
            _save_run(directory, options.save)
        if options.screenshot is None and options.save is None:
            _show_run(directory, label, source, options)


def _check_outputs(options: argparse.Namespace) -> None:
    if options.screenshot is not None and options.screenshot.suffix.lower() not in (".png", ".svg"):
        raise BadArgument(f"--screenshot {options.screenshot}: the file name must end in .png or .svg")
    if options.save is not None and options.save.is_dir() and any(options.save.iterdir()):
        raise BadArgument(f"--save {options.save}: the directory is not empty; choose a new one")


def _save_run(directory: Path, target: Path) -> None:
    try:
        target.mkdir(parents=True, exist_ok=True)
        for file in directory.glob("node-*.jsonl*"):
            shutil.copyfile(file, target / file.name)
    except OSError as error:
        raise GlassraftError(f"cannot write {target}: {error.strerror or error}") from error
    print(f"Saved the run. Open it with: {format_command('window --logs', target)}")


def _show_run(directory: Path, label: str, source: str, options: argparse.Namespace) -> None:
    from glassraft.gui.controllers.base import ReadOnlyClusterControls
    from glassraft.gui.event_sources.base import RecordedEventSource
    from glassraft.gui.windows.main import MainWindow
    from glassraft.lab.commands.edit_warning import warn_after_edit

    events = RecordedEventSource(directory)
    controls = ReadOnlyClusterControls("this is a recorded run", directory)
    try:
        title = f"Glassraft: {options.file.name}, {options.check}"
        window = MainWindow(title, events.ids, controls, events, label, theme=theme_from_arguments(options))
        warn_after_edit(window, options.file, lambda: source, "Run the command again.")
        window.run()
    except DisplayMissing as error:
        raise DisplayMissing(
            f"{error}. Add --screenshot failure.svg to save an image, or --save DIR to open the run on another computer"
        ) from None
