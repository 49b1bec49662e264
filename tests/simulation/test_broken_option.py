"""`--play` and `--exhaustive` honour `--broken`, or report that they cannot."""

import pytest

from glassraft.simulation.__main__ import main

SMALL_SEARCH = ["--exhaustive", "--terms", "1", "--entries", "0", "--crashes", "0"]
TWO_CANDIDATES = "timeout n1 n2\n"


def test_play_breaks_the_rule_in_every_cluster(tmp_path, capsys):
    script = tmp_path / "script.txt"
    script.write_text(f"cluster 3\n{TWO_CANDIDATES}cluster 3 broken=conflicts-kept\n{TWO_CANDIDATES}")
    assert main(["--play", str(script), "--broken", "votes-twice"]) == 0
    output = capsys.readouterr()
    assert output.out.count("BROKEN One vote per term") == 2
    assert not output.err


def test_mode_that_needs_one_rule_warns_about_all_and_continues(tmp_path, capsys):
    script = tmp_path / "script.txt"
    script.write_text(f"cluster 3\n{TWO_CANDIDATES}")
    for mode in (["--play", str(script)], SMALL_SEARCH):
        assert main([*mode, "--broken", "all"]) == 0
        output = capsys.readouterr()
        assert output.err == f"warning: --broken all has no effect with {mode[0]}: name one rule\n"
        assert "BROKEN" not in output.out


@pytest.mark.parametrize(("rule", "is_modelled"), [("reads-without-a-quorum", False), ("conflicts-kept", True)])
def test_search_that_misses_a_broken_rule_does_not_clear_it(rule, is_modelled, capsys):
    assert main([*SMALL_SEARCH, "--broken", rule]) == 0
    output = capsys.readouterr()
    assert f"--shortest {rule}" in output.out.splitlines()[-1]
    assert ("outside the model" not in output.err) == is_modelled
