"""Runs a whole cluster on this machine: spawns the nodes of config.json, watches them, opens the window.

    python cluster.py                  five nodes, one worker, the window
    python cluster.py --headless       the same without a window
    python cluster.py --nodes 3        another number of nodes, without editing a file
    python cluster.py --fresh          begin anew, without the old data
    python cluster.py --restore FILE   begin with the queue of a backup; `python jobs.py cluster resume` lets it go on
    python cluster.py --tasks mine.py  the worker knows your tasks, too
    python cluster.py --lesson 4       a lesson on real processes of its own; `visualizer.py --learn` has them all
    python cluster.py members          who belongs to the cluster that runs
    python cluster.py lead 3           let n3 lead; without an id, whichever other node is best prepared
    python cluster.py remove 2         let n2 be no member any more, once that is committed
    python cluster.py add 6 HOST:PORT  let a server that runs there be a member, once it has caught up
                                       (node.py --join starts a new one, and asks that by itself)

It reads from top to bottom: check first (glassraft/node/preflight.py), so that what cannot work is
said in one line before anything is started; then start, wait, and stop everything. The processes themselves
are glassraft/supervisor's work, and the window is visualizer.py's.
"""

import glassraft.loading  # noqa: F401 - first: it says where this cannot run

# isort: split
import argparse
import contextlib
import sys
import threading
import time
from pathlib import Path
from typing import Any

from glassraft.client.addresses import cluster_meant
from glassraft.config import DEFAULT_PATH
from glassraft.errors import GlassraftError
from glassraft.gui import DisplayMissing, needing_tk
from glassraft.gui.controllers.live import ProcessControls
from glassraft.gui.drawing.theme import LIGHT, Theme
from glassraft.node.preflight import prepare
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import LeaderWatch, StopSignals, Supervisor
from glassraft.supervisor.admin_client import add_server, make_leader, members_of, remove_server
from glassraft.supervisor.reporter import Reporter, complain, say
from glassraft.util import console, host_port
from glassraft.util.paths import PROGRAMS
from visualizer import add_look, run_window, theme_of

START_TIMEOUT_S = 60.0
"""How long a node may take until it serves: with a million jobs to read, on a busy machine."""

CHANGE_TIMEOUT_S = 120.0
"""How long adding or removing a member may take until the command gives up waiting for it."""

REFUSED = 2


@console.program
def main() -> int:
    """Run a cluster until it is told to stop. 0 after a clean stop, 2 where it cannot be started."""
    arguments = parse_arguments()
    try:
        if arguments.lesson is not None:
            return teach(arguments.lesson, theme_of(arguments))
        if arguments.command:
            ask_members(arguments)
            return 0
        config = prepare(arguments)
    except GlassraftError as error:
        complain(str(error))
        return REFUSED
    signals, reporter = StopSignals(), Reporter(config)
    with Supervisor(
        config,
        tasks=arguments.tasks,
        backup=arguments.restore,
        on_exit=reporter.exited,
        on_line=reporter.said,
    ) as supervisor:
        try:
            if not start(supervisor, reporter, signals):
                return 0 if signals.came else REFUSED
            with contextlib.closing(LeaderWatch(config, reporter.leads, reporter.warns)):
                if not arguments.no_worker:
                    supervisor.worker.start()
                run(arguments.headless, supervisor, signals, theme_of(arguments), arguments.may_glance)
        finally:
            stop(supervisor, reporter, signals)
    return 0


def parse_arguments() -> argparse.Namespace:
    """What was asked for on the command line."""
    parser = argparse.ArgumentParser(
        description="Run a Glassraft cluster on this machine.", parents=[with_config()]
    )
    parser.add_argument("--headless", action="store_true", help="without a window")
    parser.add_argument("--nodes", type=int, metavar="N", help="a cluster of N nodes, whatever is listed")
    parser.add_argument("--fresh", action="store_true", help="remove the old cluster's data and logs first")
    parser.add_argument("--restore", type=Path, metavar="FILE", help="a new cluster, with a backup's queue")
    parser.add_argument("--lesson", type=int, metavar="N", help="a lesson on processes of its own")
    add_look(parser)
    worker = parser.add_mutually_exclusive_group()
    worker.add_argument(
        "--tasks",
        action="append",
        default=[],
        metavar="MODULE",
        help="a module or FILE.py whose tasks the worker knows, too; again for more",
    )
    worker.add_argument("--no-worker", action="store_true", help="no worker: jobs wait for one of yours")
    commands = parser.add_subparsers(dest="command", metavar="members | lead | add | remove")
    # A command's own --config leaves alone what was said before its name.
    shared = [with_config(argument_default=argparse.SUPPRESS)]
    commands.add_parser("members", parents=shared, help="who belongs to the cluster that runs")
    lead = commands.add_parser(
        "lead", parents=shared, help="hand the lead over, so that the leader's machine may be stopped"
    )
    lead.add_argument(
        "id", type=int, nargs="?", default=0, help="to whom (default: whoever is best prepared)"
    )
    add = commands.add_parser(
        "add", parents=shared, help="make a server that runs a member, once it has caught up"
    )
    add.add_argument("id", type=int)
    add.add_argument("address", metavar="HOST:PORT", type=address)
    remove = commands.add_parser(
        "remove", parents=shared, help="let a member be none any more, once that is committed"
    )
    remove.add_argument("id", type=int)
    return parser.parse_args()


