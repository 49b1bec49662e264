"""Scenario commands that administer jobs and queues: cancel, retry, purge, limit and schedule.

A job is identified by its task name. If several jobs have that name, the newest is used.
"""

from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.simulation.actors.workers import QUEUE
from glassraft.simulation.scenario.commands.clients import act, job_id
from glassraft.simulation.scenario.syntax import ScenarioError, count, options, positive, switch, whole, word

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario

A_MINUTE_MS: Final = 60_000


@word("cancel n1 a")
def cancel(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to cancel job a"""
    count(words, 2, 2)
    act(scenario, words[0], "Cancel", commands.check_cancel([job_id(scenario, words[1])]))


@word("retry n1 a")
def retry(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to retry job a, which has finished"""
    count(words, 2, 2)
    act(scenario, words[0], "Retry", commands.check_retry([job_id(scenario, words[1])]))


@word("purge n1 a")
def purge(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to delete job a, which has finished"""
    count(words, 2, 2)
    act(scenario, words[0], "Purge", commands.check_purge([job_id(scenario, words[1])]))


@word("limit n1 running=1 [rate=60]")
def limit(scenario: "Scenario", words: list[str]) -> None:
    """limit the queue's running jobs or starts per minute; also paused=on, fair=on, partition_running=1"""
    count(words, 2)
    settings: dict[str, Any] = {}
    for key, value in options(words[1:]).items():
        if key in ("paused", "fair"):
            settings[key] = switch(value, key)
        elif key == "rate":
            settings[key] = [whole(value, key), A_MINUTE_MS]
        elif key in ("running", "partition_running"):
            settings[key.replace("running", "max_running")] = whole(value, key)
        else:
            raise ScenarioError(
                f"{key!r} is no limit; known are paused, running, rate, fair, partition_running"
            )
    act(scenario, words[0], "SetQueue", commands.check_set_queue(QUEUE, settings))


@word("plan n1 a every=2")
def plan(scenario: "Scenario", words: list[str]) -> None:
    """ask node n1 to submit job a periodically, here every 2 seconds"""
    count(words, 3, 3)
    more = options(words[2:])
    every_s = positive(more.get("every", ""), "every")
    schedule = {"every_ms": int(every_s * 1_000), "job": {"task": words[1]}}
    act(scenario, words[0], "SetSchedule", schedule_options.check_set_schedule(words[1], schedule))
