"""Scenario commands that administer jobs and queues: cancel, retry, purge, limit and schedule.

A job is identified by its task name. If several jobs have that name, the newest is used.
"""

from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE
from glassraft.simulation.scenario.commands.clients import find_job_id, send_command_without_session
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_on_off,
    parse_options,
    parse_positive_float,
    parse_positive_int,
    scenario_command,
)

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario

MINUTE_MS: Final = 60_000


@scenario_command("cancel n1 a", help="ask node n1 to cancel job a")
def cancel_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    send_command_without_session(
        scenario, args[0], "Cancel", commands.check_cancel_jobs_command([find_job_id(scenario, args[1])])
    )


@scenario_command("retry n1 a", help="ask node n1 to retry job a, which has finished, or all jobs with task=a")
def retry_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    jobs = parse_options(args[1:]) if args[1].startswith("task=") else [find_job_id(scenario, args[1])]
    send_command_without_session(scenario, args[0], "Retry", commands.check_retry_jobs_command(jobs))


@scenario_command("purge n1 a", help="ask node n1 to delete job a, which has finished")
def purge_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2, 2)
    send_command_without_session(
        scenario, args[0], "Purge", commands.check_purge_jobs_command([find_job_id(scenario, args[1])])
    )


@scenario_command(
    "limit n1 running=1 [rate=60]",
    help="limit the queue's running jobs or starts per minute; also paused=on, fair=on, partition_running=1",
)
def set_queue_limits(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2)
    settings: dict[str, Any] = {}
    for key, value in parse_options(args[1:]).items():
        if key in ("paused", "fair"):
            settings[key] = parse_on_off(value, key)
        elif key == "rate":
            settings[key] = [parse_positive_int(value, key), MINUTE_MS]
        elif key in ("running", "partition_running"):
            settings[key.replace("running", "max_running")] = parse_positive_int(value, key)
        else:
            raise ScenarioError(f"unknown limit {key!r}; choose from paused, running, rate, fair, partition_running")
    send_command_without_session(
        scenario, args[0], "SetQueue", commands.check_queue_settings_command(DEFAULT_QUEUE, settings)
    )


@scenario_command("plan n1 a every=2", help="ask node n1 to submit job a periodically, here every 2 seconds")
def schedule_job(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 3, 3)
    job_options = parse_options(args[2:])
    every_s = parse_positive_float(job_options.get("every", ""), "every")
    schedule = {"every_ms": int(every_s * 1_000), "job": {"task": args[1]}}
    send_command_without_session(
        scenario, args[0], "SetSchedule", schedule_options.check_set_schedule_command(args[1], schedule)
    )
