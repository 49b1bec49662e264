"""The restrictions of a node that runs a Raft from the lab, which has only Figure 2 and perhaps snapshots.

lab/real_cluster.py loads the student's code. This module needs only the configuration.
"""

import functools
from collections.abc import Callable, Mapping
from typing import Any, Final, NoReturn

from glassraft.config import Config
from glassraft.errors import BadArgument, ConfigError
from glassraft.util.suggested_commands import format_command

RpcHandler = Callable[..., Any]

STUDENT_CLUSTER_ID_SUFFIX: Final = "student-raft"
"""The end of the cluster's ID, by which a production node that is about to join recognises it."""

MISSING_FEATURE_BY_OPTION: Final = {
    "--join": "membership changes",
    "--recover": "membership changes",
    "--accept-damage": "the repair of damaged disks",
    "--from": "recovery from backups",
    "--restore": "recovery from backups",
}

MISSING_FEATURE_AND_REMEDY_BY_METHOD: Final = {
    "AddServer": ("membership changes", "for another number of nodes, start the cluster with --fresh --nodes N"),
    "RemoveServer": ("membership changes", "for another number of nodes, start the cluster with --fresh --nodes N"),
    "TransferLeadership": ("leadership transfer", "to get another leader, kill or pause this one"),
}


def describe_raft(config: Config) -> dict[str, str]:
    """Return the fields of the bootstrap handshake that keep different Rafts out of one cluster."""
    return {"raft": config.cluster} if config.student_raft else {}


def fresh_start_instructions(config: Config) -> str:
    """Return the sentence that explains how to delete the data of a student's cluster."""
    command = format_command("cluster run --raft", config.student_raft, "--fresh")
    return f"To delete this cluster's data, stop it and start it with --fresh ({command})"


def reject_options(config: Config, values_by_option: Mapping[str, object]) -> None:
    """Raise `ConfigError` if the nodes run a student's Raft and one of these options was given."""
    for option, value in values_by_option.items():
        if value and config.student_raft:
            raise ConfigError(
                f"{option} needs {MISSING_FEATURE_BY_OPTION[option]}, which Figure 2 and {config.cluster} do not have: "
                f"omit {option}"
            )


def refusing_rpc_handlers(config: Config, handlers: Mapping[str, RpcHandler]) -> dict[str, RpcHandler]:
    """Return a replacement for each RPC handler that a student's Raft cannot serve. It reports the reason."""

    def make_refusal(handler: RpcHandler, feature: str, remedy: str) -> RpcHandler:
        @functools.wraps(handler)  # The server checks the arguments against the original signature.
        def refuse(*arguments: object) -> NoReturn:
            raise BadArgument(f"this cluster runs {config.cluster}, and Figure 2 has no {feature}: {remedy}")

        return refuse

    return {
        name: make_refusal(handlers[name], *reason)
        for name, reason in MISSING_FEATURE_AND_REMEDY_BY_METHOD.items()
        if config.student_raft
    }
