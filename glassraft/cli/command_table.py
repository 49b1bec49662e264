"""The table of all commands. `--help` lists them from here, so it imports none of their modules."""

from collections.abc import Mapping
from typing import Final, NamedTuple


class Command(NamedTuple):
    """The module of the commands package that implements a command, and the command's line in `--help`."""

    module: str
    summary: str


COMMAND_TABLE: Final[Mapping[str, Mapping[str, Command]]] = {
    "set up": {
        "init": Command("init", "create a project here, or the secrets that a clone of one lacks"),
        "secrets": Command("auth", "create a secrets file for authentication, or rotate an account's secret"),
        "certs": Command("auth", "create a private certificate authority and TLS certificates for the nodes"),
        "completion": Command("completion", 'print a shell completion script: eval "$(glassraft completion bash)"'),
    },
    "submit and inspect jobs": {
        "submit": Command("submit", "submit a job and print its ID, or its result with --wait"),
        "list": Command("inspect_jobs", "list jobs, last submitted first"),
        "show": Command("inspect_jobs", "show a job's details and history"),
        "why": Command("inspect_jobs", "explain why a job is not running"),
        "stats": Command("inspect_jobs", "count jobs by queue and state, or by task"),
        "wait": Command("inspect_jobs", "wait for jobs to finish"),
        "result": Command("inspect_jobs", "wait for a job and print its result"),
        "watch": Command("monitor_and_export", "monitor queues, job rates and workers until you press Ctrl-C"),
        "export": Command("monitor_and_export", "print jobs as JSON Lines, newest first"),
        "web": Command("web", "serve the web dashboard until you press Ctrl-C"),
    },
    "manage jobs and queues": {
        "cancel": Command(
            "manage_jobs", "cancel jobs; a running job is asked to stop and has a grace period (30 s by default)"
        ),
        "retry": Command("manage_jobs", "retry dead or cancelled jobs"),
        "purge": Command("manage_jobs", "delete finished jobs with their results and history"),
        "update": Command("manage_jobs", "change a job that is waiting to run"),
        "bulk": Command("manage_jobs", "show the progress of a bulk cancel, retry or purge"),
        "batches": Command("batches", "manage batches (named groups of jobs)"),
        "queues": Command("queues", "manage queues and their concurrency and rate limits"),
        "schedules": Command("schedules", "manage periodic jobs"),
    },
    "run workers": {
        "tasks": Command("run_worker", "list the available tasks"),
        "worker": Command("run_worker", "start a worker that runs jobs until you stop it"),
        "declarations": Command("declarations", "list or remove the tasks' options that apply to jobs by name"),
        "workers": Command("workers", "list workers, or stop a worker from claiming jobs"),
    },
    "operate a cluster": {
        "cluster": Command("cluster", "show the cluster's health, and manage its settings and membership"),
        "backup": Command("backup", "back up all queues to a file while the cluster is running"),
        "doctor": Command("doctor", "check a cluster for problems and suggest remedies"),
        "inspect": Command("inspect_data", "show and verify the files in a data directory, offline"),
        "logs": Command("logs", "print the nodes' event logs as sentences, in order"),
        "node": Command("launch_programs", "run one node of a cluster (see node --help)"),
    },
    "watch and learn Raft": {
        "window": Command(
            "launch_programs", "open the window on a cluster, a recorded run or a playground (see window --help)"
        ),
        "lab": Command("launch_programs", "write your own Raft, test it and run it (see lab --help)"),
    },
}
"""The commands under each heading of `--help`."""

COMMANDS: Final = {name: command for commands in COMMAND_TABLE.values() for name, command in commands.items()}
