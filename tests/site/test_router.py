"""Addresses: each opens its window, follows what the user does there, and opens the same moment again."""

import pytest

from glassraft.gui.lesson_catalog import RAFT_PAPER_CHAPTER_TITLE, read_chapters
from glassraft.gui.scenario_files import read_scenario
from glassraft.site.app.address import Address, parse_address
from glassraft.site.app.places import GAME_FILE, ROOT
from glassraft.site.app.playground_links import decode_steps, encode_steps
from tests.site.visitor import PAUSED_PLAYGROUND, Visitor, visit

ELECTION = "play=paper/5_2_an_election"


def wait_until_loaded(visitor: Visitor) -> None:
    visitor.page.run_frames(lambda: visitor.window.frame_count and visitor.window._unloaded_events is None)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fragment", "view", "window"),
    [
        ("", "landing", "LandingWindow"),
        ("lessons", "lessons", "CourseWindow"),
        ("lessons&lang=Deutsch", "lessons", "CourseWindow"),
        ("lesson=6&step=2&result&answer=b", "lesson", "SimulatedLessonWindow"),
        ("quiz&step=2", "lesson", "SimulatedLessonWindow"),
        ("rules", "page", "CourseWindow"),
        ("rule=votes-twice&step=2", "page", "CourseWindow"),
        ("paper", "page", "CourseWindow"),
        ("glossary", "page", "CourseWindow"),
        ("plan", "page", "CourseWindow"),
        ("search=a%20%26%20b", "page", "CourseWindow"),
        ("playground", "playground", "PlaygroundWindow"),
        ("playground=3", "playground", "PlaygroundWindow"),
        ("game=2", "playground", "PlaygroundWindow"),
        (ELECTION, "replay", "MainWindow"),
        ("lab", "lab", "NoneType"),
    ],
)
def test_address_opens_its_window_and_stays_as_it_is(fragment, view, window):
    with visit(fragment) as visitor:
        assert (visitor.page.last("route")["view"], type(visitor.window).__name__) == (view, window)
        assert (visitor.fragment, visitor.message) == (fragment, "")
        assert "push" not in visitor.history_actions


@pytest.mark.parametrize(
    "fragment",
    ["lesson=6&step=2&utm_source=mail", "step=2&lesson=6&", "lesson%3D6%26step%3D2", "embed&lesson=6&step=2"],
)
def test_address_survives_what_mail_programs_do_to_it(fragment):
    assert parse_address(fragment) == Address("lesson", "6", step=2)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("typed", "fragment"), [("lesson=6&step=2&answer=B", "lesson=6&step=2&answer=b"), (f"{ELECTION}.txt", ELECTION)]
)
def test_handwritten_link_may_have_a_capital_answer_or_a_file_suffix(typed, fragment):
    with visit(typed) as visitor:
        assert (visitor.fragment, visitor.message) == (fragment, "")


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize(
    ("fragment", "reason"),
    [
        ("lessen=6", "there is no page 'lessen'"),
        ("lesson", "`lesson` must be a whole number"),
        ("lesson=6.", "`lesson` must be a whole number"),
        ("lesson=²", "`lesson` must be a whole number"),
        ("lesson=77", "no lesson has the ID 77"),
        ("lesson=6&step=-1", "`step` must be a whole number"),
        ("lesson=1&step=999", "it names step 999, but there are only"),
        ("lesson=6&step=2&answer=ab", "step 2 has no answer 'ab'"),
        ("lesson=6&undo=999999", "it undoes 999,999 steps"),
        ("lesson=6&moves=1.eNo", "cut off"),
        ("rule=../contents", "there is no broken rule"),
        ("live=2", "lesson ID 2 has no version on real processes"),
        ("game=9", "22_beat_it.txt has no part 9"),
        ("play=../README", "there is no scenario"),
        ("play=/etc/hostname", "there is no scenario"),
        ("play=languages/german", "is not a scenario file"),
        ("play=live/01_a_leader_is_elected", "real processes"),
        (f"{ELECTION}&at=nan", "`at` must be a number of seconds"),
        ("playground=9", "needs 3 to 7 nodes"),
        ("playground=10", "needs 3 to 7 nodes"),
        ("playground&back=1", "it undoes 1 step"),
        ("run", "a link cannot hold a recorded run"),
        pytest.param("search=" + "x" * 9000, "it is too long", id="long"),
        pytest.param("x" * 5000, "there is no page", id="long name"),
    ],
)
def test_bad_link_is_explained_on_the_landing_page_and_stays_in_the_address_bar(fragment, reason):
    with visit(fragment) as visitor:
        assert visitor.message.startswith("This link cannot be opened: ")
        assert reason in visitor.message
        assert len(visitor.message) < 250
        assert str(ROOT) not in visitor.message
        assert (visitor.page.last("route")["view"], visitor.history_actions) == ("landing", ["keep"])


