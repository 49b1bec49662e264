"""Aliases that keep programs written against earlier releases working.

This file is the only place that knows the old names. `MODULES` maps each old module path to its current one, and
`NAMES` maps the renamed classes, functions and constants of each module. An old path imports the same module object
as the current path, and `python -m` accepts either. All paths in the tables are relative to `glassraft`.

When you move a module or rename a public name, add it here. tests/released/test_names.py checks the tables against
the list of released names. `glassraft/__init__.py` imports this file, so Python 3.6 must be able to run it.
"""

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType

TYPE_CHECKING = False  # Importing typing would take longer than the rest of `import glassraft`.

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import CodeType
    from typing import Any

PREFIX = "glassraft."

_COMMANDS = {
    "evaluation.competitors.cli": "peers",
    "evaluation.job_trace": "job-trace",
    "evaluation.nemesis.cli": "faults",
    "evaluation.power_loss.cli": "power-loss",
    "evaluation.report.cli": "all",
}
"""The evaluation commands other than benchmarks. Like the benchmarks, each was released with its own `main`."""


def current_path(path: str) -> str:
    """Translate the path of a module-level name, such as "replica.turn.LONG_TURN_S". A current path is unchanged."""
    module, _, name = path.rpartition(".")
    module = MODULES.get(module, module)
    other_module, _, name = _renamed_in(module).get(name, name).rpartition(":")
    return f"{other_module or module}.{name}"


def _evaluation_command(module: str) -> "str | None":
    """Return the NAME in `python -m glassraft.evaluation NAME` if a current module implements such a command."""
    package, _, name = module.rpartition(".")
    return name.replace("_", "-") if package == "evaluation.benchmarks" else _COMMANDS.get(module)


def _renamed_in(module: str) -> "dict[str, str]":
    return dict(pair.split("=") for pair in NAMES.get(module, "").split())


class AliasFinder:
    """An import hook that resolves old module paths, and adds the old names to a module when it is loaded."""

    def __init__(self) -> None:
        self._moved_packages = {MODULES.get(old.rpartition(".")[0]) for old in MODULES}

    def find_spec(
        self, fullname: str, path: "Sequence[str] | None", target: "ModuleType | None" = None
    ) -> "ModuleSpec | None":
        if not fullname.startswith(PREFIX):
            return None
        module = fullname[len(PREFIX) :]
        if module in MODULES:
            return ModuleSpec(fullname, _OldPathLoader(PREFIX + MODULES[module]))  # type: ignore[arg-type]
        if module in NAMES or module in self._moved_packages or _evaluation_command(module):
            for finder in sys.meta_path:
                if type(finder).__module__ == __name__ or not hasattr(finder, "find_spec"):
                    continue
                spec = finder.find_spec(fullname, path, target)
                if spec is not None:
                    spec.loader = _OldNamesLoader(spec.loader)  # type: ignore[assignment]
                    return spec
        return None


class _OldPathLoader:
    """Loads an old module path by importing the current one."""

    def __init__(self, current: str) -> None:
        self._current = current

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        # An import returns whatever sys.modules holds once this method is done.
        sys.modules[module.__name__] = import_module(self._current)

    def get_code(self, fullname: str) -> "CodeType":
        """Return the code that `python -m OLD_PATH` runs."""
        command = _evaluation_command(self._current[len(PREFIX) :])
        module, arguments = (PREFIX + "evaluation", [command]) if command else (self._current, [])
        source = (
            f"import runpy, sys; sys.argv[1:1] = {arguments!r}; "
            f"runpy.run_module({module!r}, run_name=__name__, alter_sys=True)"
        )
        return compile(source, __file__, "exec")


class _OldNamesLoader:
    """Wraps a module's real loader, and adds the module's old names after it has run."""

    def __init__(self, loader: "Any") -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> "Any":
        return getattr(self._loader, name)

    def exec_module(self, module: "Any") -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        _add_old_names(module)


