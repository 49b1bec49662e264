"""The scenario command for a named map, which sends the same requests as a program that calls `map` outside any job."""

from hashlib import sha256
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue.commands import commands
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest
from glassraft.simulation.scenario.commands.clients import NO_RETRY_BACKOFF, TranscriptResponseWriter
from glassraft.simulation.scenario.syntax import (
    check_arg_count,
    parse_choice,
    parse_on_off,
    parse_options,
    scenario_command,
)

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario


@scenario_command(
    "map n1 m a b [close=off]", help="open the map named m on node n1, submit jobs a and b to it, and close it"
)
def submit_named_map(scenario: "Scenario", args: list[str]) -> None:
    words = [each for each in args if "=" not in each]
    check_arg_count(words, 3)
    node_name, name, *tasks = words
    options = parse_options(each for each in args if "=" in each)
    for key in options:
        parse_choice(key, ("close",), "option")
    should_close = parse_on_off(options.get("close", "on"), "close")
    checksum = sha256(" ".join(tasks).encode()).hexdigest()

    opened = _call(scenario, node_name, "OpenBatch", commands.check_open_map_command(name, "", checksum))
    if opened is None:
        return
    jobs = [{"task": task, "batch": name, "backoff": NO_RETRY_BACKOFF} for task in tasks]
    arguments = commands.check_submit_to_map_command(jobs, opened["batch"], "", checksum, 0)
    if _call(scenario, node_name, "Submit", arguments) is not None and should_close:
        _call(scenario, node_name, "CloseBatch", commands.check_close_job_batch_command(name))


def _call(scenario: "Scenario", node_name: str, op: str, arguments: str) -> dict[str, Any] | None:
    """Send a command and deliver all messages. Return its response, or None if it was rejected or is unanswered."""
    [node] = scenario.running([node_name])
    writer = TranscriptResponseWriter(scenario, node, f"the {op}")
    scenario.world.process_inputs(node, [CommandRequest(op, arguments, writer)])
    scenario.world.deliver_all_messages()
    return writer.result.outcome.response if isinstance(writer.result, CommandApplied) else None
