"""The start of a node's process: its settings, the checks of its command line, and one method per start mode.

Without a start mode, a node opens its existing files. arguments.py has an example of each mode.
"""

import argparse
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config, NodeAddress
from glassraft.config.reader import load_with_student_raft
from glassraft.errors import ConfigError, GlassraftError
from glassraft.node.accept_damage import accept_damage
from glassraft.node.address_change import apply_new_addresses_option, warn_if_addresses_are_ignored
from glassraft.node.bootstrap import BootstrapHandshake, bootstrap_node
from glassraft.node.data_owner import run_as_data_owner
from glassraft.node.failed_start import log_failed_start
from glassraft.node.forced_recovery import parse_lost_nodes, recover_as_single_node
from glassraft.node.open_address import StartKind, reject_open_address
from glassraft.node.os_limits import configure_malloc, raise_open_file_limit
from glassraft.node.repair import NodeRepair
from glassraft.node.saved_node_count import apply_saved_node_count
from glassraft.node.shutdown import ShutdownRequest, install_signal_handlers, shut_down_with_parent
from glassraft.node.student_raft import describe_raft, reject_options
from glassraft.node.terminal_log import print_on_terminal
from glassraft.raft.configuration import Address
from glassraft.rpc.sockets import AddressNotAvailable
from glassraft.storage.expected_tables import check_write_statements
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.snapshot_file import remove_database
from glassraft.storage.stored_membership import read_stored_membership
from glassraft.storage.unused_files import is_unchanged_since_creation
from glassraft.util.breakpoints import handle_breakpoints
from glassraft.util.non_raising_logging import disable_info_logging, log_warning
from glassraft.util.output_errors import ignore_output_errors
from glassraft.util.suggested_commands import format_command

THREAD_SWITCH_INTERVAL_S = 0.001
"""Python's thread switch interval. With the default of 5 ms, one switch can take as long as five commits."""


def configure_process(options: argparse.Namespace, shutdown: ShutdownRequest) -> None:
    """Set up logging, signal handlers, breakpoints, thread switching and the memory allocator."""
    ignore_output_errors()
    if options.quiet and not options.supervised:  # the supervisor waits for the startup message
        disable_info_logging()
    if options.supervised:
        shut_down_with_parent(shutdown)
    install_signal_handlers(shutdown)
    sys.setswitchinterval(THREAD_SWITCH_INTERVAL_S)
    configure_malloc()
    handle_breakpoints(
        _advise_on_breakpoint(options), lambda: shutdown.request_shutdown(0, "stopped from the debugger")
    )


def _advise_on_breakpoint(options: argparse.Namespace) -> str:
    arguments = ["--id", options.id]
    for flag, file in (("--config", options.config), ("--raft", options.raft)):
        if file is not None:
            arguments += [flag, file]
    return f"stop n{options.id} and run this in a terminal: {format_command('node', *arguments)}"


def check_options(config: Config, options: argparse.Namespace) -> None:
    """Raise `ConfigError` if the start modes conflict with each other or with a student's Raft."""
    reject_options(
        config,
        {
            "--join": options.join,
            "--recover": options.recover,
            "--from": options.backup,
            "--accept-damage": options.accept_damage,
        },
    )
    if options.backup and (options.join or (options.new is None and not options.new_once)):
        raise ConfigError(
            "--from creates a new cluster from a backup: it requires --new and cannot be combined with --join"
        )
    if options.accept_damage and (options.join or options.new is not None):
        raise ConfigError("--accept-damage needs this node's existing files: omit --new and --join")


def reject_only_node_without_files(config: Config, options: argparse.Namespace) -> None:
    """Raise `ConfigError` if a node has neither files nor peers, because it may have lost the only copy."""
    is_explicit = options.new is not None or options.join
    if len(config.nodes) == 1 and not is_explicit and not config.has_run_before(options.id):
        create = format_command("node --id", options.id, "--config", config.path, "--new")
        raise ConfigError(
            f"n{options.id} has no files in {config.folders.data}, and no other node knows whether it has run before. "
            f"If it is new, start it once by hand ({create}). Otherwise put its files back, or add --from FILE to that "
            "command to restore a backup"
        )


def check_access(config: Config, options: argparse.Namespace) -> None:
    """Reject an open network address before any file changes. `NodeRepair` checks the final address again."""
    kind: StartKind = "new cluster"
    if config.has_run_before(options.id):
        kind = "has data"
    elif options.join:
        kind = "joining"
    with suppress(AddressNotAvailable):  # The start mode reports it, with its own remedy.
        reject_open_address(config, _predict_host(config, options), kind)


def _predict_host(config: Config, options: argparse.Namespace) -> str:
    """Return the host from the command line, from config.json, or from the files of a node that has joined."""
    if options.host and (options.join or options.recover or options.accept_damage):
        return str(options.host)
    addresses = config.addresses()
    if options.id not in addresses and not options.join and config.raft_file(options.id).exists():
        with suppress(GlassraftError):  # The node reports or repairs that when it opens the file.
            addresses = read_stored_membership(config.raft_file(options.id)).load_addresses()
    return addresses[options.id][0] if options.id in addresses else "127.0.0.1"


