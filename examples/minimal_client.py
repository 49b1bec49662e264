"""Send a command to a cluster of minimal nodes: submit TEXT, take, claim, finish ID [TOKEN] or list."""

import argparse
import json
import sys
import time
from contextlib import suppress
from xmlrpc.client import Fault

from minimal_node import HEARTBEAT_S, NOT_LEADER, PORTS, REJECTED, UNKNOWN_COMMAND, connect

PATIENCE_S = 10


def execute(words: list[str], ports: list[int]) -> object:
    """Try each node until the leader returns a result. Never repeat a command that a leader may have appended."""
    errors: dict[int, Exception] = {}
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        for port in ports:
            is_sent = False
            try:
                with suppress(Fault):  # Even an error shows that the node responds.
                    connect(port).Status()  # This is safe to abandon, so a hung node cannot make the outcome unknown.
                is_sent = True
                return json.loads(connect(port).Execute(json.dumps(words)))
            except Exception as error:
                if is_sent and not is_rejection(error):
                    sys.exit(
                        f"The outcome is unknown: the command may or may not take effect (port {port}: {error}).\n"
                        "Once a majority of the nodes is running, check with `list` before you repeat it."
                    )
                errors[port] = error
        time.sleep(HEARTBEAT_S)
    reasons = "".join(f"\n  port {port}: {error}" for port, error in errors.items())
    sys.exit(f"No leader accepted the command, so it has no effect. Start a majority of the nodes.{reasons}")


def is_rejection(error: Exception) -> bool:
    """Return whether an error proves that the node has not appended the command."""
    return isinstance(error, ConnectionRefusedError) or (isinstance(error, Fault) and error.faultString == NOT_LEADER)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="+", metavar="WORD", help="the command and its arguments")
    parser.add_argument("--ports", type=int, nargs="+", default=PORTS, help="the ports of the nodes")
    args = parser.parse_args()
    result = execute(args.words, args.ports)
    if result == UNKNOWN_COMMAND:
        parser.error(f"no case in the leader's JobQueue.apply matches {args.words}; see --help")
    if result == REJECTED:
        sys.exit(REJECTED)
    print(result)


if __name__ == "__main__":
    main()