@pytest.mark.thorough
def test_steps_replace_the_history_entry_and_other_pages_add_one():
    with visit("lessons") as visitor:
        visitor.navigate("rules")
        visitor.navigate("rule", "votes-twice")
        visitor.press(" ")
        visitor.navigate("home")
        visitor.navigate("lesson", 1)
        visitor.press(*"      ")
        visitor.window.open_course()
        visitor.page.run_frames(lambda: visitor.fragment == "lessons")
        pushed = [route["fragment"] for route in visitor.page.received("route") if route["history"] == "push"]
        assert pushed == ["rules", "rule=votes-twice&step=1", "lessons", "lesson=1&step=1", "lessons"]


def lesson_state(visitor: Visitor) -> object:
    guide = visitor.window.guide
    position = guide.step_index, guide.has_step_run, guide.is_learner_experimenting, guide.is_finished
    return position, not guide.is_finished and guide.selected_choice, guide.playground.events


@pytest.mark.lengthy
@pytest.mark.parametrize("number", [2, 22])
def test_every_moment_of_a_lesson_opens_again_from_its_link(number):
    moments = {}
    with visit(f"lesson={number}") as visitor:
        visitor.window.animate = False
        while not visitor.window.guide.is_finished:
            visitor.press("b", " ")
            moments[visitor.fragment] = lesson_state(visitor)
    with visit() as visitor:
        for fragment, state in moments.items():
            visitor.open(fragment)
            assert (visitor.fragment, lesson_state(visitor)) == (fragment, state)
        assert visitor.app.router.progress.saved_lesson_step(f"lesson {number}") == 0
        assert not visitor.app.router.progress.is_lesson_done(f"lesson {number}")


@pytest.mark.lengthy
@pytest.mark.parametrize("keys", ["2t", ",", ",3t"], ids=["moves", "undo", "both"])
def test_link_holds_the_learners_own_moves_in_a_lesson(keys):
    with visit("lesson=6&step=3") as sender:
        sender.press(*keys)
        assert sender.window.guide.is_learner_experimenting
        with visit(sender.fragment) as receiver:
            assert lesson_state(receiver) == lesson_state(sender)


@pytest.mark.thorough
def test_language_of_a_link_is_used_but_not_saved():
    with visit("lesson=1&lang=Deutsch") as visitor:
        assert visitor.window.guide.translate.language == "Deutsch"
        visitor.open("lessons")
        assert (visitor.fragment, visitor.page.received("save_progress")) == ("lessons&lang=Deutsch", [])
        visitor.navigate("language", "English")
        assert visitor.fragment == "lessons"
        visitor.open("lesson=1&lang=Klingon")
        assert (visitor.fragment, visitor.message) == ("lesson=1&step=1", "")


def test_playground_link_keeps_steps_of_several_commands_and_undone_steps():
    with visit(PAUSED_PLAYGROUND) as sender:
        sender.press("1", "t", "f")
        sender.window.run_commands("propose n1 a", "propose n1 b")
        sender.press("f", ",")
        assert sender.fragment.endswith("&back=1")
        assert "push" not in sender.history_actions
        with visit(sender.fragment) as receiver:
            one, other = sender.window.playground, receiver.window.playground
            assert [step.line for step in other.steps] == [step.line for step in one.steps]
            assert (other.events, receiver.fragment) == (one.events, sender.fragment)


def test_new_playground_runs_and_its_link_holds_the_moment_at_which_it_is_paused():
    with visit("playground=3") as sender:
        sender.page.run_frames(lambda: sender.window.playground.current.played_s)
        assert sender.fragment == "playground=3"
        sender.press(" ")
        with visit(sender.fragment) as receiver:
            assert not receiver.window.clock.is_running
            assert receiver.window.playground.current.timers == sender.window.playground.current.timers


def test_link_of_the_first_format_keeps_working():
    assert decode_steps("1.eNpLziktLkktUjDmysjPSVHQUtC1U9Di4irJzE3NLy1RyDPk4krLyS8HAPDJC8w") == [
        "cluster 3\nhold * -> *",
        "timeout n1",
        "flow",
    ]