class Startup:
    """The steps from a node's command line to its open files, and what a start mode must do after that."""

    repair: NodeRepair
    """The object that opened the files, and reopens them after a failure. `open_files` creates it."""

    def __init__(self, options: argparse.Namespace, shutdown: ShutdownRequest) -> None:
        """Load the configuration, check the options and switch to the user who owns the data files."""
        self._options, self._shutdown = options, shutdown
        self.config = config = load_with_student_raft(options.config, options.raft)
        with self.log_failure():
            run_as_data_owner(config, options.id, backup=options.backup, port=options.port)
        self.config = config = apply_saved_node_count(config, options.id)
        check_access(config, options)
        for warning in () if options.supervised else config.warnings:  # cluster.py has already logged them
            log_warning(f"n{options.id}: {warning}")
        if options.new_with_peers:
            reject_only_node_without_files(config, options)
            options.new_once = True
        if options.new_once and not config.has_run_before(options.id):
            options.new = options.new or ""
        check_options(config, options)
        self.bootstrap_info = describe_raft(config)
        """The node's response to the Founders RPC."""
        self._handshake: BootstrapHandshake | None = None
        self._address: NodeAddress | None = None
        self._contact: Address | None = None

    @contextmanager
    def log_failure(self) -> Iterator[None]:
        """Write the error of a block that starts the node to the node's log, unless a `stop` event has it already."""
        try:
            yield
        except Exception as error:
            if not self._shutdown.is_logged:
                log_failed_start(self.config, self._options.id, error)
            raise

    def open_files(self, repair_class: type[NodeRepair]) -> NodeFiles | None:
        """Prepare the data files as the start mode requires, and open them. Return None if shutdown comes first."""
        config, options = self.config, self._options
        check_write_statements()  # A mistake in the schema must not leave half of a new node's files behind.
        apply_new_addresses_option(config, options)
        if options.join:
            self._join_cluster()
        if options.accept_damage or options.recover:
            self._recover_cluster()
        if options.new is not None and not options.join and not self._bootstrap_cluster():
            return None
        if config.log_events:
            print_on_terminal(f"n{options.id} writes its log to {config.log_file(options.id).with_suffix('.log')}")
        raise_open_file_limit(config)
        self.repair = repair_class(config, options.id, self._shutdown, self._address, self._contact)
        files = self.repair.open_files()
        if files is not None and not options.join:
            warn_if_addresses_are_ignored(config, files.raft)
        if self.repair.is_rejoining:  # The repair requests membership itself.
            self._contact = None
        return files

    # --new

    def _bootstrap_cluster(self) -> bool:
        """Create the node's files together with the other initial members. Return False if shutdown comes first."""
        options = self._options
        self._handshake = bootstrap_node(
            self.config, options.id, options.new, self._shutdown, options.backup, is_supervised=options.supervised
        )
        if self._handshake is not None:
            self.bootstrap_info = self._handshake.handshake_response()
        return self._handshake is not None

    @contextmanager
    def undo_bootstrap_on_error(self) -> Iterator[None]:
        """Delete a new node's files if the block fails, so that it can start as new again. The others wait for it."""
        try:
            yield
        except Exception:
            if self._may_start_as_new_again():
                remove_database(self.config.queue_file(self._options.id))
                remove_database(self.config.raft_file(self._options.id))
            raise

    def _may_start_as_new_again(self) -> bool:
        """Return True if this process created the node's files, never voted, and no peer relies on it."""
        return (
            self._handshake is not None
            and is_unchanged_since_creation(self.config.raft_file(self._options.id))
            and not self._handshake.peer_may_have_finished_handshake()
        )

    # --join

    def _join_cluster(self) -> None:
        """Choose the node's address and create its files. It can request membership only once it is running."""
        from glassraft.node import join  # lazy: only a joining node needs a client and the supervisor package

        self._address = join.resolve_listen_address(self.config, self._options)
        self._contact = join.parse_join_address(self._options.join)
        join.prepare_to_join(self.config, self._address, self._contact)

    def request_membership_if_joining(self, cluster_id: str) -> None:
        if self._address and self._contact:
            from glassraft.node.join import start_join_thread

            start_join_thread(self._address, cluster_id, self._contact, load_user_credentials(self.config))

    # --recover and --accept-damage

    def _recover_cluster(self) -> None:
        """Make the node's files usable although a majority is lost, or although every copy is suspect."""
        options = self._options
        recover = accept_damage if options.accept_damage else recover_as_single_node
        lost = parse_lost_nodes(options.recover) if options.recover else set()
        recover(self.config, options.id, lost, options.host or "", options.port or 0)
