"""The scenario commands and options that a student's Raft cannot run, because they need more than Figure 2."""

from collections.abc import Sequence
from typing import Final

from glassraft.simulation.scenario.syntax import ScenarioError

STUDENT_SCRIPT_COMMENT: Final = "# This script is for a Raft from the lab."
"""The first line of a script that was saved from a student's playground. Glassraft's own Raft does not run it."""

EXTENSION_BY_COMMAND: Final = {
    **dict.fromkeys(("machine", "add", "remove"), "membership changes"),
    **dict.fromkeys(("damage", "scrub", "repair", "copy", "restore", "empty"), "repair of damaged disks"),
    "transfer": "leadership transfer",
}

EXTENSION_BY_OPTION: Final = {
    **dict.fromkeys(("spare", "learners", "configured"), "membership changes"),
    **dict.fromkeys(("chunk", "kept", "compact", "base"), "snapshots"),
    "pre_vote": "PreVote",
    "check_quorum": "CheckQuorum",
    "leases": "lease reads",
}
"""The options of `cluster` and `given` that need an extension, unless they are off."""

OPTIONS_THAT_CODE_DECIDES: Final = ("broken", "back_up", "batch", "compact")


def reject_extensions(tokens: Sequence[str], has_snapshots: bool = False) -> None:
    """Raise `ScenarioError` if a line of a script needs more than Figure 2 and, if the Raft has them, snapshots."""
    if tokens[0] in EXTENSION_BY_COMMAND:
        raise ScenarioError(f"Figure 2 has no {EXTENSION_BY_COMMAND[tokens[0]]}")
    for option, _, value in (token.partition("=") for token in tokens[1:] if tokens[0] in ("cluster", "given")):
        is_implemented = has_snapshots and EXTENSION_BY_OPTION.get(option) == "snapshots"
        if option in EXTENSION_BY_OPTION and value != "off" and not is_implemented:
            raise ScenarioError(f"Figure 2 has no {EXTENSION_BY_OPTION[option]}, so remove {option}={value}")
        if option in OPTIONS_THAT_CODE_DECIDES:
            raise ScenarioError(f"{option}={value} changes Glassraft's Raft and cannot change yours, so remove it")