def test_playground_that_outgrows_a_link_says_so_until_the_step_is_undone():
    with visit(PAUSED_PLAYGROUND) as visitor:
        visitor.press("1", "t")
        before = visitor.fragment
        visitor.window.run_commands("wait 100000")
        visitor.page.send("tick")
        assert visitor.fragment == before
        assert "does not fit in a link" in visitor.page.last("route")["link_problem"]
        visitor.press(",")
        assert (visitor.fragment, visitor.page.last("route")["link_problem"]) == (before, "")


def solve_game(visitor: Visitor) -> None:
    for line in read_scenario(ROOT / "lessons" / GAME_FILE, 3)[1].partition("\ngoal ")[2].splitlines()[1:]:
        visitor.window.playground.run_step(line, record_errors=True)
    visitor.wait_for_frame()


@pytest.mark.thorough
def test_reloading_the_result_of_a_question_leaves_it_out_of_the_score():
    with visit("lesson=1") as visitor:
        while visitor.window.guide.correct_choice_index is None:
            visitor.press(" ")
        fragment = visitor.fragment
    with visit(fragment) as visitor:
        assert visitor.window.guide.score == (0, visitor.window.guide.question_count - 1)


@pytest.mark.thorough
def test_game_saves_its_best_score_and_its_link_holds_the_moves():
    with visit("lessons") as visitor:
        visitor.navigate("game", 3)
        assert visitor.fragment == "game=3"
        solve_game(visitor)
        assert list(visitor.page.last("save_progress")["changes"]) == ["22_beat_it 3"]
        with visit(visitor.fragment) as receiver:
            assert receiver.window.playground.events == visitor.window.playground.events


@pytest.mark.thorough
def test_solution_in_a_link_is_not_scored_but_the_visitors_own_is():
    with visit("game=3") as sender:
        solve_game(sender)
        link = sender.fragment
    with visit(link) as visitor:
        for key in ",.h":  # Undo, redo, and a further move.
            visitor.wait_for_frame()
            visitor.press(key)
        visitor.wait_for_frame()
        assert visitor.page.received("save_progress") == []
        visitor.window.playground.go_to_step(visitor.window.playground.root)
        visitor.press("h")
        solve_game(visitor)
        assert list(visitor.page.last("save_progress")["changes"]) == ["22_beat_it 3"]


def test_paused_replay_has_its_time_in_the_link():
    with visit(ELECTION) as sender:
        wait_until_loaded(sender)
        sender.window.playback.seek(0)  # The replay has begun to play in real time.
        for _ in range(3):
            sender.window.playback.step_to_next_or_previous_event(1, major_only=True)
        sender.page.send("tick")
        assert "&at=" in sender.fragment
        with visit(sender.fragment) as receiver:
            wait_until_loaded(receiver)
            assert receiver.fragment == sender.fragment
            shown = [[each.text for each in one.window.playback.event_descriptions()] for one in (sender, receiver)]
            assert shown[1][: len(shown[0])] == shown[0]


@pytest.mark.lengthy
def test_every_figure_of_the_paper_plays_and_continues_in_a_playground():
    with visit() as visitor:
        for entry in read_chapters(ROOT)[RAFT_PAPER_CHAPTER_TITLE]:
            visitor.open("paper")
            visitor.navigate("play", str(entry.file), entry.part)
            visitor.page.run_frames(lambda: visitor.window.playback.is_playing)
            visitor.window.playback.go_to_present()
            terms = {id: node.term for id, node in visitor.window.model.fold.nodes.items()}
            visitor.window.open_playground()
            visitor.page.run_frames(lambda: visitor.fragment.startswith("playground=") or visitor.message)
            assert visitor.message == ""
            assert {id: node.term for id, node in visitor.window.model.fold.nodes.items()} == terms


def test_prepared_steps_of_a_link_can_be_redone():
    with visit(f"playground={encode_steps(['cluster 3', 'timeout n2'])}&back=1") as visitor:
        assert visitor.window.model.leader is None
        visitor.press(".")
        visitor.page.run_frames(lambda: visitor.window.model.leader)


def test_lesson_on_real_processes_gives_its_command():
    with visit("live=3") as visitor:
        assert "needs real processes" in visitor.message
        assert visitor.message.endswith("--lesson 3")


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("published", "current"),
    [
        ("lesson=2&step=10&result&answer=a", "lesson=87&step=7&result&answer=a"),
        ("lesson=4&step=10&answer=b", "lesson=4&step=7&edition=2&answer=b"),
        ("lesson=2&step=20", "lesson=2&step=9&edition=2"),
    ],
)
def test_link_to_a_moved_step_leads_to_its_current_address(published, current):
    with visit(published) as visitor:
        assert visitor.fragment == current
        visitor.open(current)
        assert visitor.fragment == current
