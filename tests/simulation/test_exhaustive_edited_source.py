"""The model checker finds mistakes in an edited copy of the source, although no broken rule is selected."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support.scripts import ROOT

VOTES_TWICE = "rules.py", "return voted_for is None or voted_for == candidate", "return True"
TYPO = "rules.py", "return voted_for is None or", "return voted is None or"
UNCAPPED_COMMIT = "rules.py", "min(request.leader_commit, checked)", "request.leader_commit"
FIGURE_8 = "rules.py", " and log.term_at(on_majority) == current_term", ""
OLD_VOTES = "election.py", " and server.rules.vote_counts(reply.term, server.current_term)", ""
EARLY_REPLY = "core.py", "isinstance(message, AppendEntries) and ready.hard_state is None", "True"
DEPENDS_ON_IDS = "rules.py", "sorted(match_indexes, reverse=True)", "list(match_indexes)"
NEW_ATTRIBUTE = "election.py", "    server.become_candidate(why)", "    server.become_candidate(why); server.count = 0"


@pytest.fixture(scope="module")
def search_after_edit(tmp_path_factory):
    checkout = tmp_path_factory.mktemp("checkout")
    shutil.copytree(ROOT / "glassraft", checkout / "glassraft")

    def search(edit, options, *more):
        file, correct, mistaken = edit
        path = checkout / "glassraft" / "raft" / file
        source = path.read_text("utf-8")
        assert source.count(correct) == 1
        path.write_text(source.replace(correct, mistaken), "utf-8")
        shutil.rmtree(path.parent / "__pycache__", ignore_errors=True)
        arguments = f"-m glassraft.simulation --exhaustive --entries 0 --crashes 0 {options}".split()
        try:
            done = subprocess.run(
                [sys.executable, *arguments, *more],
                cwd=checkout,
                env={**os.environ, "PYTHONPATH": str(checkout)},
                capture_output=True,
                text=True,
                timeout=300,
            )
        finally:
            path.write_text(source, "utf-8")
        assert "Traceback" not in done.stderr
        return done

    return search


@pytest.mark.thorough
def test_follower_that_does_not_cap_leader_commit_is_found(search_after_edit):
    done = search_after_edit(UNCAPPED_COMMIT, "")
    assert done.returncode == 1
    assert "would be committed, but the log ends at 0; no property is violated in fewer than 3 moves" in done.stdout


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("edit", "options", "violation"),
    [
        (VOTES_TWICE, "--jobs 2", "BROKEN One vote per term"),
        (TYPO, "--jobs 2", "raises NameError in rules.py, line"),
        (OLD_VOTES, "--late 1", "BROKEN Election Safety"),
        (EARLY_REPLY, "--crashes 1", "BROKEN Committed entries are on a majority"),
        (FIGURE_8, "--terms 4 --batch 1", "BROKEN Leader Completeness"),
        (DEPENDS_ON_IDS, "", "BROKEN Committed entries are on a majority"),
    ],
)
def test_mistake_is_printed_and_recorded_as_a_run(search_after_edit, tmp_path, edit, options, violation):
    done = search_after_edit(edit, options, "--record", tmp_path)
    assert done.returncode == 1
    assert "starts an election" in done.stdout
    assert violation in done.stdout
    assert violation in (tmp_path / "node-1.jsonl").read_text("utf-8")


@pytest.mark.lengthy
@pytest.mark.parametrize("jobs", [1, 2])
def test_search_is_inconclusive_if_the_server_has_a_new_attribute(search_after_edit, jobs):
    done = search_after_edit(NEW_ATTRIBUTE, f"--terms 1 --jobs {jobs}")
    assert done.returncode == 3
    assert "does not preserve Server.count between events" in done.stdout
    assert "No property was violated" not in done.stdout
