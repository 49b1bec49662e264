"""A gradebook has the right mark or none, and gives the reason for each empty one."""

import io
import json
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import pytest

from glassraft.lab import cli
from glassraft.lab.checks import complete_failure, explain_error, explain_unfinished
from glassraft.lab.class_grading.doubts import doubt_authorship, doubt_failures
from glassraft.lab.class_grading.partial_credit import list_known_outcomes
from glassraft.lab.class_grading.submissions import MAX_SOURCE_BYTES, find_submissions
from glassraft.lab.errors import StudentError
from glassraft.lab.grader import follow_plan, make_plan
from glassraft.lab.loading import REFERENCE_PATH, SKELETON_PATH, SNAPSHOT_REFERENCE_PATH, load_source
from glassraft.lab.verdict import LOAD_CHECK
from tests.lab.class_files import parse_csv, write_files
from tests.lab.variants import REFERENCE

DRAFT = REFERENCE.replace("if len(self.votes) >= self.majority", "if False")
WITHOUT_RAFT = REFERENCE.replace("class Raft(", "class Mine(")
RENAMED = WITHOUT_RAFT + "\nRaft = Mine\n"
IMPORTER = "from glassraft.lab.reference import Raft\n"


@pytest.fixture
def grade_class(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def grade(files, options="--stage elections"):
        write_files(Path("class"), files)
        assert cli.main(f"class class --seeds 0 --jobs 1 --gradebook marks.csv --gradescope out {options}".split()) == 0
        return {row["name"]: row for row in parse_csv(Path("marks.csv").read_bytes())}

    return grade


def zip_files(contents):
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, text in contents.items():
            archive.writestr(name, text)
    return buffer.getvalue()


def find_doubt(code):
    """Return the doubt about the error that some code raises, or None if it works on this Python."""
    source = f"{code}\n{REFERENCE}"
    try:
        load_source(source)
    except StudentError as error:
        return doubt_failures([complete_failure(explain_error(LOAD_CHECK, error), "a.py", source, can_replay=False)])
    return None


@pytest.mark.parametrize(
    "code",
    [
        'f"{", ".join("ab")}"',
        'f"{dict(a=1)["a"]}"',
        'f"{1 +\n 2}"',
        "f\"{'\\n'}\"",
        't"{1}"',
        "type Index = int",
        "def first[T](items: list[T]) -> T: pass",
        "try: pass\nexcept KeyError, IndexError: pass",
        "from typing import override\noverride",
        "from typing import *\noverride",
        "import itertools\nitertools.batched",
        "import annotationlib\nannotationlib",
        "import heapq\nheapq.heappush_max",
        "from collections.abc import Buffer\nBuffer",
        "import ast\nast.TypeAlias",
        "import string.templatelib\nstring",
        "'a'.replace('a', 'b', count=1)",
        "map(max, [], [], strict=True)",
        "(1).is_integer()",
    ],
)
def test_code_that_the_website_accepts_loads(code):
    assert find_doubt(code) is None


@pytest.mark.parametrize(
    "code",
    [
        "if True\n  pass",
        'print(f"{1} votes"',
        " x = 1",
        "sortd([])",
        "[].apend(1)",
        "import math\nmath.flor(1.5)",
        "from dataclasses import dataclas\ndataclas",
        "from collections.abcs import Sequence\nSequence",
        "{}.get(1, default=0)",
        "import numpy\nnumpy",
        "from glassraft.lab import Vote\nVote",
        "from glassraft.lab import Entry\nEntry(trem=1)",
    ],
)
def test_code_that_fails_on_every_python_is_not_in_doubt(code):
    assert find_doubt(code) == ""


def test_error_of_the_machine_is_in_doubt(tmp_path):
    assert "machine may be at fault" in find_doubt(f"open({str(tmp_path / 'logs' / 'raft.log')!r}, 'w')")


@pytest.mark.parametrize(
    "source",
    [
        IMPORTER,
        IMPORTER + "class Raft(Raft): pass",
        REFERENCE + IMPORTER,
        "from glassraft.lab.reference_snapshots import *",
        "from glassraft.lab.reference import Raft as Base\nclass Raft(Base): pass",
        "from glassraft.lab import reference\nRaft = reference.Raft",
        "import glassraft.lab.reference\nclass Raft(glassraft.lab.reference.Raft): pass",
    ],
    ids=range(7),
)
def test_file_that_uses_the_reference_is_in_doubt_but_still_loads(source):
    assert "imports the reference" in doubt_authorship(source.encode())
    load_source(source)


@pytest.mark.parametrize("line", [IMPORTER, "from glassraft.lab import reference", "import glassraft.lab.reference"])
def test_unused_import_of_the_reference_is_not_in_doubt(line):
    assert doubt_authorship(f"{line}\n{REFERENCE}".encode()) == ""


def test_reference_with_snapshots_is_not_in_doubt():
    assert doubt_authorship(SNAPSHOT_REFERENCE_PATH.read_bytes()) == ""


def test_zip_is_read_and_copies_are_graded_once(tmp_path):
    own = REFERENCE + "VERSION = 2\n"
    zipped = {"lab/my_raft.py": own, "new.py": DRAFT, "__MACOSX/a.py": "class Raft: 1", "test.py": "pass"}
    write_files(tmp_path, {"a/lab.zip": zip_files(zipped), "a/raft.py": own, "a/raft_backup.py": own})
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == ["raft.py", "lab.zip/new.py"]


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"my_raft.py": DRAFT, "reference.py": REFERENCE}, ["my_raft.py"]),
        ({"raft.py": DRAFT, "reference_snapshots.py": SNAPSHOT_REFERENCE_PATH.read_bytes()}, ["raft.py"]),
        ({"my_raft.py": SKELETON_PATH.read_bytes(), "lab.zip": zip_files({"reference.py": REFERENCE})}, ["my_raft.py"]),
        ({"reference.py": REFERENCE}, ["reference.py"]),
        ({"my_raft.py": REFERENCE, "my_raft.py~": DRAFT, "report.tex": DRAFT, "report.rst": DRAFT}, ["my_raft.py"]),
        ({"my_raft.py~": DRAFT}, ["my_raft.py~"]),
    ],
)
def test_reference_backup_and_report_do_not_compete_with_the_students_file(tmp_path, files, expected):
    write_files(tmp_path / "a", files)
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == expected


