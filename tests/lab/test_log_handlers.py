"""The logging handlers of a student's file do not accumulate, although it runs at every start of a node."""

import logging

import pytest

from glassraft.lab.loading import load_source
from glassraft.lab.student_module import MAX_STEPS, MODULE_NAME, StudentModule
from tests.lab.grading import report_for
from tests.lab.variants import REFERENCE

START = "    def on_start(self) -> None:\n"


@pytest.fixture
def logger(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    logger = logging.getLogger(MODULE_NAME)
    yield logger
    for handler in logger.handlers[:]:
        logger.removeHandler(handler)
        handler.close()


def test_handler_of_the_file_is_replaced_and_that_of_the_process_is_kept(logger, tmp_path):
    logger.addHandler(own := logging.NullHandler())
    setup = 'import logging\nlog = logging.getLogger(__name__)\nlog.addHandler(logging.FileHandler("raft.log"))\n'
    submission = load_source(setup + REFERENCE)
    _, first = logger.handlers
    assert report_for(submission, ["elections"], range(1)).passed
    assert first.stream is None
    assert logger.handlers[0] is own
    logger.error("once")
    assert (tmp_path / "raft.log").read_text() == "once\n"


def test_file_that_looks_for_its_handler_keeps_its_log(logger, tmp_path):
    setup = (
        "import logging\nlog = logging.getLogger(__name__)\n"
        'if not log.handlers: log.addHandler(logging.FileHandler("raft.log", "w"))\n'
    )
    submission = load_source(setup + REFERENCE)
    logger.error("first")
    StudentModule(submission.code, submission.source, 1)
    logger.error("second")
    assert (tmp_path / "raft.log").read_text() == "first\nsecond\n"


def test_each_node_keeps_one_handler_from_on_start(logger):
    assert START in REFERENCE
    add = "        logging.getLogger(__name__).addHandler(h := logging.NullHandler()); h.node = self.id\n"
    submission = load_source("import logging\n" + REFERENCE.replace(START, START + add))
    assert report_for(submission, ["elections"], range(1)).passed
    nodes = [handler.node for handler in logger.handlers]
    assert len(nodes) == len(set(nodes)) > 1


def test_formatter_of_another_node_does_not_run_out_of_steps():
    submission = load_source(f"def format(): pass\n{REFERENCE}")
    owner, caller = (StudentModule(submission.code, submission.source, id) for id in (1, 2))
    calls = caller.run(lambda: [owner.globals["format"]() for _ in range(2 * MAX_STEPS)])
    assert len(calls) == 2 * MAX_STEPS
