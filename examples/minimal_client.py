"""Send a command to a cluster of minimal nodes: submit TEXT, take, finish ID or list."""

import argparse
import json
import sys
import time

from minimal_node import HEARTBEAT_S, PORTS, UNKNOWN_COMMAND, connect

PATIENCE_S = 10


def execute(words: list[str], ports: list[int]) -> object:
    """Try each node until the leader returns a result. If a reply is lost, the retry executes the command again."""
    errors: dict[int, Exception] = {}
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        for port in ports:
            try:
                return json.loads(connect(port).Execute(json.dumps(words)))
            except Exception as error:
                errors[port] = error
        time.sleep(HEARTBEAT_S)
    reasons = "".join(f"\n  port {port}: {error}" for port, error in errors.items())
    sys.exit(f"No leader confirmed the command, which may still take effect. Start a majority of the nodes.{reasons}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="+", metavar="WORD", help="the command and its argument")
    parser.add_argument("--ports", type=int, nargs="+", default=PORTS, help="the ports of the nodes")
    args = parser.parse_args()
    result = execute(args.words, args.ports)
    if result == UNKNOWN_COMMAND:
        parser.error(f"no case in the leader's JobQueue.apply matches {args.words}; see --help")
    print(result)


if __name__ == "__main__":
    main()