def test_unreadable_solution_has_no_mark_and_a_missing_one_has_0(grade_class):
    unreadable = {
        "damaged/lab.zip": "?",
        "packed/lab.tar.gz": "?",
        "packed/my_raft.py": SKELETON_PATH.read_bytes(),
        "large.py": "#" * MAX_SOURCE_BYTES + REFERENCE,
    }
    rows = grade_class(unreadable | {"missing/report.pdf": "?", "empty.py": ""})
    assert {name: (row["mark"], "cannot read" in row["doubt"]) for name, row in rows.items()} == {
        **dict.fromkeys(["damaged", "packed", "large"], ("", True)),
        **dict.fromkeys(["missing", "empty"], ("0.0", False)),
    }


@pytest.mark.parametrize("name", ["final.tar.gz", "final.py"])
def test_unopened_file_empties_a_mark_that_it_could_raise(grade_class, name):
    large = "#" * MAX_SOURCE_BYTES + REFERENCE
    rows = grade_class({"a/my_raft.py": DRAFT, f"a/{name}": large, "b/my_raft.py": REFERENCE, f"b/{name}": large})
    assert (rows["a"]["mark"], name in rows["a"]["doubt"]) == ("", True)
    assert (rows["b"]["mark"], rows["b"]["doubt"]) == ("20.0", "")


@pytest.mark.parametrize("container", ["final.ipynb", "final.tar.gz", "final.zip"])
def test_container_in_a_zip_empties_a_mark_that_it_could_raise(grade_class, container):
    scripts = {"draft": DRAFT, "skeleton": SKELETON_PATH.read_bytes(), "correct": REFERENCE}
    zips = {f"{name}/lab.zip": zip_files({"my_raft.py": script, container: "?"}) for name, script in scripts.items()}
    rows = grade_class(zips)
    assert {name: row["mark"] for name, row in rows.items()} == {"draft": "", "skeleton": "", "correct": "20.0"}
    assert container in rows["draft"]["doubt"]
    assert "unpacked" in rows["skeleton"]["doubt"]