def _add_old_names(module: ModuleType) -> None:
    """Give the module a `__getattr__` (PEP 562) that resolves its old names, and those of its old submodules."""
    path = module.__name__[len(PREFIX) :]
    namespace = vars(module)
    own_getattr = namespace.get("__getattr__")
    command = _evaluation_command(path)

    def old_main(arguments: "Sequence[str] | None" = None) -> "Any":
        dispatcher = import_module(PREFIX + "evaluation.__main__")
        return dispatcher.main([command, *(sys.argv[1:] if arguments is None else arguments)])

    def get_old_name(name: str) -> object:
        if name == "main" and command:
            return old_main
        renamed = _renamed_in(path)
        if name in renamed:
            other_module, _, current = renamed[name].rpartition(":")
            return getattr(import_module(PREFIX + (other_module or path)), current)
        for old_package, package in MODULES.items():
            if package == path and f"{old_package}.{name}" in MODULES:
                return import_module(PREFIX + MODULES[f"{old_package}.{name}"])
        if own_getattr is not None:
            return own_getattr(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    namespace["__getattr__"] = get_old_name
    if "__all__" in namespace:
        namespace["__all__"] = [*namespace["__all__"], *_renamed_in(path)]


MODULES = {
    "access": "auth",
    "access.accounts": "auth.accounts",
    "access.cluster_access": "auth.credentials",
    "access.making": "auth.provisioning",
    "access.rights": "auth.credentials",
    "answer": "explanation",
    "arguments": "util.argparse_types",
    "build": "util.build_id",
    "complaints": "util.diagnostics",
    "dask": "util.dask_cluster",
    "embedded.calls": "embedded.transport",
    "evaluation.analysis": "evaluation.harness.analysis",
    "evaluation.anatomy": "evaluation.benchmarks.latency_breakdown",
    "evaluation.audit": "evaluation.harness.audit",
    "evaluation.catch_up": "evaluation.benchmarks.catch_up",
    "evaluation.clients": "evaluation.harness.clients",
    "evaluation.costs": "evaluation.benchmarks.settings_overhead",
    "evaluation.crowd": "evaluation.benchmarks.backlog",
    "evaluation.cycle": "evaluation.benchmarks.end_to_end",
    "evaluation.effects": "evaluation.benchmarks.exactly_once",
    "evaluation.elections": "evaluation.benchmarks.simulated_elections",
    "evaluation.endurance": "evaluation.benchmarks.kill_loop",
    "evaluation.floors": "evaluation.benchmarks.machine_baseline",
    "evaluation.footprint": "evaluation.benchmarks.footprint",
    "evaluation.gaps": "evaluation.benchmarks.failover",
    "evaluation.latency": "evaluation.benchmarks.latency",
    "evaluation.life": "evaluation.job_trace",
    "evaluation.local_cluster": "supervisor.local_cluster",
    "evaluation.marks": "evaluation.benchmarks.kill_loop",
    "evaluation.nemesis.arena": "evaluation.nemesis.cluster",
    "evaluation.nemesis.command": "evaluation.nemesis.cli",
    "evaluation.nemesis.control": "evaluation.nemesis.fault_control",
    "evaluation.nemesis.load": "evaluation.nemesis.workload",
    "evaluation.nemesis.node_program": "evaluation.nemesis.faulty_node",
    "evaluation.nemesis.register": "evaluation.nemesis.register_model",
    "evaluation.nemesis.timeline": "evaluation.nemesis.report",
    "evaluation.nemesis.verdict": "evaluation.nemesis.checker",
    "evaluation.outage": "evaluation.benchmarks.outage",
    "evaluation.outputs": "evaluation.harness.options",
    "evaluation.peers": "evaluation.competitors",
    "evaluation.peers.command": "evaluation.competitors.cli",
    "evaluation.peers.etcd": "evaluation.competitors.etcd",
    "evaluation.peers.huey": "evaluation.competitors.huey",
    "evaluation.peers.own": "evaluation.competitors.glassraft_adapter",
    "evaluation.peers.peer": "evaluation.competitors.base",
    "evaluation.peers.processes": "evaluation.competitors.processes",
    "evaluation.peers.pysyncobj": "evaluation.competitors.pysyncobj",
    "evaluation.peers.pysyncobj_node": "evaluation.competitors.pysyncobj_node",
    "evaluation.peers.rabbitmq": "evaluation.competitors.rabbitmq",
    "evaluation.peers.rq": "evaluation.competitors.rq",
    "evaluation.peers.work": "evaluation.competitors.workload",
    "evaluation.plots": "evaluation.harness.plots",
    "evaluation.power_loss.__main__": "evaluation.power_loss.cli",
    "evaluation.power_loss.disk": "evaluation.power_loss.disk_model",
    "evaluation.power_loss.lives": "evaluation.power_loss.lifecycle_workload",
    "evaluation.power_loss.promises": "evaluation.power_loss.durability_checks",
    "evaluation.power_loss.real": "evaluation.power_loss.node_workload",
    "evaluation.power_loss.recording": "evaluation.power_loss.strace",
    "evaluation.power_loss.simulated": "evaluation.power_loss.simulated_workload",
    "evaluation.program": "evaluation.__main__",
    "evaluation.real_elections": "evaluation.benchmarks.real_elections",
    "evaluation.results": "evaluation.harness.results",
    "evaluation.scenarios": "evaluation.benchmarks.load_and_payload",
    "evaluation.sink": "evaluation.harness.effect_store",
    "evaluation.steady": "evaluation.benchmarks.soak",
    "evaluation.watching": "evaluation.benchmarks.gui_overhead",
    "evaluation.whole": "evaluation.report",
    "evaluation.whole.command": "evaluation.report.cli",
    "evaluation.whole.comparisons": "evaluation.report.comparison_sections",
    "evaluation.whole.failures": "evaluation.report.failure_sections",
    "evaluation.whole.load": "evaluation.report.load_sections",
    "evaluation.whole.others": "evaluation.report.comparison_sections",
    "evaluation.whole.part": "evaluation.report.section_runner",
    "evaluation.workers": "evaluation.harness.workers",
    "events.apart": "events.background_reader",
    "events.document": "events.docgen",
    "events.fold": "events.replay",
    "events.ways": "events.link_faults",
    "forks": "util.at_fork",
    "hangup": "util.hangup",
    "host_port": "util.host_port",
    "jobqueue.cli": "cli",
    "jobqueue.cli.access": "cli.commands.auth",
    "jobqueue.cli.arguments": "cli.task_arguments",
    "jobqueue.cli.asking": "cli.commands.inspect_jobs",
    "jobqueue.cli.backing_up": "cli.commands.backup",
    "jobqueue.cli.batches": "cli.commands.batches",
    "jobqueue.cli.bulk": "cli.commands.bulk",
    "jobqueue.cli.by_hand": "cli.commands.manage_jobs",
    "jobqueue.cli.calls": "cli.task_call",
    "jobqueue.cli.cluster": "cli.commands.cluster",
    "jobqueue.cli.completion": "cli.commands.completion",
    "jobqueue.cli.display": "cli.format.jobs",
    "jobqueue.cli.display_cluster": "cli.format.cluster",
    "jobqueue.cli.display_many": "cli.format.batches",
    "jobqueue.cli.display_queues": "cli.format.queues",
    "jobqueue.cli.display_schedules": "cli.format.schedules",
    "jobqueue.cli.doctor": "cli.commands.doctor",
    "jobqueue.cli.from_file": "cli.commands.submit_file",
    "jobqueue.cli.job_lines": "cli.job_file",
    "jobqueue.cli.journal": "cli.submit_journal",
    "jobqueue.cli.options": "cli.options",
    "jobqueue.cli.output": "cli.format.output",
    "jobqueue.cli.program": "cli.app",
    "jobqueue.cli.programs": "cli.commands.launch",
    "jobqueue.cli.queues": "cli.commands.queues",
    "jobqueue.cli.running": "cli.commands.run_worker",
    "jobqueue.cli.schedules": "cli.commands.schedules",
    "jobqueue.cli.sizes": "cli.options",
    "jobqueue.cli.statuses": "cli.exit_codes",
    "jobqueue.cli.submitting": "cli.commands.submit",
    "jobqueue.cli.task_modules": "cli.task_modules",
    "jobqueue.cli.terminal": "cli.format.output",
    "jobqueue.cli.watching": "cli.commands.watch",
    "jobqueue.cli.workers": "cli.commands.workers",
    "jobqueue.client": "client",
    "jobqueue.client.addresses": "client.addresses",
    "jobqueue.client.async_client": "client.async_client",
    "jobqueue.client.async_many": "client.async_bulk",
    "jobqueue.client.async_parts": "client.async_managers",
    "jobqueue.client.calls": "client.transport",
    "jobqueue.client.client": "client.client",
    "jobqueue.client.client_attempts": "client.worker_api",
    "jobqueue.client.client_backups": "client.backup",
    "jobqueue.client.client_batches": "client.batches",
    "jobqueue.client.client_cluster": "client.cluster_settings",
    "jobqueue.client.client_many": "client.bulk",
    "jobqueue.client.client_queues": "client.queue_settings",
    "jobqueue.client.client_schedules": "client.schedules",
    "jobqueue.client.client_session": "client.session",
    "jobqueue.client.client_waits": "client.waiting",
    "jobqueue.client.client_workers": "client.workers",
    "jobqueue.client.clock": "embedded.clock",
    "jobqueue.client.gathering": "client.coalescing",
    "jobqueue.client.inline": "client.inline",
    "jobqueue.client.numbered_calls": "client.session_calls",
    "jobqueue.client.workflows": "client.workflows",
    "jobqueue.looking_up": "jobqueue.batch_lookup",
    "jobqueue.machine.backoff": "jobqueue.machine.jobs.backoff",
    "jobqueue.machine.batches": "jobqueue.machine.workflows.batches",
    "jobqueue.machine.book": "jobqueue.machine.store",
    "jobqueue.machine.bulk": "jobqueue.machine.jobs.bulk",
    "jobqueue.machine.by_hand": "jobqueue.machine.jobs.admin",
    "jobqueue.machine.cascade": "jobqueue.machine.workflows.cascade",
    "jobqueue.machine.changing": "jobqueue.machine.jobs.update",
    "jobqueue.machine.circles": "jobqueue.machine.workflows.cycles",
    "jobqueue.machine.cluster": "jobqueue.machine.cluster_settings",
    "jobqueue.machine.counts": "jobqueue.machine.jobs.counts",
    "jobqueue.machine.dependencies": "jobqueue.machine.workflows.dependencies",
    "jobqueue.machine.due": "jobqueue.machine.timers",
    "jobqueue.machine.history": "jobqueue.machine.jobs.history",
    "jobqueue.machine.keys": "jobqueue.machine.jobs.unique_keys",
    "jobqueue.machine.matching": "jobqueue.machine.dispatch.matching",
    "jobqueue.machine.on_dead": "jobqueue.machine.jobs.attempts",
    "jobqueue.machine.origin": "jobqueue.machine.initial_state",
    "jobqueue.machine.partition_marks": "jobqueue.machine.dispatch.partition_cache",
    "jobqueue.machine.partition_settings": "jobqueue.machine.dispatch.partition_settings",
    "jobqueue.machine.partitions": "jobqueue.machine.dispatch.partitions",
    "jobqueue.machine.pruning": "jobqueue.machine.retention.pruning",
    "jobqueue.machine.queues": "jobqueue.machine.dispatch.queues",
    "jobqueue.machine.rates": "jobqueue.machine.jobs.counts",
    "jobqueue.machine.refusals": "jobqueue.machine.rejections",
    "jobqueue.machine.removal": "jobqueue.machine.retention.delete",
    "jobqueue.machine.retrying": "jobqueue.machine.jobs.retry",
    "jobqueue.machine.running": "jobqueue.machine.jobs.attempts",
    "jobqueue.machine.runs": "jobqueue.machine.retention.id_ranges",
    "jobqueue.machine.serving": "jobqueue.machine.dispatch.partition_selection",
    "jobqueue.machine.settings": "jobqueue.machine.dispatch.limits",
    "jobqueue.machine.submitting": "jobqueue.machine.jobs.submit",
    "jobqueue.machine.waiting": "jobqueue.machine.dispatch.wait_reasons",
    "jobqueue.reading": "jobqueue.queries",
    "jobqueue.reading.batch_reader": "jobqueue.queries.batches",
    "jobqueue.reading.queue_reader": "jobqueue.queries.queues",
    "jobqueue.reading.reader": "jobqueue.queries.reader",
    "jobqueue.reading.schedule_reader": "jobqueue.queries.schedules",
    "jobqueue.tasks": "tasks",
    "jobqueue.tasks.calling": "tasks.invocation",
    "jobqueue.tasks.current": "tasks.current",
    "jobqueue.tasks.default_queue": "tasks.default_queue",
    "jobqueue.tasks.earlier_results": "tasks.current",
    "jobqueue.tasks.hooks": "tasks.hooks",
    "jobqueue.tasks.job": "tasks.job",
    "jobqueue.tasks.job_specs": "tasks.job_specs",
    "jobqueue.tasks.outcomes": "tasks.outcomes",
    "jobqueue.tasks.task_files": "tasks.loader",
    "jobqueue.tasks.task_neighbours": "tasks.loader",
    "jobqueue.tasks.task_options": "tasks.options",
    "jobqueue.tasks.task_places": "tasks.source_location",
    "jobqueue.tasks.tasks": "tasks.registry",
    "jobqueue.tasks.tracing": "tasks.tracing",
    "jobqueue.tries": "jobqueue.attempt_count",
    "jobqueue.worker": "worker",
    "jobqueue.worker.attempts": "worker.attempts",
    "jobqueue.worker.child": "worker.executors.child_main",
    "jobqueue.worker.crew": "worker.executors.thread_pool",
    "jobqueue.worker.elsewhere": "worker.executors.external",
    "jobqueue.worker.keeper": "worker.lease_process",
    "jobqueue.worker.leases": "worker.leases",
    "jobqueue.worker.loop_child": "worker.executors.async_process",
    "jobqueue.worker.loops": "worker.executors.event_loop",
    "jobqueue.worker.memory": "worker.executors.shared_state",
    "jobqueue.worker.processes": "worker.executors.processes",
    "jobqueue.worker.program": "worker.main_module",
    "jobqueue.worker.queue_calls": "worker.queue_protocol",
    "jobqueue.worker.reporting": "worker.reporter",
    "jobqueue.worker.runners": "worker.executors.base",
    "jobqueue.worker.slot": "worker.executors.process_slot",
    "jobqueue.worker.stopping": "worker.signals",
    "jobqueue.worker.taking": "worker.fetcher",
    "jobqueue.worker.threads": "worker.executors.threads",
    "jobqueue.worker.wear": "worker.executors.recycling",
    "jobqueue.worker.worker": "worker.worker",
    "json_encoder": "util.json_encoder",
    "learning.duel": "learning.comparison",
    "learning.guide": "learning.playground_runner",
    "learning.on_processes": "learning.live_runner",
    "learning.real_cluster": "learning.live_commands",
    "learning.rules": "learning.broken_rules",
    "learning.texts": "learning.translations",
    "learning.way": "learning.runner",
    "learning.words": "learning.ui_strings",
    "places": "util.paths",
    "playground.comparing": "playground.diff",
    "playground.moment": "playground.state_import",
    "playground.naming": "playground.job_names",
    "playground.runs": "playground.history_tree",
    "printing": "util.console",
    "process": "node",
    "process.before_start": "node.preflight",
    "process.ending": "node.shutdown",
    "process.founding": "node.bootstrap",
    "process.joining": "node.join",
    "process.lobby": "node.bootstrap_server",
    "process.recovering": "node.recovery",
    "process.resources": "node.resources",
    "process.retiring": "node.fencing",
    "progress": "util.progress_bar",
    "raft.compaction": "raft.extensions.compaction",
    "raft.events": "raft.inputs",
    "raft.membership": "raft.extensions.membership",
    "raft.reads": "raft.extensions.reads",
    "raft.snapshot": "raft.extensions.snapshots",
    "raft.transfer": "raft.extensions.transfer",
    "reading": "util.text_input",
    "replica.arrivals": "replica.inputs",
    "replica.finished": "replica.job_waiters",
    "replica.foreseen": "replica.pending_jobs",
    "replica.links": "replica.link_faults",
    "replica.node_reports": "replica.peer_status",
    "replica.overview": "replica.cluster_health",
    "replica.proposing": "replica.proposals",
    "replica.short_nodes": "replica.low_disk",
    "replica.takes": "replica.long_polls",
    "replica.tallies": "replica.recorder",
    "replica.turn": "replica.ready_loop",
    "replica.uncalled": "replica.unreachable_leader",
    "rpc.access": "rpc.client_credentials",
    "rpc.caller": "rpc.call_context",
    "rpc.doors": "rpc.listeners",
    "rpc.guard": "rpc.authorization",
    "rpc.http": "rpc.fast_http",
    "rpc.leader": "rpc.leader_client",
    "rpc.pages": "rpc.http_pages",
    "rpc.raft_calls": "rpc.raft_codec",
    "rpc.reception": "rpc.selector_loop",
    "rpc.shapes": "rpc.fast_codec",
    "service.answers": "service.responses",
    "service.exposition": "service.prometheus",
    "service.pages": "service.http_pages",
    "service.peer_calls": "service.raft_methods",
    "service.why_calls": "service.explain_methods",
    "service.worker_calls": "service.queue_methods",
    "service.workers_seen": "service.worker_registry",
    "shell": "util.console",
    "simulation.bound_table": "simulation.world.tunable_table",
    "simulation.bounds": "simulation.world.tunables",
    "simulation.broken": "simulation.mutants.raft",
    "simulation.broken_queue": "simulation.mutants.queue",
    "simulation.calls": "simulation.actors.client_call",
    "simulation.clients": "simulation.actors.clients",
    "simulation.clock": "simulation.world.clock",
    "simulation.coups": "simulation.faults.targeted",
    "simulation.coups.coup": "simulation.faults.targeted.base",
    "simulation.coups.elections": "simulation.faults.targeted.elections",
    "simulation.coups.leases": "simulation.faults.targeted.leases",
    "simulation.coups.membership": "simulation.faults.targeted.membership",
    "simulation.coups.reading": "simulation.faults.targeted.reads",
    "simulation.coups.replication": "simulation.faults.targeted.replication",
    "simulation.coups.snapshots": "simulation.faults.targeted.snapshots",
    "simulation.dask": "simulation.seed_runner",
    "simulation.disks": "simulation.world.raft_disk",
    "simulation.emptied": "simulation.faults.disk_wipe",
    "simulation.exhaustive.command": "simulation.exhaustive.cli",
    "simulation.exhaustive.frozen": "simulation.exhaustive.server_state",
    "simulation.exhaustive.mail": "simulation.exhaustive.message_set",
    "simulation.exhaustive.messages": "simulation.exhaustive.message_steps",
    "simulation.exhaustive.moves": "simulation.exhaustive.macro_steps",
    "simulation.exhaustive.names": "simulation.exhaustive.symmetry",
    "simulation.exhaustive.numbers": "simulation.exhaustive.interning",
    "simulation.exhaustive.processes": "simulation.exhaustive.shard_pool",
    "simulation.exhaustive.script": "simulation.exhaustive.cli",
    "simulation.exhaustive.share": "simulation.exhaustive.shard",
    "simulation.exhaustive.shortest": "simulation.exhaustive.cli",
    "simulation.exhaustive.steps": "simulation.exhaustive.transitions",
    "simulation.exhaustive.telling": "simulation.exhaustive.report",
    "simulation.explore": "simulation.seed_runner",
    "simulation.files": "simulation.world.sqlite_disks",
    "simulation.handy_workers": "simulation.actors.workflow_workers",
    "simulation.history": "simulation.checks.client_history",
    "simulation.hunt": "simulation.mutants.runner",
    "simulation.job_model": "simulation.checks.job_model",
    "simulation.linearizability": "simulation.checks.linearizability",
    "simulation.misreading": "simulation.mutants.base",
    "simulation.mix": "simulation.actors.workload",
    "simulation.network": "simulation.world.network",
    "simulation.node": "simulation.world.node",
    "simulation.operators": "simulation.actors.membership_admin",
    "simulation.parts": "simulation.world.components",
    "simulation.planner": "simulation.actors.schedule_admin",
    "simulation.promises": "simulation.checks",
    "simulation.promises.known_tasks": "simulation.checks.task_routing",
    "simulation.promises.outages": "simulation.checks.outages",
    "simulation.promises.schedules": "simulation.checks.schedules",
    "simulation.queue_checks": "simulation.checks.queue_invariants",
    "simulation.queue_disk": "simulation.world.queue_disk",
    "simulation.queue_model.submitting": "simulation.queue_model.submit",
    "simulation.queue_model.sweeping": "simulation.queue_model.timers",
    "simulation.recording": "simulation.world.recording",
    "simulation.scenario.apart": "simulation.scenario.differential",
    "simulation.scenario.cluster": "simulation.scenario.commands.cluster",
    "simulation.scenario.looking": "simulation.scenario.commands.inspection",
    "simulation.scenario.managing": "simulation.scenario.commands.admin",
    "simulation.scenario.messages": "simulation.scenario.commands.messages",
    "simulation.scenario.nodes": "simulation.scenario.commands.nodes",
    "simulation.scenario.people": "simulation.scenario.commands.clients",
    "simulation.scenario.scenario": "simulation.scenario.interpreter",
    "simulation.scenario.taken_over": "simulation.scenario.commands.initial_state",
    "simulation.scenario.vocabulary": "simulation.scenario.syntax",
    "simulation.schedule": "simulation.faults.plan",
    "simulation.situations": "simulation.checks.coverage_probes",
    "simulation.snapshots": "simulation.world.snapshots",
    "simulation.steward": "simulation.actors.job_admin",
    "simulation.words": "simulation.trace_text",
    "simulation.workers": "simulation.actors.workers",
    "storage.creation": "storage.sqlite_files",
    "storage.file_usage": "storage.sqlite_files",
    "storage.succession": "storage.recovery",
    "supervisor.keeper": "supervisor.restarter",
    "supervisor.leaders": "supervisor.leader_probe",
    "supervisor.membership": "supervisor.admin_client",
    "syncing": "util.fsync",
    "why": "explain",
    "why.answer": "explain.node_names",
    "why.elections": "explain.elections",
    "why.entry": "explain.commit",
    "why.future": "explain.reachability",
    "why.knowledge": "explain.node_knowledge",
    "why.links": "explain.links",
    "why.logs": "explain.reachability",
    "why.moment": "explain.cluster_state",
    "why.reads": "explain.reads",
    "why.script": "explain.counterexample",
    "why.vanish": "explain.entry_loss",
    "why.votes": "explain.votes",
    "window": "gui",
    "window.actions": "gui.controllers.actions",
    "window.app": "gui.windows.main",
    "window.arrivals": "gui.event_sources.reorder_buffer",
    "window.asking": "gui.narration.explanations",
    "window.attention": "gui.event_sources.poll_policy",
    "window.beside": "gui.subwindows",
    "window.bursts": "gui.narration.bursts",
    "window.calls": "gui.state.client_latency",
    "window.causes": "gui.state.causality",
    "window.controls": "gui.controllers.base",
    "window.endings": "gui.event_sources.end_of_run",
    "window.frames": "gui.windows.base",
    "window.history": "gui.state.role_timeline",
    "window.keys": "gui.controllers.keys",
    "window.layout": "gui.drawing.layout",
    "window.learn_window": "gui.windows.course",
    "window.lesson_window": "gui.windows.lesson",
    "window.lessons": "gui.lesson_catalog",
    "window.links": "gui.narration.link_text",
    "window.measures": "gui.state.metrics",
    "window.menus": "gui.controllers.menus",
    "window.model": "gui.state.model",
    "window.narrate": "gui.narration.narrator",
    "window.outlines": "gui.drawing.outlines",
    "window.packed": "gui.event_sources.archive",
    "window.page": "gui.windows.page_base",
    "window.pages": "gui.pages",
    "window.pages.duel": "gui.pages.comparison",
    "window.pages.learn": "gui.pages.home",
    "window.pages.plan": "gui.pages.teaching_plan",
    "window.pages.rows": "gui.pages.list_page",
    "window.pages.sheet": "gui.pages.context",
    "window.painters": "gui.windows.canvas",
    "window.panels": "gui.windows.panels",
    "window.playback": "gui.state.playback",
    "window.playground_controls": "gui.controllers.playground",
    "window.playground_window": "gui.windows.playground",
    "window.png": "gui.export.png",
    "window.poller": "gui.event_sources.live",
    "window.process_controls": "gui.controllers.live",
    "window.process_lesson": "gui.windows.live_lesson",
    "window.questions": "gui.narration.questions",
    "window.quorum": "gui.state.quorum",
    "window.scene": "gui.scene",
    "window.scene.buttons": "gui.scene.buttons",
    "window.scene.card": "gui.scene.explanation_card",
    "window.scene.clients": "gui.scene.playground_jobs",
    "window.scene.cluster": "gui.scene.cluster",
    "window.scene.glyphs": "gui.scene.glyphs",
    "window.scene.header": "gui.scene.header",
    "window.scene.help": "gui.scene.help",
    "window.scene.jobs": "gui.scene.jobs",
    "window.scene.lesson": "gui.scene.lesson",
    "window.scene.links": "gui.scene.links",
    "window.scene.logs": "gui.scene.logs",
    "window.scene.messages": "gui.scene.messages",
    "window.scene.node": "gui.scene.node",
    "window.scene.rules": "gui.scene.rules",
    "window.scene.runs": "gui.scene.history_tree",
    "window.scene.script": "gui.scene.script",
    "window.scene.sight": "gui.scene.node_perspective",
    "window.scene.spacetime": "gui.scene.spacetime",
    "window.scene.stage": "gui.scene.context",
    "window.scene.story": "gui.scene.event_list",
    "window.scene.strip": "gui.scene.timeline",
    "window.scene.tabs": "gui.scene.tabs",
    "window.scene.transport": "gui.scene.playback_controls",
    "window.scene.waiting": "gui.scene.held_messages",
    "window.shapes": "gui.drawing.shapes",
    "window.simulated": "gui.event_sources.simulated",
    "window.skimming": "gui.event_sources.fast_scan",
    "window.source": "gui.event_sources.base",
    "window.sources": "gui.narration.source_code",
    "window.sprites": "gui.drawing.raster",
    "window.still": "gui.export.screenshot",
    "window.svg": "gui.export.svg",
    "window.tape": "gui.state.event_history",
    "window.tellers": "gui.narration.event_text",
    "window.theme": "gui.drawing.theme",
    "window.traffic": "gui.state.traffic",
    "window.typeface": "gui.export.typeface",
    "window.view": "gui.state.view_state",
    "window.watching": "gui.state.playground_state",
    "window.words": "gui.narration.phrases",
}
"""The current path of each module or package that was moved, or merged into another."""

NAMES = {
    "client.coalescing": "Gathering=RequestCoalescer",
    "client.session_calls": "NumberedCalls=SessionClient",
    "client.transport": "Calls=Transport",
    "embedded.transport": "EmbeddedCalls=EmbeddedTransport",
    "evaluation.__main__": "DEFAULT_OUT=evaluation.benchmarks.load_and_payload:DEFAULT_OUT "
    "QUICK_OUT=evaluation.benchmarks.load_and_payload:QUICK_OUT "
    "CSV_NAME=evaluation.benchmarks.load_and_payload:CSV_NAME SIGNALS=STOP_SIGNALS",
    "evaluation.benchmarks.kill_loop": "NAME=MARK_TASK mark=return_mark KNOWN=WORKER_TASKS",
    "evaluation.harness.options": "check=check_writable picture=parse_plot_path",
    "evaluation.power_loss.cli": "MOST_SECONDS=MAX_SECONDS MOST_WAYS=MAX_DISK_STATES "
    "SHOWN=MAX_REPORTED_VIOLATIONS",
    "evaluation.report": "Section=evaluation.harness.report_document:Section "
    "machine=evaluation.harness.report_document:machine paths=evaluation.harness.report_document:paths "
    "write=evaluation.harness.report_document:write "
    "to_markdown=evaluation.harness.report_document:to_markdown "
    "LONGEST_FIGURE=evaluation.harness.report_document:LONGEST_FIGURE "
    "RAW=evaluation.harness.report_document:RAW PAGE=evaluation.harness.report_document:PAGE",
    "events.link_faults": "Way=LinkFault",
    "explain": "Moment=ClusterState",
    "explain.cluster_state": "Moment=ClusterState",
    "gui.controllers.actions": "Doer=ActionRunner",
    "gui.controllers.base": "LookingOn=ReadOnlyControls",
    "gui.drawing.shapes": "Picture=DisplayList",
    "gui.narration.event_text": "Teller=EventDescriber",
    "gui.pages.context": "Sheet=PageContext",
    "gui.scene": "Stage=RenderContext",
    "gui.scene.context": "Stage=RenderContext",
    "gui.state.event_history": "Tape=EventHistory",
    "gui.windows.lesson": "Taught=LessonWindowBase",
    "jobqueue.machine.dispatch.partition_selection": "Patience=ScanBudget",
    "jobqueue.machine.machine": "Repertoire=Capabilities REPERTOIRE=CAPABILITIES Machine=StateMachine",
    "jobqueue.machine.store": "Refusal=Rejection Book=Store",
    "jobqueue.machine.versions": "SECOND=V2 THIRD=V3",
    "node.bootstrap_server": "Lobby=BootstrapServer",
    "raft.assertions": "InvariantBroken=InvariantViolation",
    "raft.configuration": "NOBODY=EMPTY_CONFIGURATION configuration_text=encode_configuration "
    "addresses_in=parse_addresses",
    "raft.dispatch": "on_time=raft.extensions.handlers:on_tick "
    "on_partly_applied=raft.extensions.handlers:on_partly_applied "
    "on_stopping=raft.extensions.handlers:on_stopping "
    "with_terms=raft.extensions.handlers:with_sender_and_term_check",
    "raft.election": "PreVote=raft.extensions.pre_vote:PreVote "
    "time_out=raft.extensions.handlers:on_election_timeout ask_for_pre_votes=raft.extensions.pre_vote:start "
    "campaign=start_election hear_leader=follow_leader "
    "on_leader_gone=raft.extensions.check_quorum:on_leader_gone "
    "is_left_alone=raft.extensions.handlers:ignores_higher_term "
    "is_disregarded=raft.extensions.check_quorum:ignores_vote_request "
    "quorum_heard_at=raft.extensions.check_quorum:majority_contact_time "
    "quorum_deadline=raft.extensions.check_quorum:step_down_deadline",
    "raft.extensions.compaction": "compact_a_stride=compact_batch",
    "raft.extensions.membership": "WaitingAdd=PendingAdd Leaver=RemovedPeer watch_learners=track_learners "
    "hears=accepts_message hear_learner=on_learner_progress refuse_waiting_adds=reject_pending_adds "
    "tell_leaver=record_removal_sent tell_leavers_soon=notify_removed_peers "
    "hear_leaver=on_removed_peer_reply give_up_leavers=expire_removed_peers",
    "raft.extensions.reads": "WaitingRead=PendingRead take_back=requeue give_up_overdue=reject_overdue "
    "refuse_all=reject_all note_sent=record_round_sent note_answered=record_round_acknowledged",
    "raft.extensions.snapshots": "begin_or_go_on=start_or_resume_transfer "
    "end_if_needless=finish_transfer_if_done needed_after=retain_after send_what_is_due=send_chunk_if_due "
    "drop_if_needless=drop_if_unused give_up_silent=expire_transfer undelivered=on_chunk_undelivered "
    "Incoming=IncomingSnapshot",
    "raft.extensions.transfer": "HandOver=LeadershipTransfer tell_target=send_timeout_now "
    "tell_again=on_heartbeat leave_to_the_furthest=nominate_successor give_up=abort end=finish",
    "raft.inputs": "TimeIs=TimerTick Transfer=TransferLeadership Spare=PauseReplication Event=RaftInput",
    "raft.log": "CATCHING_UP=CATCH_UP_TAIL_FACTOR LARGE=LARGE_ENTRY_BYTES SIZES_COUNT=SIZE_AVERAGE_ENTRIES",
    "raft.ready": "NEVER_STARTED=INITIAL_HARD_STATE Note=TraceEvent Placed=ProposalAppended Refused=Rejected "
    "Chunk=SnapshotChunk Installation=SnapshotInstallation Transferred=LeadershipTransferred",
    "raft.replication": "ANSWERS_WITHIN=raft.extensions.flow_control:REPLY_WAIT_FRACTION "
    "REST_BYTES=raft.extensions.flow_control:MAX_DEFERRED_BYTES "
    "on_spare=raft.extensions.flow_control:on_pause_replication send_what_is_due=send_to_followers",
    "raft.server": "APPLY_BATCH_ENTRIES=raft.core:APPLY_BATCH_ENTRIES "
    "APPLY_BATCH_BYTES=raft.core:APPLY_BATCH_BYTES Role=raft.core:Role",
    "replica.cluster_health": "Trouble=HealthWarning",
    "replica.inputs": "Unserved=NotServed HandedOver=TransferCompleted Settles=Resolvable Ticket=Completion "
    "Origin=MessageMetadata Arrival=Input",
    "replica.long_polls": "WaitingTakes=LongPolls",
    "replica.peer_status": "Standing=PeerStatus Standings=PeerStatusTable",
    "replica.pending_jobs": "Foreseen=PendingJobs",
    "replica.ready_loop": "turn=run_once",
    "replica.recorder": "Tallies=Counters",
    "rpc.leader_client": "LeaderCalls=LeaderClient",
    "rpc.selector_loop": "Reception=SelectorLoop",
    "service.responses": "CommandTicket=CommandFuture TakeTicket=TakeCompletion",
    "simulation.actors.job_admin": "Steward=JobAdmin",
    "simulation.checks": "Broken=simulation.checks.raft_invariants:PropertyViolation "
    "Runs=simulation.checks.raft_invariants:Runs term_in=simulation.checks.raft_invariants:term_in "
    "Seen=simulation.checks.raft_invariants:Seen Checks=simulation.checks.raft_invariants:Checks",
    "simulation.faults": "EFFECTS=simulation.faults.kinds:EFFECTS ROLES=simulation.faults.kinds:ROLES "
    "FEWEST_MEMBERS=simulation.faults.kinds:FEWEST_MEMBERS LEASED_DRIFT=simulation.faults.kinds:LEASED_DRIFT "
    "UNHEARD=simulation.faults.kinds:UNHEARD node_meant=simulation.faults.kinds:node_meant "
    "Fault=simulation.faults.kinds:Fault NumberedFault=simulation.faults.kinds:NumberedFault "
    "NodeFault=simulation.faults.kinds:NodeFault LastingFault=simulation.faults.kinds:LastingFault "
    "Crash=simulation.faults.kinds:Crash CutTurn=simulation.faults.kinds:CutTurn "
    "StillbornLeader=simulation.faults.kinds:StillbornLeader CutReceiver=simulation.faults.kinds:CutReceiver "
    "MajorityDown=simulation.faults.kinds:MajorityDown Blackout=simulation.faults.kinds:Blackout "
    "EmptyDisk=simulation.faults.kinds:EmptyDisk Pause=simulation.faults.kinds:Pause "
    "Isolate=simulation.faults.kinds:Isolate Deafen=simulation.faults.kinds:Deafen "
    "Silence=simulation.faults.kinds:Silence Split=simulation.faults.kinds:Split "
    "Lag=simulation.faults.kinds:Lag BadWeather=simulation.faults.kinds:BadWeather "
    "UnheardRefusals=simulation.faults.kinds:UnheardRefusals Jump=simulation.faults.kinds:Jump "
    "Drift=simulation.faults.kinds:Drift SlowDisk=simulation.faults.kinds:SlowDisk "
    "DiskFills=simulation.faults.kinds:DiskFills QueueStands=simulation.faults.kinds:QueueStands "
    "WorkerDies=simulation.faults.kinds:WorkerDies AddServer=simulation.faults.kinds:AddServer "
    "RemoveServer=simulation.faults.kinds:RemoveServer Transfer=simulation.faults.kinds:Transfer "
    "BeginCoup=simulation.faults.kinds:BeginCoup DrawFault=simulation.faults.kinds:DrawFault "
    "aimed=simulation.faults.kinds:aimed",
    "simulation.faults.targeted.base": "Story=FaultScript Coup=TargetedFault",
    "simulation.mutants.base": "misreading=mutant",
    "simulation.world": "Action=simulation.world.world:Action "
    "ASKS_WHO_BELIEVES=simulation.world.world:ASKS_WHO_BELIEVES LATE=simulation.world.world:LATE "
    "LATEST_S=simulation.world.world:LATEST_S END_SEEN_WITHIN_S=simulation.world.world:END_SEEN_WITHIN_S "
    "FIRST_PORT=simulation.world.world:FIRST_PORT Listener=simulation.world.world:Listener "
    "NobodyWaits=simulation.world.world:NobodyWaits NOBODY_WAITS=simulation.world.world:NOBODY_WAITS "
    "World=simulation.world.world:World",
    "simulation.world.components": "Parts=Components",
    "simulation.world.tunable_table": "Bound=Tunable BOUNDS=TUNABLES",
    "supervisor.restarter": "Keeper=Restarter",
    "util.console": "tell=print_line",
    "util.diagnostics": "tell=log_info complain=log_warning complain_of=log_exception "
    "Complaint=RateLimitedWarning",
    "worker.attempts": "Reins=ExecutionHandle",
    "worker.executors.base": "Here=InProcessHandle",
    "worker.executors.recycling": "Wear=RecyclePolicy",
    "worker.executors.thread_pool": "Crew=RunnerThreads",
    "worker.lease_process": "Keeper=LeaseProcess",
}
"""The renamed names of each current module, as `OLD=NEW`, or as `OLD=MODULE:NEW` if the name moved elsewhere."""
