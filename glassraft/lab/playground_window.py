"""The window of a student's playground. The desktop's also restarts it on the edited file."""

from pathlib import Path

from glassraft.errors import GlassraftError
from glassraft.gui.controllers.key_bindings import KeyBinding
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.surface import Surface
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.lab.errors import StudentError
from glassraft.lab.loading import Submission, calls_persist, load_file
from glassraft.lab.student_playground import repeat_moves
from glassraft.playground.playground import Playground
from glassraft.util.plurals import format_count


class StudentPlaygroundWindow(PlaygroundWindow):
    """Shows a playground that runs `submission`, and reports the moves that were not possible with that code."""

    def __init__(
        self, playground: Playground, submission: Submission, theme: Theme, surface: Surface | None = None
    ) -> None:
        super().__init__(playground, theme=theme, surface=surface)
        self._adopt(submission)

    def _adopt(self, submission: Submission) -> None:
        self.submission = submission
        self._label = Path(submission.path).name + ("" if calls_persist(submission) else ", persisted automatically")
        if skipped := sum(bool(step.error) for step in self.playground.current.path_from_root):
            self.view.tab = "script"
            self._show_notice(f"skipped {format_count(skipped, 'move')} that this code does not allow")


class FilePlaygroundWindow(StudentPlaygroundWindow):
    """A student's playground whose code is in a file."""

    key_bindings = (
        KeyBinding(
            "Enter",
            "repeat your moves on the edited file",
            dict.fromkeys(("Return", "KP_Enter"), lambda window: window.restart()),
        ),
        *PlaygroundWindow.key_bindings,
    )

    def restart(self) -> None:
        """Load the file again, and repeat the moves on it. If it cannot start, keep the old code."""
        try:
            submission = load_file(self.submission.path)
            playground = repeat_moves(submission, self.playground)
        except (StudentError, GlassraftError) as error:
            if isinstance(error, StudentError) and error.node_id is None:  # The nodes' errors have been printed.
                print(error.format_with_frames(), flush=True)
            return self._show_notice(f"the new code cannot start: {error}")
        self.playground.close()
        self.on_close(playground.close)
        self.set_playground(playground)
        self.clock.is_running = False
        self._show_current_step()
        self._show_notice("repeated your moves on the new code")
        self._adopt(submission)