@pytest.mark.parametrize("container", ["ada.ipynb", "ada.tar.gz"])
def test_container_with_the_name_of_a_script_belongs_to_that_student(tmp_path, container):
    write_files(tmp_path, {"ada.py": DRAFT, container: "?", "ada.king.zip": "?"})
    [work, other], ignored = find_submissions(tmp_path)
    assert (work.name, work.unopened, other.name, ignored) == ("ada", [container], "ada.king", [])


def test_archive_counts_alone_and_next_to_the_directory_of_its_name(grade_class):
    solution = zip_files({"my_raft.py": REFERENCE})
    rows = grade_class({"ada.zip": solution, "bob.zip": solution, "bob/my_raft.py": DRAFT, "eve.ipynb": "?"})
    assert {name: row["mark"] for name, row in rows.items()} == {"ada": "20.0", "bob": "", "eve": ""}
    assert "different marks" in rows["bob"]["doubt"]
    assert "cannot read eve.ipynb" in rows["eve"]["doubt"]


@pytest.mark.parametrize("folder", ["", "class/"])
@pytest.mark.parametrize("solution", ["ada.py", "ada/my_raft.py", "ada_7_90_my_raft.py"])
def test_archives_of_the_class_and_of_documents_are_not_students(tmp_path, folder, solution):
    archives = {"all.zip": zip_files({folder + solution: REFERENCE}), "handout.zip": zip_files({"lab.pdf": "?"})}
    write_files(tmp_path, {solution: REFERENCE, **archives})
    submissions, ignored = find_submissions(tmp_path)
    assert (len(submissions), ignored) == (1, [tmp_path / name for name in archives])


@pytest.mark.parametrize("member", ["../my_raft.py", "./my_raft.py", "../../lab/./my_raft.py"])
def test_solution_that_was_zipped_by_a_relative_path_is_found(tmp_path, member):
    write_files(tmp_path, {"a/lab.zip": zip_files({member: DRAFT})})
    [work], _ = find_submissions(tmp_path)
    assert [file.source for file in work.candidates] == [DRAFT.encode()]


@pytest.mark.parametrize("name", ["lab.tar.zst", "lab.tzst", "lab.txz", "lab.tbz2"])
def test_tar_archive_gets_no_mark_whatever_its_compression(grade_class, name):
    assert grade_class({f"a/{name}": "?"})["a"]["mark"] == ""


