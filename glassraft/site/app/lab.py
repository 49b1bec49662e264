"""The lab's part in the picture's worker: the files that it starts from, replays, and the student's playground.

The other end is `static/lab_page.js`. Grading has a worker of its own; see lab_grading.py. The lab's modules are
imported only when they are needed, because most visits never open it.
"""

import io
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, Final

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.theme import Theme
from glassraft.site.app.bridge import Bridge, ChangeSender, Message
from glassraft.site.app.router import Router
from glassraft.site.app.surface import BrowserSurface
from glassraft.util.entry_script_paths import SCRIPTS_DIR

if TYPE_CHECKING:
    from glassraft.gui.windows.main import MainWindow

MAX_OUTPUT_CHARACTERS: Final = 20_000
"""The most output that one batch sends to the page, which keeps only as much."""

REPLAY_HAS_NO_LINK: Final = "A link cannot hold your file or its replay. Download the file, and send that instead."
PLAYGROUND_HAS_NO_LINK: Final = (
    "A link cannot hold your file, which these moves need. Press W in the playground to save them as a script."
)


class Lab:
    """Opens the windows of the lab when the page asks for them. Only "lab_playground" runs the student's code."""

    def __init__(self, bridge: Bridge, surface: BrowserSurface, router: Router) -> None:
        self._bridge, self._surface, self._router = bridge, surface, router
        self._output = io.StringIO()
        """The output of the playground since the last batch of messages."""
        bridge.on("lab_materials", lambda _: self._send_materials())
        bridge.on("lab_replay", self._open_replay)
        bridge.on("lab_playground", self._open_playground)
        bridge.after_batch(self._send_output)
        router.on_change(lambda _: self._set_title())

    def _set_title(self) -> None:
        if self._router.address.view == "lab":
            self._surface.set_title("Glassraft: lab")

    def _send_materials(self) -> None:
        from glassraft.lab.commands.new import HANDOUT_PATH
        from glassraft.lab.loading import REFERENCE_PATH, SKELETON_PATH, SNAPSHOT_REFERENCE_PATH
        from glassraft.lab.verdict import ALL_STAGES
        from glassraft.site.app.lab_handout import parse_handout

        # A site that was built with --no-solutions does not have these files.
        solutions = {"the reference solution": REFERENCE_PATH, "the snapshot solution": SNAPSHOT_REFERENCE_PATH}
        self._bridge.send(
            "lab_materials",
            skeleton=SKELETON_PATH.read_text("utf-8"),
            solutions={name: path.read_text("utf-8") for name, path in solutions.items() if path.exists()},
            handout=parse_handout(HANDOUT_PATH.read_text("utf-8")),
            stage_names=ALL_STAGES,
        )

    def _open_replay(self, message: Message) -> None:
        from glassraft.gui.windows.simulated import SimulatedWindows
        from glassraft.lab.commands.new import RAFT_FILENAME

        if self._router.address.view != "lab":
            return  # The user has left while the run was being recorded.
        with self._replace_window() as (theme, resources):
            directory = Path(resources.enter_context(tempfile.TemporaryDirectory()))
            for name, text in message["files"].items():
                (directory / Path(name).name).write_text(text, "ascii")
            windows = SimulatedWindows(SCRIPTS_DIR, self._router.progress)
            window = windows.create_recorded(directory, self._surface, theme, RAFT_FILENAME)
            self._show(window, f"Replay of {message['check']}", REPLAY_HAS_NO_LINK, resources)

    def _open_playground(self, message: Message) -> None:
        from glassraft.gui.windows.playground import PlaygroundWindow
        from glassraft.lab.commands.new import RAFT_FILENAME
        from glassraft.lab.commands.playground import create_playground
        from glassraft.lab.loading import calls_persist, load_source
        from glassraft.site.app.script_limits import check_steps

        if self._router.address.view != "lab":
            return
        with self._replace_window() as (theme, resources):
            self._bridge.send("lab_line", line=None)
            resources.enter_context(redirect_stdout(self._output))
            submission = load_source(message["source"], RAFT_FILENAME)
            script = message.get("script", "")
            check_steps([script])
            playground = create_playground(submission, script or message["nodes"])
            resources.callback(playground.close)
            label = RAFT_FILENAME + ("" if calls_persist(submission) else ", persisted automatically")
            window = PlaygroundWindow(playground, label=label, theme=theme, surface=self._surface)
            send_line = ChangeSender(self._bridge, "lab_line", line=None)

            def mark_failing_line() -> None:
                send_line(line=window.model.verdict and window.model.verdict.line)

            window.on_change(mark_failing_line)
            mark_failing_line()  # A script may have ended in an error.
            self._show(window, "Playground", PLAYGROUND_HAS_NO_LINK, resources)

    @contextmanager
    def _replace_window(self) -> Iterator[tuple[Theme, ExitStack]]:
        """Close the window, and yield the theme and the resources of the next. Report why it does not open, if so."""
        from glassraft.lab.errors import StudentError

        theme = self._router.theme
        self._router.close_window()
        with ExitStack() as resources:
            resources.callback(self._bridge.send, "lab_closed")
            try:
                yield theme, resources
            except StudentError as error:
                if error.node_id is None:  # The playground prints the errors of its nodes itself.
                    print(error.format_with_frames(), file=self._output)
                print("The playground cannot start.", file=self._output)
                self._bridge.send("lab_line", line=error.line)
            except GlassraftError as error:
                self._router.show_message(f"The picture cannot be opened: {error}.")

    def _show(self, window: "MainWindow", title: str, link_problem: str, resources: ExitStack) -> None:
        window.on_close(resources.pop_all().close)
        self._bridge.send("lab_opened", title=title)
        self._router.show(window, link_problem)

    def _send_output(self) -> None:
        if self._output.tell():
            self._bridge.send("lab_output", text=self._output.getvalue()[-MAX_OUTPUT_CHARACTERS:])
            self._output.seek(0)
            self._output.truncate()
