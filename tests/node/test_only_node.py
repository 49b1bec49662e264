"""The start option of the shipped deployment files never replaces the only node of a cluster with an empty one."""

import re
import shutil

import pytest

from glassraft.node.shutdown import EXIT_REJECTED
from tests.node.in_process import fail_to_start
from tests.support.scripts import ROOT


def read_start_option(name: str) -> str:
    [option] = set(re.findall(r"--new[\w-]*", (ROOT / "deploy" / name).read_text("utf-8")))
    return option


@pytest.mark.parametrize("name", ["glassraft@.service", "compose.yaml", "kubernetes.yaml"])
def test_only_node_without_files_is_rejected_with_the_remedies(config, name):
    status, errors = fail_to_start(config, read_start_option(name))
    assert status == EXIT_REJECTED
    assert "--new)" in errors
    assert "restore a backup" in errors
    assert not config.has_run_before(1)


@pytest.mark.lengthy
def test_only_node_restarts_with_its_files_but_not_after_their_loss(config, run_node):
    option = read_start_option("glassraft@.service")
    assert run_node(config, "--new").wait_until_leader().stop() == 0
    assert run_node(config, option).wait_until_leader().stop() == 0
    shutil.rmtree(config.folders.data)
    shutil.rmtree(config.folders.logs)
    assert fail_to_start(config, option)[0] == EXIT_REJECTED