def test_python_that_is_older_than_the_students_grades_no_class(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("glassraft.lab.commands.grade_class.STUDENTS_PYTHON", (3, 99))
    write_files(tmp_path, {"ada.py": REFERENCE})
    assert cli.main(["class", str(tmp_path)]) == 2
    assert "Python 3.99" in capsys.readouterr().err


CHECKOUT = {
    "glassraft/lab/skeleton.py": SKELETON_PATH.read_bytes(),
    "glassraft/lab/reference.py": REFERENCE + "old = 1",
    "glassraft/raft/extensions/handlers.py": WITHOUT_RAFT,
    "tests/lab/solutions/literal.py": REFERENCE + "other = 1",
    "tests/released/old.tar.xz": "?",
    "tests/gui/run.jsonl.gz": "?",
    "cluster.py": "pass",
    "venv/pyvenv.cfg": "",
    "venv/share/man/x.1.gz": "?",
}


@pytest.mark.parametrize("is_zipped", [False, True])
@pytest.mark.parametrize("root", ["", "raft-main/"])
@pytest.mark.parametrize(
    "name", ["lab/my_raft.py", "examples/final.py", "tests/my_raft.py", "glassraft/lab/skeleton.py"]
)
@pytest.mark.sampled(5)
def test_files_of_glassraft_and_of_a_virtual_environment_are_not_the_students(tmp_path, is_zipped, root, name):
    files = {root + path: text for path, text in (CHECKOUT | {name: DRAFT}).items()}
    write_files(tmp_path / "ada", {"all.zip": zip_files(files)} if is_zipped else files)
    [work], _ = find_submissions(tmp_path)
    assert ([file.source for file in work.candidates], work.unopened, work.without_raft) == ([DRAFT.encode()], [], [])


@pytest.mark.parametrize("skeleton", ["lab/my_raft.py", "glassraft/lab/skeleton.py"])
def test_checkout_without_a_solution_is_graded_by_its_skeleton(tmp_path, skeleton):
    write_files(tmp_path / "ben", CHECKOUT | {skeleton: SKELETON_PATH.read_bytes()})
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == [skeleton]


def test_loose_solution_does_not_hide_an_archive_with_the_same_file_name(tmp_path):
    write_files(tmp_path, {"my_raft.py": REFERENCE, "ada.zip": zip_files({"my_raft.py": DRAFT})})
    assert [work.name for work in find_submissions(tmp_path)[0]] == ["ada", "my_raft"]


def test_download_that_is_still_packed_is_not_one_student(tmp_path, capsys):
    write_files(tmp_path, {"submissions.zip": zip_files({"ada_7_90_x.py": DRAFT, "bob_8_91_x.py": IMPORTER + DRAFT})})
    assert cli.main(["class", str(tmp_path)]) == 2
    assert "unpack" in capsys.readouterr().err


def test_archive_with_one_name_that_resembles_a_download_is_a_students(tmp_path):
    write_files(tmp_path, {"ada.zip": zip_files({"raft_2_1_final.py": DRAFT})})
    assert [work.name for work in find_submissions(tmp_path)[0]] == ["ada"]


def test_archive_with_dated_files_is_a_students(tmp_path):
    files = {"raft_2027_01_05.py": DRAFT, "backup_2027_01_03.py": IMPORTER + DRAFT}
    write_files(tmp_path, {"ada.zip": zip_files(files)})
    assert [work.name for work in find_submissions(tmp_path)[0]] == ["ada"]


@pytest.mark.parametrize(
    "script",
    [
        "from my_raft import Raft as R\nRaft = R\n",
        "import my_raft\nRaft = my_raft.Raft\nclass TestVote: ...\n",
        '"""\nRaft: my Experiment with timeouts\n"""\nclass Experiment: ...\n',
        "import my_raft\nRaft = traced(my_raft.Raft)\nclass TestVote: ...\n",
        "import my_raft\nRaft = getattr(my_raft, 'Raft')\nclass TestVote: ...\n",
        "import my_raft\nRaft = my_raft.Raft; SIZE = 3\nclass Voter(Node):\n    def on_request_vote(self, _): ...\n",
        "import final\nRaft = traced(final.Raft)\nclass TestVote: ...\n",
        pytest.param("from my_raft import Raft as Base\n" + RENAMED.replace("(Node)", "(Base)"), id="tracing subclass"),
        "import my_raft as m\nRaft = m.Raft\ndef on_vote(): ...\n",
        "from src.my_raft import (\n    Raft as R,\n)\nRaft = R\ndef on_vote(): ...\n",
        "from raft import Raft\nnode: Raft = None\ndef on_click(cls=Raft, size=3): print('Raft: term =')\n",
        pytest.param(RENAMED.replace("\nRaft = ", "\nprint('Raft')  # Raft = "), id="not assigned"),
    ],
)
def test_script_that_only_mentions_the_class_is_not_a_solution(tmp_path, script):
    write_files(tmp_path, {"a/my_raft.py": DRAFT, "a/test_mine.py": script})
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == ["my_raft.py"]


@pytest.mark.parametrize(
    "ending",
    [
        "Raft = MyRaft",
        "Raft: type = MyRaft",
        "Last = MyRaft\nRaft = Last",
        "Raft = reference.Raft if False else MyRaft",
        "Raft = MyRaft if True else reference.Raft",
        "if True:\n    Raft = MyRaft",
        "if True:\n    class Raft(MyRaft): ...",
        "Raft, SIZE = MyRaft, 3",
        "RaftNode = Raft = MyRaft",
        "Raft = (\n    MyRaft\n)",
        "def pick():\n    return MyRaft\nRaft = pick()",
    ],
)
def test_class_that_is_assigned_to_raft_is_a_solution(grade_class, ending):
    renamed = REFERENCE.replace("class Raft(", "class MyRaft(") + f"\n{ending}\n"
    assert grade_class({"a/my_raft.py": SKELETON_PATH.read_bytes(), "a/final.py": renamed})["a"]["mark"] == "20.0"


@pytest.mark.parametrize(
    "source",
    [
        pytest.param(RENAMED + "def broken(\n", id="syntax error"),
        pytest.param(f"{RENAMED}# Zoë\n".encode("cp1252", "replace"), id="not UTF-8"),
        pytest.param("class Mine(Node):\n    def on_election_timeout(self): ...\nRaft = Mine\n", id="one handler"),
        pytest.param(RENAMED.replace("Mine", "my_raft"), id="class my_raft"),
        pytest.param(f"from my_raft import helper\n{RENAMED}", id="unused import"),
        pytest.param(f"{RENAMED}'''Replaces my_raft.Raft.'''\n", id="mention"),
        pytest.param(f"{RENAMED}if __name__ == '__main__':\n    from my_raft import Raft\n", id="guarded import"),
        pytest.param(f"import my_raft\n{RENAMED}", id="unused module"),
        pytest.param(f"from my_raft import (helper)\n{RENAMED}", id="parentheses"),
        pytest.param(f"{WITHOUT_RAFT}SIZE, Raft = 3, Mine\n", id="tuple"),
        pytest.param(f"{WITHOUT_RAFT}SIZE = 3; Raft = Mine\n", id="semicolon"),
        pytest.param(f"{WITHOUT_RAFT}if True: Raft = Mine\n", id="one line"),
        pytest.param(f"{WITHOUT_RAFT}print(Raft := Mine)\n", id="expression"),
        pytest.param(f'QUOTES = \'"""\'\n{RENAMED}"""The end."""\n', id="quotes in a string"),
    ],
)
def test_renamed_class_competes_with_a_draft(tmp_path, source):
    write_files(tmp_path, {"a/my_raft.py": DRAFT, "a/final.py": source})
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == ["my_raft.py", "final.py"]


@pytest.mark.parametrize("is_zipped", [False, True])
@pytest.mark.parametrize(
    ("name", "source"),
    [
        pytest.param("final.py", WITHOUT_RAFT, id="no Raft"),
        pytest.param("final.txt", WITHOUT_RAFT, id="another suffix"),
        pytest.param("final.py", RENAMED.encode("utf-16"), id="UTF-16"),
        pytest.param("final.py", WITHOUT_RAFT + "def broken(\n", id="syntax error"),
        pytest.param("final.py", WITHOUT_RAFT + "globals()['Raft'] = Mine\n", id="hidden binding"),
        pytest.param("final.py", f"import my_raft\n{RENAMED}OLD = my_raft.Raft\n", id="uses the draft"),
    ],
)
@pytest.mark.thorough
@pytest.mark.sampled(10, others="lengthy")
def test_leftover_does_not_decide_the_mark_of_a_renamed_solution(grade_class, is_zipped, name, source):
    leftovers = {"draft": DRAFT, "skeleton": SKELETON_PATH.read_bytes(), "correct": REFERENCE}
    files = {}
    for student, leftover in leftovers.items():
        own = {"my_raft.py": leftover, name: source}
        files |= {f"{student}/{path}": text for path, text in ({"a.zip": zip_files(own)} if is_zipped else own).items()}
    rows = grade_class(files)
    assert {student: row["mark"] for student, row in rows.items()} == {"draft": "", "skeleton": "", "correct": "20.0"}
    assert name in rows["draft"]["doubt"]


@pytest.mark.thorough
def test_files_that_are_no_better_solution_leave_a_low_mark_in_place(grade_class):
    files = {
        "a/my_raft.py": DRAFT,
        "a/test_mine.py": "class Peer(Node):\n    def on_request_vote(self, request): return self.answer\n",
        "a/notes.py": "'''\nclass Raft(Node):\n'''",
        "a/report.txt": f"This is what I wrote:\n{WITHOUT_RAFT}",
        "a/interface.py": REFERENCE_PATH.with_name("interface.py").read_bytes(),
        "a/reference.py": REFERENCE,
        "b/my_raft.py": DRAFT,
    }
    rows = grade_class(files)
    assert rows["a"]["mark"] == rows["b"]["mark"] != ""


@pytest.mark.parametrize("name", ["report.txt", "my_raft.py.orig"])
def test_text_that_is_not_python_does_not_compete_with_a_solution(tmp_path, name):
    write_files(tmp_path, {"a/my_raft.py": DRAFT, f"a/{name}": "<<<<<<< I wrote this:\nclass Raft(Node):\n"})
    [work], _ = find_submissions(tmp_path)
    assert [file.name for file in work.candidates] == ["my_raft.py"]


def test_zip_is_searched_like_a_directory(tmp_path):
    zipped = {"my_raft.py": DRAFT, "my_raft.py~": f"{DRAFT}old = 1", "final.txt": f"{DRAFT}new = 1", "a.md": REFERENCE}
    write_files(tmp_path, {"a/lab.zip": zip_files(zipped), "a/report.zip": zip_files({"report.pdf": "?"})})
    [work], _ = find_submissions(tmp_path)
    assert ([file.name for file in work.candidates], work.unopened) == (["lab.zip/my_raft.py", "lab.zip/final.txt"], [])


def test_every_format_has_the_reason_for_an_empty_mark(grade_class, capsys):
    row = grade_class({"a/lab.rar": "?"})["a"]
    [verdict] = parse_csv(Path("lab-results.csv").read_bytes())
    junit = ElementTree.parse("lab-results.xml").find(".//property[@name='doubt']")
    gradescope = json.loads(Path("out/a/results.json").read_bytes())
    assert (row["mark"], row["elections"], verdict["stages_passed"], gradescope["score"]) == ("", "", "", 0)
    for text in row["doubt"], verdict["doubt"], junit.get("value"), gradescope["output"], capsys.readouterr().out:
        assert "cannot read lab.rar" in text


@pytest.mark.lengthy
def test_marks_in_doubt_are_empty_unless_they_are_forced(grade_class):
    files = {
        "agree/raft.py": REFERENCE,
        "agree/lab.zip": zip_files({"my_raft.py": REFERENCE + "# A backup\n"}),
        "differ/my_raft.py": DRAFT,
        "differ/my_raft (1).py": REFERENCE,
        "imports.py": IMPORTER,
    }
    rows = grade_class(files)
    assert [row["mark"] for row in rows.values()] == ["20.0", "", ""]
    assert "my_raft (1).py 20" in rows["differ"]["doubt"]
    forced = grade_class(files, "--stage elections --force-marks")
    assert [(row["mark"], row["doubt"]) for row in forced.values()] == [("20.0", row["doubt"]) for row in rows.values()]


@pytest.mark.thorough
def test_newer_function_in_a_handler_gets_the_full_mark(grade_class):
    source = REFERENCE.replace("self.votes = {self.id}", "self.votes = set(map(max, [self.id], [0], strict=True))")
    assert grade_class({"a.py": source})["a"]["mark"] == "20.0"


def test_unfinished_grading_keeps_the_checks_that_passed_but_not_some_of_the_seeds():
    plan = make_plan(["elections"], range(2), ())
    unfinished = {"elections/seed-1": explain_unfinished("")}
    *_, report = follow_plan("a.py", plan, lambda check: unfinished.get(check.id), keep_going=True)
    assert list_known_outcomes(plan, report) == {check.id: None for check in plan["elections"][:-2]}


@pytest.mark.thorough
def test_file_cannot_empty_that_of_another_student(grade_class, tmp_path):
    victim = tmp_path / "class" / "zoe.py"
    assert grade_class({"ada.py": f"open({str(victim)!r}, 'w').close()", "zoe.py": REFERENCE})["zoe"]["mark"] == "20.0"
    assert victim.read_bytes() == b""


@pytest.mark.lengthy
def test_later_stage_earns_the_same_with_and_without_the_earlier_one(grade_class):
    files = {"a.py": REFERENCE.replace("self.reset_election_timer()  # Only", "# Only")}
    together = grade_class(files, "--seeds 1 --stage elections --stage replication")["a"]
    alone = grade_class(files, "--seeds 1 --stage replication")["a"]
    assert float(together["replication"]) < 20
    assert (alone["replication"], alone["max_mark"]) == (together["replication"], "20.0")
    assert "elections" not in alone
    assert {check.partition("/")[0] for check in alone["failed_checks"].split()} == {"replication"}


@pytest.mark.lengthy
def test_budget_alone_gives_a_correct_file_the_full_mark(grade_class):
    assert grade_class({"a.py": REFERENCE}, "--stage budget")["a"]["mark"] == "20.0"