def with_config(**defaults: Any) -> argparse.ArgumentParser:
    """What says which cluster is meant."""
    parser = argparse.ArgumentParser(add_help=False, **defaults)
    parser.add_argument("--config", metavar="FILE", help="the configuration (default: the config.json here)")
    return parser


def address(text: str) -> tuple[str, int]:
    """Where a new server is."""
    try:
        return host_port.from_text(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def ask_members(arguments: argparse.Namespace) -> None:
    """Say who belongs to a cluster that runs, here or elsewhere, or change that or who leads. Returns once it is so."""
    addresses, access = cluster_meant(arguments.config or DEFAULT_PATH)
    with contextlib.closing(LeaderClient(addresses, access=access)) as calls:
        if arguments.command == "members":
            leader, places = members_of(calls)
            for id, (place, votes) in places.items():
                does = "votes" if votes else "learns"
                say(f"n{id}  {place}  {does}{', leads' if id == leader else ''}")
        elif arguments.command == "lead":
            leader = make_leader(calls, arguments.id)
            wanted = "" if arguments.id in (0, leader) else f", not n{arguments.id}: it may be asked again"
            say(f"n{leader} leads{wanted}.")
        elif arguments.command == "add":
            add_server(calls, arguments.id, arguments.address, CHANGE_TIMEOUT_S, say)
            say(f"n{arguments.id} is a member, and votes.")
        else:
            remove_server(calls, arguments.id, CHANGE_TIMEOUT_S)
            say(f"n{arguments.id} is no member any more. Its process may be stopped, and its files removed.")


def teach(lesson: int, theme: Theme) -> int:
    """Show a lesson on a cluster that lasts as long as its window."""
    from glassraft.learning.progress import Progress, usual_file  # nothing else needs lessons
    from glassraft.learning.translations import chosen, read_texts

    with needing_tk():
        from glassraft.gui.windows import live_lesson
    folder = PROGRAMS / "lessons"
    language = chosen(read_texts(folder), Progress(usual_file()))
    with contextlib.suppress(KeyboardInterrupt):
        live_lesson.teach(folder, lesson, theme, language)
    return 0


def start(supervisor: Supervisor, reporter: Reporter, signals: StopSignals) -> bool:
    """Spawn the nodes. False, once everything is said, where too few start, or somebody stops them before."""
    config = supervisor.config
    with_files = config.nodes_with_files()
    supervisor.start_all(is_new=not with_files)
    deadline = time.monotonic() + START_TIMEOUT_S + supervisor.copying_s
    while "starting" in supervisor.statuses().values() and time.monotonic() < deadline:
        if signals.wait():
            return False
    serving = [node_id for node_id, status in supervisor.statuses().items() if status == "running"]
    reporter.started(serving)
    if len(serving) >= config.majority:
        return True
    reporter.too_few(serving, with_files)
    return False


def run(
    headless: bool,
    supervisor: Supervisor,
    signals: StopSignals,
    theme: Theme = LIGHT,
    may_glance: bool = True,
) -> None:
    """Show the window, or wait, until a signal or the window's closing ends it."""
    if not headless:
        try:
            with contextlib.closing(ProcessControls(supervisor)) as controls, signals.interrupting():
                run_window(supervisor.config, controls, theme=theme, may_glance=may_glance)
            return
        except DisplayMissing as error:
            complain(f"{error}; run without one (--headless)")
        except KeyboardInterrupt:
            return
    say("Running without a window; Ctrl-C stops the cluster.")
    while not signals.wait():
        pass


def stop(supervisor: Supervisor, reporter: Reporter, signals: StopSignals) -> None:
    """Stop every process; at once where a second signal comes. Returns when all are gone."""
    reporter.stopping = True
    if supervisor.alive():
        say("Stopping the nodes (Ctrl-C again: at once).")
    stopping = threading.Thread(target=supervisor.stop_all, name="stopping")
    stopping.start()
    while stopping.is_alive():
        if signals.wait():
            supervisor.kill_all()


if __name__ == "__main__":
    sys.exit(main())
