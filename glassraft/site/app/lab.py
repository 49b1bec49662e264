"""The lab's part in the picture's worker: the files that it starts from, replays, and the student's playground.

The other end is `static/lab_page.js`. Grading has a worker of its own; see lab_grading.py. The lab's modules are
imported only when they are needed, because most visits never open it.
"""

import io
import sys
import tempfile
from contextlib import ExitStack, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.site.app.bridge import Bridge, ChangeSender, Message
from glassraft.site.app.router import Router
from glassraft.site.app.surface import BrowserSurface
from glassraft.util.entry_script_paths import SCRIPTS_DIR

if TYPE_CHECKING:
    from glassraft.gui.windows.main import MainWindow
    from glassraft.lab.loading import Submission
    from glassraft.playground.playground import Playground

MAX_OUTPUT_CHARACTERS: Final = 20_000
"""The most output that one batch sends to the page, which keeps only as much."""

REPLAY_HAS_NO_LINK: Final = "A link cannot hold your file or its replay. Download the file, and send that instead."
PLAYGROUND_HAS_NO_LINK: Final = (
    "A link cannot hold your file, which these moves need. Press W in the playground to save them as a script."
)


class _Session(NamedTuple):
    """A playground and the code that it runs. A closed playground keeps its history, and can be continued."""

    playground: "Playground"
    submission: "Submission"
    source: str
    """The editor's text. Unlike `submission.source`, it may begin with a byte order mark."""


class Lab:
    """Opens the windows of the lab when the page asks for them. Only "lab_playground" loads the student's code.

    A picture is replaced only by one that has started, and it is shown again when the user returns to the lab.
    """

    def __init__(self, bridge: Bridge, surface: BrowserSurface, router: Router) -> None:
        self._bridge, self._surface, self._router = bridge, surface, router
        self._output = io.StringIO()
        """The output of the playground since the last batch of messages."""
        self._session: _Session | None = None
        self._replay: Message | None = None
        """The request for the replay, if that is more recent than the playground."""
        bridge.on("address", lambda _: self._restore_picture())
        bridge.on("lab_close_replay", lambda _: self._close_replay())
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
            python="{}.{}".format(*sys.version_info),
        )

    def _restore_picture(self) -> None:
        """Show the latest picture again. The router closes it whenever it opens an address, even the same one."""
        if self._router.address.view != "lab" or self._router.window is not None:
            return
        if self._replay is not None:
            self._open_replay(self._replay)
        elif self._session is not None:
            self._show_playground(self._session)

    def _open_replay(self, message: Message) -> None:
        from glassraft.gui.windows.simulated import SimulatedWindows
        from glassraft.lab.commands.new import RAFT_FILENAME

        if self._router.address.view != "lab":
            return  # The user has left while the run was being recorded.
        with ExitStack() as resources:
            directory = Path(resources.enter_context(tempfile.TemporaryDirectory()))
            for name, text in message["files"].items():
                (directory / Path(name).name).write_text(text, "ascii")
            windows = SimulatedWindows(SCRIPTS_DIR, self._router.progress)
            try:
                window = windows.create_recorded(directory, self._surface, self._router.theme, RAFT_FILENAME)
            except GlassraftError as error:
                return self._report_problem(error)
            window.on_close(resources.pop_all().close)
        self._replay, check = message, message["check"]
        self._show(window, REPLAY_HAS_NO_LINK, title=f"Replay of {check}", source=message["source"], check=check)

    def _close_replay(self) -> None:
        if self._replay is not None and self._router.address.view == "lab":
            self._router.close_window()
        self._replay = None

    def _open_playground(self, message: Message) -> None:
        from glassraft.lab.errors import StudentError

        if self._router.address.view != "lab":
            return
        try:
            with redirect_stdout(self._output):
                session = self._start_session(message)
        except StudentError as error:
            if error.node_id is None:  # The playground prints the errors of its nodes itself.
                print(error.format_with_frames(), file=self._output)
            print("The playground cannot start.", file=self._output)
            return self._bridge.send("lab_refused", source=message["source"], line=error.line)
        except GlassraftError as error:
            return self._report_problem(error)
        self._session, self._replay = session, None
        self._bridge.send("lab_started")
        self._show_playground(session)

    def _start_session(self, message: Message) -> _Session:
        """Run `source` with the earlier moves if `keeps_moves` is set, or else with `script` or on new `nodes`."""
        from glassraft.lab.commands.new import RAFT_FILENAME
        from glassraft.lab.loading import load_source
        from glassraft.lab.student_playground import create_playground, repeat_moves
        from glassraft.site.app.script_limits import check_steps

        source, script = message["source"], message.get("script", "")
        check_steps([script])
        submission = load_source(source, RAFT_FILENAME)
        if message.get("keeps_moves") and self._session is not None:
            return _Session(repeat_moves(submission, self._session.playground), submission, source)
        return _Session(create_playground(submission, script or message["nodes"]), submission, source)

    def _show_playground(self, session: _Session) -> None:
        from glassraft.lab.playground_window import StudentPlaygroundWindow

        theme = self._router.theme
        self._router.close_window()
        with ExitStack() as resources:
            resources.callback(session.playground.close)
            resources.enter_context(redirect_stdout(self._output))
            window = StudentPlaygroundWindow(session.playground, session.submission, theme, self._surface)
            window.on_close(resources.pop_all().close)
        send_line = ChangeSender(self._bridge, "lab_line")

        def mark_failing_line() -> None:
            send_line(line=window.model.verdict and window.model.verdict.line)

        self._show(window, PLAYGROUND_HAS_NO_LINK, title="Playground", source=session.source)
        window.on_change(mark_failing_line)
        mark_failing_line()  # A script may have ended in an error.

    def _show(self, window: "MainWindow", link_problem: str, **picture: str) -> None:
        window.on_close(lambda: self._bridge.send("lab_closed"))
        self._bridge.send("lab_opened", **picture)
        self._router.show(window, link_problem)

    def _report_problem(self, error: GlassraftError) -> None:
        self._router.show_message(f"The picture cannot be opened: {error}.")

    def _send_output(self) -> None:
        if self._output.tell():
            self._bridge.send("lab_output", text=self._output.getvalue()[-MAX_OUTPUT_CHARACTERS:])
            self._output.seek(0)
            self._output.truncate()
