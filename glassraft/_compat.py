"""Aliases that keep programs written against earlier releases working.

This file is the only place that knows the old names. `MODULES` maps each old module path to its current one, and
`NAMES` maps the renamed classes, functions and constants of each module. `MEMBERS` restores attributes of classes. An
old path imports the same module object as the current path, and `python -m` accepts either. All paths in the tables
are relative to `glassraft`.

When you move a module or rename a public name, add it here. tests/released/test_names.py checks the tables against
the lists of released names. `glassraft/__init__.py` imports this file, so Python 3.6 must be able to run it.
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

NEVER = float("inf")
"""The value of a released constant that the code now spells `math.inf`."""

WIDEST, TRIED, TOP = "candidate · 1 of 5 votes", (0.0, 0.06, -0.06, 0.12, -0.12, 0.18, -0.18), 40.0
"""The values of released constants that the code no longer needs."""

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
        if module in NAMES or module in MEMBERS or module in self._moved_packages or _evaluation_command(module):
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
        for class_name, members in MEMBERS.get(module.__name__[len(PREFIX) :], {}).items():
            for name, member in members.items():
                setattr(getattr(module, class_name), name, member)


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
        if name == "__path__":  # Every `from MODULE import` asks for it, so searching the tables slows startup.
            raise AttributeError(name)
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


class _MovedAttribute:
    """An attribute that is now found at a dotted path. Unlike a property, it lets a subclass assign its own value."""

    def __init__(self, path: str) -> None:
        self._path = path

    def __get__(self, instance: "Any", owner: "type | None" = None) -> "Any":
        if instance is None:
            return self
        for name in self._path.split("."):
            instance = getattr(instance, name)
        return instance


def _run_course_window(course: "Any", *target: object) -> None:
    """Open a lesson or the quiz in a course window on Tk, and block until the user returns to the course."""
    course.navigate(target)
    opener = course.surface.opener
    while opener.lesson_window is not None and opener.lesson_window.is_open:
        opener.lesson_window.surface.run()


def _run_lesson(course: "Any", lesson: "Any") -> None:
    _run_course_window(course, "lesson", lesson.number)


def _run_quiz(course: "Any") -> None:
    _run_course_window(course, "quiz")


MEMBERS: "dict[str, dict[str, dict[str, object]]]" = {
    "gui.windows.base": {"Window": {"root": _MovedAttribute("surface.root")}},
    "gui.windows.course": {
        "CourseWindow": {"teach": _run_lesson, "run_lesson": _run_lesson, "ask": _run_quiz, "run_quiz": _run_quiz}
    },
    "gui.windows.page_window": {
        "PageWindow": {
            "size": _MovedAttribute("surface.size_px"),
            **{name: _MovedAttribute("surface." + name) for name in ("fonts", "painters", "scale")},
        }
    },
    "gui.windows.panels": {
        "WindowPanels": {name: _MovedAttribute("_surface." + name) for name in ("fonts", "menu", "painters", "scale")}
    },
}
"""The former attributes and methods of classes, by current module and class. Those of windows need a Tk surface."""

MODULES = {
    "access": "auth",
    "access.accounts": "auth.accounts",
    "access.cluster_access": "auth.credentials",
    "access.making": "auth.secret_generation",
    "access.rights": "auth.credentials",
    "answer": "explanation_types",
    "arguments": "util.argparse_types",
    "build": "util.build_id",
    "complaints": "util.non_raising_logging",
    "dask": "util.dask_cluster",
    "embedded.calls": "embedded.transport",
    "embedded.driver": "embedded.local_command_applier",
    "evaluation.analysis": "evaluation.harness.event_metrics",
    "evaluation.anatomy": "evaluation.benchmarks.latency_breakdown",
    "evaluation.audit": "evaluation.harness.job_audit",
    "evaluation.catch_up": "evaluation.benchmarks.catch_up",
    "evaluation.clients": "evaluation.harness.client_threads",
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
    "evaluation.nemesis.control": "evaluation.nemesis.clock_disk_faults",
    "evaluation.nemesis.load": "evaluation.nemesis.workload",
    "evaluation.nemesis.node_program": "evaluation.nemesis.faulty_node",
    "evaluation.nemesis.plan": "evaluation.nemesis.fault_schedule",
    "evaluation.nemesis.register": "evaluation.nemesis.register_model",
    "evaluation.nemesis.timeline": "evaluation.nemesis.report",
    "evaluation.nemesis.verdict": "evaluation.nemesis.checker",
    "evaluation.outage": "evaluation.benchmarks.outage",
    "evaluation.outputs": "evaluation.harness.cli_options",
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
    "evaluation.peers.work": "evaluation.competitors.measurements",
    "evaluation.plots": "evaluation.harness.plots",
    "evaluation.power_loss.__main__": "evaluation.power_loss.cli",
    "evaluation.power_loss.disk": "evaluation.power_loss.disk_model",
    "evaluation.power_loss.lives": "evaluation.power_loss.restart_restore_workload",
    "evaluation.power_loss.promises": "evaluation.power_loss.expected_state",
    "evaluation.power_loss.real": "evaluation.power_loss.single_node_workload",
    "evaluation.power_loss.recording": "evaluation.power_loss.strace",
    "evaluation.power_loss.replay": "evaluation.power_loss.file_operation_replay",
    "evaluation.power_loss.simulated": "evaluation.power_loss.simulated_workload",
    "evaluation.program": "evaluation.__main__",
    "evaluation.progress": "util.progress_bar",
    "evaluation.real_elections": "evaluation.benchmarks.real_elections",
    "evaluation.results": "evaluation.harness.load_test_results",
    "evaluation.scenarios": "evaluation.benchmarks.load_and_payload",
    "evaluation.sink": "evaluation.harness.benchmark_tasks",
    "evaluation.steady": "evaluation.benchmarks.soak",
    "evaluation.watching": "evaluation.benchmarks.gui_overhead",
    "evaluation.whole": "evaluation.report",
    "evaluation.whole.command": "evaluation.report.cli",
    "evaluation.whole.comparisons": "evaluation.report.comparison_sections",
    "evaluation.whole.failures": "evaluation.report.failure_sections",
    "evaluation.whole.load": "evaluation.report.load_sections",
    "evaluation.whole.others": "evaluation.report.comparison_sections",
    "evaluation.whole.part": "evaluation.report.section_group_base",
    "evaluation.workers": "evaluation.harness.worker_processes",
    "events.apart": "events.background_reader",
    "events.document": "events.docgen",
    "events.files": "events.rotating_log_files",
    "events.fold": "events.replay",
    "events.ways": "events.network_fault_types",
    "forks": "util.at_fork",
    "gui.windows.canvas": "gui.tk.canvas",
    "hangup": "util.stop_with_parent",
    "host_port": "util.host_port",
    "jobqueue.addresses": "client.addresses",
    "jobqueue.async_client": "client.async_client",
    "jobqueue.async_many": "client.async_bulk_operations",
    "jobqueue.backoff": "jobqueue.machine.jobs.backoff",
    "jobqueue.batch_reader": "jobqueue.queries.job_batches",
    "jobqueue.batches": "jobqueue.machine.workflows.job_batches",
    "jobqueue.book": "jobqueue.machine.store",
    "jobqueue.bulk": "jobqueue.machine.jobs.bulk_operations",
    "jobqueue.by_hand": "jobqueue.machine.jobs.admin_commands",
    "jobqueue.calling": "tasks.invocation",
    "jobqueue.calls": "client.transport",
    "jobqueue.canonical": "jobqueue.canonical_json",
    "jobqueue.cascade": "jobqueue.machine.workflows.outcome_propagation",
    "jobqueue.changing": "jobqueue.machine.jobs.edit_queued_job",
    "jobqueue.circles": "jobqueue.machine.workflows.dependency_cycles",
    "jobqueue.cli": "cli",
    "jobqueue.cli.access": "cli.commands.auth",
    "jobqueue.cli.arguments": "cli.task_arguments",
    "jobqueue.cli.asking": "cli.commands.inspect_jobs",
    "jobqueue.cli.backing_up": "cli.commands.backup",
    "jobqueue.cli.batches": "cli.commands.batches",
    "jobqueue.cli.bulk": "cli.commands.bulk_operations",
    "jobqueue.cli.by_hand": "cli.commands.manage_jobs",
    "jobqueue.cli.calls": "cli.task_call_parsing",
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
    "jobqueue.cli.journal": "cli.submit_resume_journal",
    "jobqueue.cli.options": "cli.options",
    "jobqueue.cli.output": "cli.format.output",
    "jobqueue.cli.program": "cli.app",
    "jobqueue.cli.programs": "cli.commands.launch_programs",
    "jobqueue.cli.queues": "cli.commands.queues",
    "jobqueue.cli.running": "cli.commands.run_worker",
    "jobqueue.cli.schedules": "cli.commands.schedules",
    "jobqueue.cli.sizes": "cli.options",
    "jobqueue.cli.statuses": "cli.exit_codes",
    "jobqueue.cli.submitting": "cli.commands.submit",
    "jobqueue.cli.task_modules": "cli.task_modules",
    "jobqueue.cli.terminal": "cli.format.output",
    "jobqueue.cli.watching": "cli.commands.monitor_and_export",
    "jobqueue.cli.workers": "cli.commands.workers",
    "jobqueue.client": "client",
    "jobqueue.client.addresses": "client.addresses",
    "jobqueue.client.async_client": "client.async_client",
    "jobqueue.client.async_many": "client.async_bulk_operations",
    "jobqueue.client.async_parts": "client.async_admin_api",
    "jobqueue.client.calls": "client.transport",
    "jobqueue.client.client": "client.client",
    "jobqueue.client.client_attempts": "client.job_claim_api",
    "jobqueue.client.client_backups": "client.backup",
    "jobqueue.client.client_batches": "client.batches",
    "jobqueue.client.client_cluster": "client.cluster_settings",
    "jobqueue.client.client_many": "client.bulk_operations",
    "jobqueue.client.client_queues": "client.queue_settings",
    "jobqueue.client.client_schedules": "client.schedules",
    "jobqueue.client.client_session": "client.session",
    "jobqueue.client.client_waits": "client.wait_for_jobs",
    "jobqueue.client.client_workers": "client.worker_admin_api",
    "jobqueue.client.clock": "embedded.clock",
    "jobqueue.client.gathering": "client.coalescer_base",
    "jobqueue.client.inline": "client.inline_execution",
    "jobqueue.client.numbered_calls": "client.deduplicated_rpc_client",
    "jobqueue.client.workflows": "client.workflows",
    "jobqueue.client_attempts": "client.job_claim_api",
    "jobqueue.client_batches": "client.batches",
    "jobqueue.client_cluster": "client.cluster_settings",
    "jobqueue.client_many": "client.bulk_operations",
    "jobqueue.client_queues": "client.queue_settings",
    "jobqueue.client_schedules": "client.schedules",
    "jobqueue.client_session": "client.session",
    "jobqueue.client_workers": "client.worker_admin_api",
    "jobqueue.clock": "embedded.clock",
    "jobqueue.cluster": "jobqueue.machine.cluster_settings",
    "jobqueue.cluster_settings": "jobqueue.commands.cluster_settings",
    "jobqueue.commands.filters": "jobqueue.commands.job_filters",
    "jobqueue.counts": "jobqueue.machine.jobs.counts",
    "jobqueue.cron": "jobqueue.commands.cron",
    "jobqueue.current": "tasks.current_job_context",
    "jobqueue.default_queue": "tasks.default_queue",
    "jobqueue.dependencies": "jobqueue.machine.workflows.dependencies",
    "jobqueue.display": "cli.format.jobs",
    "jobqueue.display_cluster": "cli.format.cluster",
    "jobqueue.display_many": "cli.format.batches",
    "jobqueue.display_queues": "cli.format.queues",
    "jobqueue.display_schedules": "cli.format.schedules",
    "jobqueue.due": "jobqueue.machine.timers",
    "jobqueue.fields": "jobqueue.validators",
    "jobqueue.filters": "jobqueue.commands.job_filters",
    "jobqueue.hooks": "tasks.hooks",
    "jobqueue.inline": "client.inline_execution",
    "jobqueue.job": "tasks.job_handle",
    "jobqueue.job_options": "jobqueue.commands.job_options",
    "jobqueue.job_specs": "tasks.job_specs",
    "jobqueue.keys": "jobqueue.machine.jobs.unique_keys",
    "jobqueue.looking_up": "jobqueue.job_row_lookup",
    "jobqueue.machine.backoff": "jobqueue.machine.jobs.backoff",
    "jobqueue.machine.batches": "jobqueue.machine.workflows.job_batches",
    "jobqueue.machine.book": "jobqueue.machine.store",
    "jobqueue.machine.bulk": "jobqueue.machine.jobs.bulk_operations",
    "jobqueue.machine.by_hand": "jobqueue.machine.jobs.admin_commands",
    "jobqueue.machine.cascade": "jobqueue.machine.workflows.outcome_propagation",
    "jobqueue.machine.changing": "jobqueue.machine.jobs.edit_queued_job",
    "jobqueue.machine.circles": "jobqueue.machine.workflows.dependency_cycles",
    "jobqueue.machine.cluster": "jobqueue.machine.cluster_settings",
    "jobqueue.machine.counts": "jobqueue.machine.jobs.counts",
    "jobqueue.machine.dependencies": "jobqueue.machine.workflows.dependencies",
    "jobqueue.machine.due": "jobqueue.machine.timers",
    "jobqueue.machine.history": "jobqueue.machine.jobs.history",
    "jobqueue.machine.keys": "jobqueue.machine.jobs.unique_keys",
    "jobqueue.machine.machine": "jobqueue.machine.state_machine",
    "jobqueue.machine.matching": "jobqueue.machine.dispatch.worker_task_matching",
    "jobqueue.machine.on_dead": "jobqueue.machine.jobs.attempts",
    "jobqueue.machine.origin": "jobqueue.machine.cluster_ids",
    "jobqueue.machine.partition_marks": "jobqueue.machine.dispatch.queue_partition_cache",
    "jobqueue.machine.partition_settings": "jobqueue.machine.dispatch.queue_partition_settings",
    "jobqueue.machine.partitions": "jobqueue.machine.dispatch.queue_partitions",
    "jobqueue.machine.pruning": "jobqueue.machine.retention.pruning",
    "jobqueue.machine.queues": "jobqueue.machine.dispatch.queues",
    "jobqueue.machine.rates": "jobqueue.machine.jobs.counts",
    "jobqueue.machine.refusals": "jobqueue.machine.rejections",
    "jobqueue.machine.removal": "jobqueue.machine.retention.delete_job_rows",
    "jobqueue.machine.restoring": "jobqueue.machine.backup_restore",
    "jobqueue.machine.retrying": "jobqueue.machine.jobs.retry",
    "jobqueue.machine.running": "jobqueue.machine.jobs.attempts",
    "jobqueue.machine.runs": "jobqueue.machine.retention.prunable_job_id_ranges",
    "jobqueue.machine.serving": "jobqueue.machine.dispatch.queue_partition_selection",
    "jobqueue.machine.settings": "jobqueue.machine.dispatch.queue_limits",
    "jobqueue.machine.submitting": "jobqueue.machine.jobs.submit",
    "jobqueue.machine.versions": "jobqueue.machine.state_machine_versions",
    "jobqueue.machine.waiting": "jobqueue.machine.dispatch.job_wait_reasons",
    "jobqueue.machine.write_behind": "jobqueue.machine.sql_write_buffer",
    "jobqueue.numbered_calls": "client.deduplicated_rpc_client",
    "jobqueue.on_dead": "jobqueue.machine.jobs.attempts",
    "jobqueue.outcomes": "tasks.outcomes",
    "jobqueue.partition_marks": "jobqueue.machine.dispatch.queue_partition_cache",
    "jobqueue.partition_settings": "jobqueue.machine.dispatch.queue_partition_settings",
    "jobqueue.partitions": "jobqueue.machine.dispatch.queue_partitions",
    "jobqueue.pruning": "jobqueue.machine.retention.pruning",
    "jobqueue.queue_options": "jobqueue.commands.queue_options",
    "jobqueue.queue_reader": "jobqueue.queries.queues",
    "jobqueue.queues": "jobqueue.machine.dispatch.queues",
    "jobqueue.rates": "jobqueue.machine.jobs.counts",
    "jobqueue.reader": "jobqueue.queries.reader",
    "jobqueue.reading": "jobqueue.queries",
    "jobqueue.reading.batch_reader": "jobqueue.queries.job_batches",
    "jobqueue.reading.queue_reader": "jobqueue.queries.queues",
    "jobqueue.reading.reader": "jobqueue.queries.reader",
    "jobqueue.reading.schedule_reader": "jobqueue.queries.schedules",
    "jobqueue.refusals": "jobqueue.machine.rejections",
    "jobqueue.removal": "jobqueue.machine.retention.delete_job_rows",
    "jobqueue.retrying": "jobqueue.machine.jobs.retry",
    "jobqueue.rules": "jobqueue.machine.rules",
    "jobqueue.running": "jobqueue.machine.jobs.attempts",
    "jobqueue.schedule_options": "jobqueue.commands.schedule_options",
    "jobqueue.schedule_reader": "jobqueue.queries.schedules",
    "jobqueue.schedules": "jobqueue.machine.schedules",
    "jobqueue.schema": "jobqueue.machine.schema",
    "jobqueue.serving": "jobqueue.machine.dispatch.queue_partition_selection",
    "jobqueue.sessions": "jobqueue.machine.sessions",
    "jobqueue.settings": "jobqueue.machine.dispatch.queue_limits",
    "jobqueue.submitting": "jobqueue.machine.jobs.submit",
    "jobqueue.task_options": "tasks.options",
    "jobqueue.tasks": "tasks",
    "jobqueue.tasks.calling": "tasks.invocation",
    "jobqueue.tasks.current": "tasks.current_job_context",
    "jobqueue.tasks.default_queue": "tasks.default_queue",
    "jobqueue.tasks.earlier_results": "tasks.current_job_context",
    "jobqueue.tasks.hooks": "tasks.hooks",
    "jobqueue.tasks.job": "tasks.job_handle",
    "jobqueue.tasks.job_specs": "tasks.job_specs",
    "jobqueue.tasks.outcomes": "tasks.outcomes",
    "jobqueue.tasks.task_files": "tasks.loader",
    "jobqueue.tasks.task_neighbours": "tasks.loader",
    "jobqueue.tasks.task_options": "tasks.options",
    "jobqueue.tasks.task_places": "tasks.task_definition_location",
    "jobqueue.tasks.tasks": "tasks.registry",
    "jobqueue.tasks.tracing": "tasks.tracing",
    "jobqueue.times": "jobqueue.time_parsing",
    "jobqueue.tracing": "tasks.tracing",
    "jobqueue.tries": "jobqueue.attempt_number_display",
    "jobqueue.versions": "jobqueue.machine.state_machine_versions",
    "jobqueue.worker": "worker",
    "jobqueue.worker.attempts": "worker.job_attempt_tracking",
    "jobqueue.worker.child": "worker.executors.child_main",
    "jobqueue.worker.crew": "worker.executors.elastic_thread_pool",
    "jobqueue.worker.elsewhere": "worker.executors.futures_and_dask",
    "jobqueue.worker.keeper": "worker.lease_renewal_process",
    "jobqueue.worker.leases": "worker.leases",
    "jobqueue.worker.loop_child": "worker.executors.async_job_process",
    "jobqueue.worker.loops": "worker.executors.event_loop",
    "jobqueue.worker.memory": "worker.executors.job_status_shared_memory",
    "jobqueue.worker.processes": "worker.executors.process_executor",
    "jobqueue.worker.program": "worker.user_main_import_checks",
    "jobqueue.worker.queue_calls": "worker.queue_client_interface",
    "jobqueue.worker.reporting": "worker.outcome_reporter",
    "jobqueue.worker.runners": "worker.executors.base",
    "jobqueue.worker.slot": "worker.executors.sync_job_process",
    "jobqueue.worker.stopping": "worker.signals",
    "jobqueue.worker.taking": "worker.job_fetcher",
    "jobqueue.worker.threads": "worker.executors.thread_executor",
    "jobqueue.worker.wear": "worker.executors.process_recycling",
    "jobqueue.worker.worker": "worker.worker",
    "jobqueue.workflows": "client.workflows",
    "jobqueue.write_behind": "jobqueue.machine.sql_write_buffer",
    "json_encoder": "util.json_encoder",
    "learning.duel": "learning.broken_rule_comparison",
    "learning.guide": "learning.playground_runner",
    "learning.on_processes": "learning.real_cluster_runner",
    "learning.real_cluster": "learning.real_cluster_lesson_commands",
    "learning.rules": "learning.broken_rule_lessons",
    "learning.texts": "learning.translations",
    "learning.way": "learning.lesson_runner_base",
    "learning.words": "learning.ui_strings",
    "loading": "startup_guard",
    "places": "util.entry_script_paths",
    "playground.comparing": "playground.cluster_state_diff",
    "playground.goal": "playground.challenge_goals",
    "playground.moment": "playground.cluster_state_import",
    "playground.naming": "playground.job_name_mapping",
    "playground.runs": "playground.history_tree",
    "printing": "util.console",
    "process": "node",
    "process.before_start": "node.preflight",
    "process.ending": "node.shutdown",
    "process.founding": "node.bootstrap",
    "process.joining": "node.join",
    "process.lobby": "node.bootstrap_server",
    "process.recovering": "node.forced_recovery",
    "process.resources": "node.os_limits",
    "process.retiring": "node.post_recovery_fencing",
    "progress": "util.progress_bar",
    "raft.compaction": "raft.extensions.compaction",
    "raft.events": "raft.inputs",
    "raft.membership": "raft.extensions.membership",
    "raft.reads": "raft.extensions.reads",
    "raft.snapshot": "raft.extensions.snapshots",
    "raft.transfer": "raft.extensions.transfer",
    "reading": "util.text_file_decoding",
    "replica.administration": "service.administration",
    "replica.answers": "service.rpc_response_builders",
    "replica.arrivals": "replica.loop_inputs",
    "replica.arrived": "replica.input_handlers",
    "replica.digests": "replica.state_divergence_check",
    "replica.disk_space": "replica.disk_space_monitor",
    "replica.driver": "replica.raft_loop_threads",
    "replica.environment": "replica.io_interfaces",
    "replica.exposition": "service.prometheus",
    "replica.finished": "replica.job_completion_waiters",
    "replica.foreseen": "replica.unapplied_job_submissions",
    "replica.handlers": "replica.input_handlers",
    "replica.interfaces": "replica.io_interfaces",
    "replica.links": "replica.network_fault_injection",
    "replica.metrics": "service.metrics",
    "replica.node_reports": "replica.peer_status",
    "replica.overview": "replica.cluster_health",
    "replica.pages": "service.health_and_metrics_endpoints",
    "replica.peer_calls": "service.raft_rpcs",
    "replica.peers": "replica.peer_connections",
    "replica.proposing": "replica.proposals",
    "replica.queue_commands": "service.queue_write_rpcs",
    "replica.queue_reads": "service.queue_read_rpcs",
    "replica.recorder": "replica.event_recorder",
    "replica.room": "replica.disk_space_monitor",
    "replica.schedules": "replica.periodic_job_scheduler",
    "replica.service": "service.service",
    "replica.short_nodes": "replica.low_disk_handling",
    "replica.standing": "replica.peer_status",
    "replica.state": "replica.node_status_reports",
    "replica.takes": "replica.worker_long_polls",
    "replica.tallies": "replica.event_recorder",
    "replica.turn": "replica.raft_loop",
    "replica.uncalled": "replica.transfer_if_unreachable",
    "replica.worker_calls": "service.queue_rpc_method_table",
    "replica.workers_seen": "service.worker_registry",
    "rpc.access": "rpc.client_credentials",
    "rpc.caller": "rpc.call_context",
    "rpc.doors": "rpc.extra_listening_sockets",
    "rpc.faults": "rpc.xmlrpc_faults",
    "rpc.guard": "rpc.authorization",
    "rpc.http": "rpc.fast_http",
    "rpc.leader": "rpc.leader_client",
    "rpc.methods": "rpc.method_argument_checking",
    "rpc.pages": "rpc.http_get_response_types",
    "rpc.raft_calls": "rpc.raft_codec",
    "rpc.reception": "rpc.selector_loop",
    "rpc.shapes": "rpc.fast_codec",
    "service.answers": "service.rpc_response_builders",
    "service.backend": "service.replica_access",
    "service.exposition": "service.prometheus",
    "service.leader_watch": "service.leader_failure_detector",
    "service.pages": "service.health_and_metrics_endpoints",
    "service.peer_calls": "service.raft_rpcs",
    "service.queue_commands": "service.queue_write_rpcs",
    "service.queue_methods": "service.queue_rpc_method_table",
    "service.queue_reads": "service.queue_read_rpcs",
    "service.why_calls": "service.explain_waiting_job_rpc",
    "service.worker_calls": "service.queue_rpc_method_table",
    "service.workers_seen": "service.worker_registry",
    "shell": "util.console",
    "simulation.bound_table": "simulation.world.production_limit_catalog",
    "simulation.bounds": "simulation.world.patch_production_limits",
    "simulation.broken": "simulation.mutants.raft",
    "simulation.broken_queue": "simulation.mutants.queue",
    "simulation.calls": "simulation.actors.retrying_client_call",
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
    "simulation.dask": "simulation.multi_seed_runner",
    "simulation.disks": "simulation.world.raft_disk",
    "simulation.emptied": "simulation.faults.disk_wipe",
    "simulation.exhaustive.cluster": "simulation.exhaustive.cluster_model",
    "simulation.exhaustive.command": "simulation.exhaustive.cli",
    "simulation.exhaustive.frozen": "simulation.exhaustive.server_state",
    "simulation.exhaustive.history": "simulation.exhaustive.safety_checks",
    "simulation.exhaustive.mail": "simulation.exhaustive.messages_in_flight",
    "simulation.exhaustive.messages": "simulation.exhaustive.successors_per_event",
    "simulation.exhaustive.moves": "simulation.exhaustive.successors_per_rpc_round",
    "simulation.exhaustive.names": "simulation.exhaustive.symmetry",
    "simulation.exhaustive.numbers": "simulation.exhaustive.interning",
    "simulation.exhaustive.processes": "simulation.exhaustive.search_process_pool",
    "simulation.exhaustive.script": "simulation.exhaustive.cli",
    "simulation.exhaustive.share": "simulation.exhaustive.visited_states_shard",
    "simulation.exhaustive.shortest": "simulation.exhaustive.cli",
    "simulation.exhaustive.steps": "simulation.exhaustive.server_transition_cache",
    "simulation.exhaustive.telling": "simulation.exhaustive.report",
    "simulation.explore": "simulation.multi_seed_runner",
    "simulation.files": "simulation.world.sqlite_disks",
    "simulation.handy_workers": "simulation.actors.follow_up_job_workers",
    "simulation.history": "simulation.checks.client_history",
    "simulation.hunt": "simulation.mutants.runner",
    "simulation.job_model": "simulation.checks.job_linearizability_model",
    "simulation.linearizability": "simulation.checks.linearizability",
    "simulation.misreading": "simulation.mutants.base",
    "simulation.mix": "simulation.actors.random_job_options",
    "simulation.network": "simulation.world.network",
    "simulation.node": "simulation.world.node",
    "simulation.operators": "simulation.actors.membership_admin",
    "simulation.parts": "simulation.world.swappable_node_classes",
    "simulation.planner": "simulation.actors.schedule_admin",
    "simulation.promises": "simulation.checks",
    "simulation.promises.known_tasks": "simulation.checks.task_routing",
    "simulation.promises.outages": "simulation.checks.lease_outage_checker",
    "simulation.promises.schedules": "simulation.checks.job_schedules",
    "simulation.queue_checks": "simulation.checks.queue_invariants",
    "simulation.queue_disk": "simulation.world.queue_disk",
    "simulation.queue_model.submitting": "simulation.queue_model.submit",
    "simulation.queue_model.sweeping": "simulation.queue_model.timers",
    "simulation.recording": "simulation.world.event_recording",
    "simulation.run": "simulation.single_run",
    "simulation.scenario.apart": "simulation.scenario.broken_rule_comparison",
    "simulation.scenario.cluster": "simulation.scenario.commands.create_cluster",
    "simulation.scenario.looking": "simulation.scenario.commands.inspection",
    "simulation.scenario.managing": "simulation.scenario.commands.job_and_queue_admin",
    "simulation.scenario.messages": "simulation.scenario.commands.messages",
    "simulation.scenario.nodes": "simulation.scenario.commands.nodes",
    "simulation.scenario.people": "simulation.scenario.commands.clients",
    "simulation.scenario.scenario": "simulation.scenario.interpreter",
    "simulation.scenario.taken_over": "simulation.scenario.commands.initial_state",
    "simulation.scenario.texts": "simulation.transcript_format",
    "simulation.scenario.vocabulary": "simulation.scenario.syntax",
    "simulation.schedule": "simulation.faults.fault_schedule",
    "simulation.schedule_checks": "simulation.checks.job_schedules",
    "simulation.situations": "simulation.checks.coverage_observer",
    "simulation.snapshots": "simulation.world.snapshots",
    "simulation.steward": "simulation.actors.job_admin",
    "simulation.words": "simulation.transcript_format",
    "simulation.workers": "simulation.actors.workers",
    "storage.creation": "storage.sqlite_files",
    "storage.file_usage": "storage.sqlite_files",
    "storage.identity": "storage.node_identity",
    "storage.pages": "storage.sqlite_files",
    "storage.restoring": "storage.backup_restore",
    "storage.succession": "storage.forced_recovery",
    "supervisor.child": "supervisor.child_process",
    "supervisor.keeper": "supervisor.restarter",
    "supervisor.leaders": "supervisor.leader_discovery",
    "supervisor.membership": "supervisor.admin_client",
    "supervisor.process": "supervisor.restartable_process",
    "supervisor.reporter": "supervisor.console_status_output",
    "syncing": "util.fsync",
    "why": "explain",
    "why.answer": "explain.node_id_formatting",
    "why.elections": "explain.elections",
    "why.entry": "explain.commit",
    "why.future": "explain.reachable_state_search",
    "why.knowledge": "explain.node_view_of_peers",
    "why.links": "explain.connectivity",
    "why.logs": "explain.reachable_state_search",
    "why.moment": "explain.cluster_state",
    "why.reads": "explain.reads",
    "why.script": "explain.entry_loss_scenarios",
    "why.vanish": "explain.entry_loss",
    "why.votes": "explain.votes",
    "window": "gui",
    "window.actions": "gui.controllers.node_and_network_actions",
    "window.app": "gui.windows.main",
    "window.arrivals": "gui.event_sources.reorder_buffer",
    "window.asking": "gui.narration.explanation_popup_text",
    "window.attention": "gui.event_sources.adaptive_poll_rate",
    "window.beside": "gui.window_launchers",
    "window.bursts": "narration.repeated_event_summaries",
    "window.calls": "gui.state.client_latency",
    "window.causes": "gui.state.causality",
    "window.controls": "gui.controllers.base",
    "window.endings": "gui.event_sources.down_node_detection",
    "window.frames": "gui.windows.frame_loop",
    "window.history": "gui.state.role_timeline",
    "window.keys": "gui.controllers.key_bindings",
    "window.layout": "gui.drawing.layout",
    "window.learn_window": "gui.windows.course",
    "window.lesson_window": "gui.windows.lesson",
    "window.lessons": "gui.lesson_catalog",
    "window.links": "narration.network_fault_text",
    "window.measures": "gui.state.metrics",
    "window.menus": "gui.controllers.menus",
    "window.model": "gui.state.cluster_model",
    "window.narrate": "narration.narrator",
    "window.outlines": "gui.drawing.shapes_to_polygons",
    "window.packed": "gui.event_sources.run_archive",
    "window.page": "gui.windows.page_window",
    "window.pages": "gui.pages",
    "window.pages.duel": "gui.pages.broken_rule_comparison",
    "window.pages.learn": "gui.pages.home",
    "window.pages.plan": "gui.pages.teaching_plan",
    "window.pages.rows": "gui.pages.clickable_list_page",
    "window.pages.sheet": "gui.pages.shared_page_drawing",
    "window.painters": "gui.tk.canvas",
    "window.panels": "gui.windows.panels",
    "window.playback": "gui.state.playback",
    "window.playground_controls": "gui.controllers.playground",
    "window.playground_window": "gui.windows.playground",
    "window.png": "gui.export.png",
    "window.poller": "gui.event_sources.live_cluster",
    "window.process_controls": "gui.controllers.node_processes",
    "window.process_lesson": "gui.windows.real_cluster_lesson",
    "window.questions": "narration.why_question_for_event",
    "window.quorum": "gui.state.quorum",
    "window.scene": "gui.scene",
    "window.scene.buttons": "gui.scene.buttons",
    "window.scene.card": "gui.scene.explanation_card",
    "window.scene.clients": "gui.scene.playground_jobs",
    "window.scene.cluster": "gui.scene.cluster_panel",
    "window.scene.glyphs": "gui.scene.glyphs",
    "window.scene.header": "gui.scene.header",
    "window.scene.help": "gui.scene.popups",
    "window.scene.jobs": "gui.scene.jobs_tab",
    "window.scene.lesson": "gui.scene.lesson",
    "window.scene.links": "gui.scene.network_links",
    "window.scene.logs": "gui.scene.log_panel",
    "window.scene.messages": "gui.scene.moving_messages",
    "window.scene.node": "gui.scene.node_details",
    "window.scene.rules": "gui.scene.raft_rules_tab",
    "window.scene.runs": "gui.scene.history_tree",
    "window.scene.script": "gui.scene.scenario_script_tab",
    "window.scene.sight": "gui.scene.node_perspective",
    "window.scene.spacetime": "gui.scene.spacetime_diagram",
    "window.scene.stage": "gui.scene.render_context",
    "window.scene.story": "gui.scene.event_list",
    "window.scene.strip": "gui.scene.timeline",
    "window.scene.tabs": "gui.scene.tabs",
    "window.scene.transport": "gui.scene.playback_controls",
    "window.scene.waiting": "gui.scene.undelivered_messages",
    "window.shapes": "gui.drawing.shapes",
    "window.simulated": "gui.event_sources.simulated_timestamp_fixup",
    "window.skimming": "gui.event_sources.lazy_event_batch_parsing",
    "window.source": "gui.event_sources.base",
    "window.sources": "gui.narration.raft_rule_source_lookup",
    "window.sprites": "gui.drawing.raster",
    "window.still": "gui.export.screenshot",
    "window.svg": "gui.export.svg",
    "window.tape": "gui.state.event_history",
    "window.tellers": "narration.single_event_descriptions",
    "window.theme": "gui.drawing.theme",
    "window.traffic": "gui.state.message_animation",
    "window.typeface": "gui.export.typeface",
    "window.view": "gui.state.view_state",
    "window.watching": "gui.state.playground_state",
    "window.words": "narration.node_and_job_wording",
}
"""The current path of each module or package that was moved, or merged into another."""

NAMES = {
    "auth.accounts": "VARIABLE=SECRETS_ENV_VAR LOOK_EVERY_S=SECRETS_RELOAD_INTERVAL_S LEAST_LENGTH=MIN_SECRET_LENGTH "
    "accounts_in=parse_accounts",
    "auth.credentials": "OWN_SECRET=CLIENT_SECRET_ENV_VAR OWN_AUTHORITY=CA_FILE_ENV_VAR guard_of=load_access_policy "
    "server_tls=load_server_tls_context peer_access=load_peer_credentials own_access=load_user_credentials "
    "cluster_of=load_cluster_endpoints own_tokens=basic_auth_tokens_from_env "
    "access_by_environment=credentials_from_environment OPEN_PAGES=UNAUTHENTICATED_HTTP_PATHS "
    "RIGHTS_OF=ACCESS_RIGHTS_BY_ENDPOINT",
    "auth.secret_generation": "DAYS=CERTIFICATE_VALIDITY_DAYS LONGEST_NAME=MAX_COMMON_NAME_LENGTH "
    "EVERYBODY=DEFAULT_ACCOUNTS make_secrets=create_secrets_file change_secret=rotate_account_secret",
    "cli.app": "GROUPS=COMMAND_MODULES ShowVersion=VersionAction parser=build_parser",
    "cli.commands.backup": "SCHEDULES=COUNT_SCHEDULES_SQL",
    "cli.commands.bulk_operations": "add_ids_or_filter=add_job_selection_arguments wanted_by=parse_job_filter "
    "follow=run_bulk_operation",
    "cli.commands.cluster": "DEFAULT=RESET_TO_DEFAULT_KEYWORD",
    "cli.commands.completion": "Level=CommandCompletions script=generate_script levels=collect_completions "
    "SCRIPTS=SCRIPT_GENERATORS",
    "cli.commands.doctor": "ANSWER_S=RPC_TIMEOUT_S CERTIFICATE_DAYS=CERTIFICATE_WARNING_DAYS "
    "SOON_S=UNCLAIMED_JOB_WARNING_AGE_S ELECTION_S=WAIT_FOR_ELECTION_S TO_BE_HEARD=NO_LEADER_CONTACT_REMEDY "
    "TO_LEAD_ELSEWHERE=UNREACHABLE_LEADER_REMEDY TO_PROLONG=EXPIRING_CA_REMEDY examine=run_checks "
    "of_config=check_config of_secrets=check_secrets of_authority=check_certificate_authority "
    "of_this_machine=check_local_disk of_nodes=check_nodes of_node=check_node of_certificate=check_certificate "
    "of_members=check_membership of_hearing=check_followers_reach_leader "
    "of_unreached_leader=check_client_reaches_leader of_queues=check_queues_without_workers "
    "of_tasks=check_unknown_tasks",
    "cli.commands.inspect_jobs": "PAGE=MAX_PAGE_SIZE WHY_AFTER_S=SHOW_JOB_WAIT_REASON_AFTER_S "
    "add_filters=add_filter_options wanted_jobs=iter_matching_jobs finished_of=wait_for_jobs "
    "answer_with_result=wait_and_print_result",
    "cli.commands.launch_programs": "MEMBERSHIP=HELP_BY_MEMBERSHIP_SUBCOMMAND PROGRAM_OF=SCRIPT_FILE_BY_SUBCOMMAND "
    "not_run=reject_misplaced_global_option run_program=dispatch_to_node_or_gui_script",
    "cli.commands.monitor_and_export": "EVERY_S=DEFAULT_WATCH_INTERVAL_S PAGE=EXPORT_PAGE_SIZE",
    "cli.commands.queues": "NO_LIMIT=NO_LIMIT_KEYWORD",
    "cli.commands.run_worker": "SUPERVISED_GRACE_S=SUPERVISED_SHUTDOWN_GRACE_S served_queues=parse_queues_option",
    "cli.commands.submit_file": "submit_from=submit_from_file read_jobs=cli.job_file:parse_jobs",
    "cli.commands.workers": "RUNNING_SEEN=MAX_RUNNING_JOBS_FETCHED workers_of=fetch_workers",
    "cli.exit_codes": "REFUSED=REQUEST_REJECTED UNKNOWN=OUTCOME_UNKNOWN NOT_FINISHED=JOB_NOT_FINISHED "
    "TEXT=HELP_EPILOG status_of=exit_status_for_error",
    "cli.format.batches": "bulk=format_bulk_progress batches=format_batch_list batch=format_batch_details",
    "cli.format.cluster": "SIZES=BYTE_SIZE_SETTING_NAMES settings=format_settings cluster=format_cluster_status "
    "size=format_size exactly=format_exact_duration setting=format_setting_value",
    "cli.format.jobs": "value=format_as_text_or_json value_in_line=format_value_on_one_line table=format_table "
    "labelled=format_labelled_line moment=format_timestamp jobs=format_job_list job=format_job_details "
    "outcomes=format_finished_jobs done_by_hand=format_job_action_results stats=format_stats "
    "watched=format_queue_and_worker_dashboard workers=format_workers tasks=format_tasks "
    "duration=util.console:format_duration_ms",
    "cli.format.output": "show=print_as_json_or_text width=terminal_width STYLES=TERMINAL_STYLES_BY_PATTERN "
    "is_seen=is_terminal fitted=crop_to_terminal write=print_text write_exactly=print_verbatim "
    "REDRAW_S=util.progress_bar:REDRAW_INTERVAL_S",
    "cli.format.queues": "WITHOUT_NAME=NO_TENANT_LABEL settings=format_queue_settings one=format_queue_details "
    "queues=format_queue_list",
    "cli.format.schedules": "schedules=format_schedule_list schedule=format_schedule_details times=format_recurrence "
    "was_set=format_saved_confirmation firing=format_manual_run_result",
    "cli.job_file": "Line=JobLine named=prefix_errors_with_line read_jobs=parse_jobs",
    "cli.options": "PATIENCE_S=DEFAULT_TIMEOUT_S Run=CommandHandler OneLineParser=OneLineErrorParser "
    "Commands=CommandRegistry everywhere=build_global_parser queue_of=open_queue "
    "cluster_of=cluster_location_from_options config_of=selected_config_path seconds=parse_duration "
    "instant=parse_future_time given=specified_options add_ids=add_job_ids_argument "
    "add_within=add_wait_timeout_option add_stale=add_stale_read_option is_stale=allows_stale_reads "
    "whole_number=parse_integer size=parse_size",
    "cli.submit_resume_journal": "SURE_S=MAX_RESEND_AGE_S ENDING=JOURNAL_SUFFIX UnderWay=UnansweredSubmission "
    "Journal=SubmitJournal",
    "cli.task_arguments": "Kinds=JsonTypes read_arguments=parse_task_arguments",
    "cli.task_call_parsing": "add_call=add_task_call_arguments call_of=parse_task_call check_call=check_task_call "
    "tell_of_unknown=warn_about_unknown_tasks",
    "cli.task_modules": "TASKS_VARIABLE=TASKS_ENV_VAR add_task_modules=add_tasks_option",
    "client": "TIMEOUT_S=client.client:DEFAULT_TIMEOUT_S LONGEST_POLL_S=client.wait_for_jobs:MAX_LONG_POLL_S "
    "SHORT_POLL_S=client.wait_for_jobs:POLL_ALL_JOBS_INTERVAL_S "
    "WAIT_AT_ONCE=client.wait_for_jobs:MAX_JOBS_PER_WAIT_REQUEST value_of=client.wait_for_jobs:unwrap_job_result",
    "client.addresses": "CLUSTER_VARIABLE=CLUSTER_ENV_VAR Nodes=ClusterLocation cluster_named=parse_cluster_location "
    "named_here=default_cluster_location cluster_meant=resolve_cluster",
    "client.async_admin_api": "OnThreads=AsyncRunnerOfBlockingCalls",
    "client.async_bulk_operations": "AsyncManyJobs=AsyncBulkOperationsMixin",
    "client.async_client": "THREADS=THREAD_POOL_SIZE POLL_S=MAX_LONG_POLL_S SHORTEST_POLL_S=MIN_LONG_POLL_S",
    "client.backup": "TRIES=MAX_DOWNLOAD_ATTEMPTS READ_S=EXTRA_WAIT_PER_CHUNK_S Tell=ProgressCallback "
    "take=download_backup",
    "client.batches": "FIRST_POLL_S=INITIAL_POLL_INTERVAL_S LONGEST_POLL_S=MAX_POLL_INTERVAL_S "
    "progress_of=parse_bulk_progress filter_as_wire=encode_job_filter not_over=make_batch_timeout_error "
    "not_done=make_bulk_timeout_error polled=poll_with_backoff looks=iter_poll_timeouts_and_pauses",
    "client.bulk_operations": "submitted_by=parse_submitted_jobs ManyJobs=BulkOperationsMixin",
    "client.client": "TIMEOUT_S=DEFAULT_TIMEOUT_S TAKERS=CLAIM_COALESCER_CACHE_SIZE",
    "client.cluster_settings": "TIMES=DURATION_SETTINGS settings_as_wire=cluster_settings_to_wire "
    "settings_in_seconds=cluster_settings_from_wire",
    "client.coalescer_base": "MOST=MAX_COMBINED_REQUESTS MOST_BYTES=MAX_COMBINED_BYTES "
    "PATIENCE_S=MAX_WAIT_BEFORE_SENDING_ALONE_S COMES_AGAIN=SEND_DELAY_FRACTION_OF_RTT COMES_AGAIN_S=MAX_SEND_DELAY_S "
    "Item=RequestPayload Answer=Response Gathering=RequestCoalescer",
    "client.deduplicated_rpc_client": "SURE_SHARE=RETRY_WINDOW_FRACTION_OF_TTL NumberedCalls=SessionClient",
    "client.inline_execution": "WORKER=INLINE_WORKER_NAME LEASE_S=JOB_LEASE_S report_finished=report_success "
    "report_unfinished=report_unsuccessful_attempt next_scheduled_ms=next_scheduled_job_due_ms",
    "client.job_claim_api": "FOR_GOOD=NON_RETRYABLE_COMPLETION_ERRORS AttemptCalls=WorkerApiMixin "
    "refusal=client.worker_admin_api:error_for_rejected_job",
    "client.queue_settings": "as_queues=worker_queue_names_to_wire WireRate=WireFormatRateLimit "
    "RATES=RATE_LIMIT_SETTING_NAMES as_told=queue_settings_from_wire settings_in_ms=queue_settings_to_wire",
    "client.schedules": "NICKNAMES=CRON_ALIASES Ask=RpcFunction",
    "client.transport": "Calls=Transport",
    "client.wait_for_jobs": "LONGEST_POLL_S=MAX_LONG_POLL_S LAST_LOOK_S=MIN_POLL_TIMEOUT_S "
    "SHORT_POLL_S=POLL_ALL_JOBS_INTERVAL_S WAIT_AT_ONCE=MAX_JOBS_PER_WAIT_REQUEST Waits=WaitMixin "
    "as_seconds=timeout_to_seconds value_of=unwrap_job_result finished_since=recheck_job_after_timeout "
    "or_not_known=convert_no_quorum_to_timeout why_waiting=describe_wait_reason",
    "client.worker_admin_api": "Taken=ClaimedJobs completed_as_wire=encode_job_success_report",
    "client.workflows": "chained=build_chain_specs grouped=build_group_specs "
    "results_of=tasks.current_job_context:fetch_dependency_results",
    "config.model": "warnings_for=collect_config_warnings MAX_PORT=util.host_port:MAX_PORT",
    "config.reader": "MAX_NAME=MAX_CLUSTER_NAME_LENGTH MAX_MS=MAX_TIMING_SETTING_MS "
    "MAX_LIMIT=MAX_VALUE_OF_ANY_RESOURCE_LIMIT MAX_SLOTS=MAX_WORKER_CONCURRENCY "
    "HEARTBEATS_A_TIMEOUT=MIN_HEARTBEATS_PER_TIMEOUT GROWTH_IN_XML=XML_ESCAPING_SIZE_FACTOR "
    "LEAST_BODY_BYTES=MIN_REQUEST_SIZE_LIMIT_BYTES LIKENESS=TYPO_SIMILARITY_CUTOFF Check=SettingValidator "
    "wrong_with_host=find_host_problem",
    "embedded.local_command_applier": "LONGEST_PAUSE_S=MAX_TIMER_SLEEP_S FROZEN_MS=PROCESS_STALL_THRESHOLD_MS "
    "EmbeddedDriver=EmbeddedQueueEngine",
    "embedded.transport": "TIMEOUT_S=DEFAULT_TIMEOUT_S EMBEDDED=embedded.queue_file:EMBEDDED_CLUSTER_NAME "
    "IDENTITY=EMBEDDED_NODE_IDENTITY EmbeddedCalls=EmbeddedTransport "
    "EMBEDDED_CLUSTER_NAME=embedded.queue_file:EMBEDDED_CLUSTER_NAME",
    "evaluation.__main__": "DEFAULT_OUT=evaluation.benchmarks.load_and_payload:DEFAULT_OUTPUT_DIR "
    "QUICK_OUT=evaluation.benchmarks.load_and_payload:QUICK_OUTPUT_DIR "
    "CSV_NAME=evaluation.benchmarks.load_and_payload:CSV_NAME COMMANDS=MODULE_BY_COMMAND SIGNALS=STOP_SIGNALS "
    "program=evaluation_entry_point",
    "evaluation.benchmarks.backlog": "NODES=NODE_COUNT JOBS=DEFAULT_JOB_COUNT "
    "BLOCKED_SHARE=TOTAL_TO_BLOCKED_JOBS_RATIO BATCH=SUBMIT_BATCH_SIZE QUEUE=QUEUE_NAME "
    "OTHER_CUSTOMERS=UNTHROTTLED_TENANT_COUNT SAMPLES=LATENCY_SAMPLE_COUNT THREADS=CLIENT_THREADS "
    "BUSY_S=THROUGHPUT_DURATION_S TURNS=MEASUREMENT_ROUNDS RESTING_S=PAUSE_AFTER_FILLING_QUEUE_S "
    "Figures=BacklogResult figures=measure_latency_and_throughput fill=fill_backlog measure=measure_backlog_cost "
    "report=format_report",
    "evaluation.benchmarks.catch_up": "NODES=NODE_COUNT JOBS=DEFAULT_JOB_COUNT BATCH=SUBMIT_BATCH_SIZE "
    "IN_FLIGHT=MAX_SUBMISSIONS_IN_FLIGHT THREADS=CLIENT_THREADS JOB=SAMPLE_JOB_SPEC_JSON "
    "NO_SESSION=NO_CLIENT_SESSION_ARGS CALL_TIMEOUT_S=SUBMIT_TIMEOUT_S NEAR_ENTRIES=MAX_CAUGHT_UP_LAG_ENTRIES "
    "ASK_S=NODE_POLL_INTERVAL_S STATE_TIMEOUT_S=NODE_STATUS_TIMEOUT_S TIMEOUT_S=CATCH_UP_TIMEOUT_S By=CatchUpMethod "
    "Amount=CatchUpRunSettings WHOLE=FULL_RUN_SETTINGS QUICK=QUICK_RUN_SETTINGS KEPT=LOG_LIMITS_BY_CATCH_UP_METHOD "
    "QUICK_KEPT=QUICK_RUN_COMPACTION_LIMITS Submission=SendAndAckTimestamps Load=BackgroundJobSubmitter "
    "longest_wait_ms=max_latency_ms longest_pause_ms=longest_response_gap_ms Figures=CatchUpResult CatchUp=CatchUpRun "
    "measure=measure_catch_up rows=result_table_rows NAMES=METRIC_LABELS",
    "evaluation.benchmarks.end_to_end": "NODES=NODE_COUNT WORKERS=WORKER_COUNT RUNS=DEFAULT_RUN_COUNT "
    "JOBS=DEFAULT_JOB_COUNT BATCH=SUBMIT_BATCH_SIZE CLIENTS=CLIENT_THREADS SINGLE=JOB_START_DELAY_SAMPLES "
    "WARM_UP=WARM_UP_ROUNDS START_TIMEOUT_S=JOB_START_TIMEOUT_S LOOK_S=JOB_POLL_INTERVAL_S "
    "THROUGHPUT=THROUGHPUT_TEST_WORKER_FLAGS IDLE=LATENCY_TEST_WORKER_FLAGS jobs_a_second=measure_throughput "
    "start_times_ms=measure_start_delays_ms warm_up=warm_up_workers report=format_report",
    "evaluation.benchmarks.exactly_once": "NODES=NODE_COUNT WORKERS=WORKER_COUNT SLOTS=WORKER_CONCURRENCY "
    "JOBS=DEFAULT_JOB_COUNT BATCH=SUBMIT_BATCH_SIZE CLIENTS=CLIENT_THREADS READY_AT_MOST=MAX_QUEUED_JOBS "
    "KILL_EVERY_S=KILL_INTERVAL_S KINDS=ROLES_TO_KILL LEASE_S=JOB_LEASE_S LEADER_TIMEOUT_S=LEADER_WAIT_TIMEOUT_S "
    "FINISH_TIMEOUT_S=JOBS_FINISH_TIMEOUT_S LOOK_S=JOB_POLL_INTERVAL_S PAGE=JOB_LIST_PAGE_SIZE Kills=KillCounts "
    "Killer=ProcessKiller Submitter=JobSubmitter overlaps=find_overlapping_leases Outcome=ExactlyOnceResult "
    "run=run_benchmark all_jobs=fetch_all_jobs look=check_exactly_once",
    "evaluation.benchmarks.failover": "NODES=NODE_COUNT CLIENTS=CLIENT_THREADS TRIALS=DEFAULT_TRIAL_COUNT "
    "CALM_S=LOAD_BEFORE_AND_AFTER_FAULT_S GIVEN_UP_S=SUBMIT_TIMEOUT_S LOOK_S=RECOVERY_POLL_INTERVAL_S "
    "Call=TimedSubmission Gap=FailoverTimings NAMES=FAILOVER_TIMING_LABELS Gaps=TimingsByFault "
    "noticed=compute_client_wait_times FAULTS=LEADER_FAULT_INJECTORS POSSIBLE=SUPPORTED_FAULTS "
    "measure=measure_failovers report=format_report draw=plot_failovers",
    "evaluation.benchmarks.footprint": "JOBS=DEFAULT_JOB_COUNT BATCH=LOG_ENTRIES_PER_WRITE "
    "LEADER_TIMEOUT_S=LEADER_WAIT_TIMEOUT_S history=generate_job_log_entries fill=prefill_node_with_finished_jobs "
    "memory_mb=read_resident_memory_mb processor_s=read_cpu_time_s",
    "evaluation.benchmarks.gui_overhead": "Pace=SamplingIntervals USUAL=FULL_RUN_SAMPLING_INTERVALS "
    "QUICK=QUICK_RUN_SAMPLING_INTERVALS WINDOWS=GUI_FLAGS_BY_POLLING_MODE Load=ClientLoadProfile "
    "LOADS=LOAD_PROFILES_BY_NAME Turn=PerformanceSample Cost=GuiOverhead can_watch=can_open_gui "
    "compared=compute_overhead measure=measure_gui_overhead steps=compute_progress_bar_total "
    "section=measure_all_polling_modes",
    "evaluation.benchmarks.kill_loop": "NODES=DEFAULT_NODE_COUNT ROUNDS=DEFAULT_KILL_COUNT JOBS_A_ROUND=JOBS_PER_KILL "
    "CLIENTS=CLIENT_THREADS SLOTS=WORKER_CONCURRENCY LEADER_SHARE=LEADER_KILL_PROBABILITY "
    "MOST_DELAY_S=MAX_KILL_DELAY_S LEASE_S=JOB_LEASE_S FINISH_TIMEOUT_S=JOBS_FINISH_TIMEOUT_S "
    "STOP_GRACE_S=WORKER_STOP_GRACE_S Endurance=KillLoop working=run_worker_in_background run=run_benchmark "
    "summary=format_summary NAME=ECHO_TASK_NAME mark=echo_submission_number KNOWN=WORKER_TASKS "
    "all_jobs=evaluation.benchmarks.exactly_once:fetch_all_jobs",
    "evaluation.benchmarks.latency": "NODES=NODE_COUNT RUNS=DEFAULT_RUN_COUNT THREADS=CLIENT_THREADS "
    "BATCH=SUBMIT_BATCH_SIZE LEADER_TIMEOUT_S=LEADER_WAIT_TIMEOUT_S Amount=RequestsToSendPerPhase "
    "WHOLE=FULL_RUN_REQUESTS_PER_PHASE QUICK=QUICK_RUN_REQUESTS_PER_PHASE Figures=LatencyResult Bench=SubmitBenchmark "
    "measure=measure_submit_latency report=format_report as_json=format_json "
    "sqlite_commits_ms=evaluation.benchmarks.machine_baseline:time_sqlite_commits_ms",
    "evaluation.benchmarks.latency_breakdown": "NODES=NODE_COUNT WARM_UP=WARM_UP_SUBMISSIONS "
    "SUBMISSIONS=DEFAULT_SUBMISSION_COUNT BAR=CHART_BAR_WIDTH ARRIVAL_S=MESSAGE_DRAIN_DELAY_S "
    "HOPS=SUBMIT_STAGE_LABELS Entry=LogEntryTimeline Call=TimedSubmission entries=build_log_entry_timelines "
    "hops_s=compute_stage_durations_s middle=interquartile_means measure=measure_latency_breakdown "
    "report=format_report",
    "evaluation.benchmarks.load_and_payload": "SMALL_BYTES=SMALL_PAYLOAD_BYTES "
    "KILL_PAYLOAD_BYTES=FAILOVER_RUN_PAYLOAD_BYTES ARRIVAL_S=MESSAGE_DRAIN_DELAY_S points=plan_load_and_payload_runs "
    "more_points=plan_scaling_loss_and_delay_runs run=run_benchmark payload=make_payload "
    "Advance=util.progress_bar:ProgressCallback",
    "evaluation.benchmarks.machine_baseline": "SAMPLES=DEFAULT_SAMPLE_COUNT ROW=TEST_WRITE_PAYLOAD "
    "START_TIMEOUT_S=RPC_SERVER_START_TIMEOUT_S Floors=HostBaseline NAMES=BASELINE_LABELS "
    "measure=measure_host_baseline fsyncs_ms=time_fsyncs_ms sqlite_commits_ms=time_sqlite_commits_ms "
    "empty_calls_ms=time_empty_rpcs_ms times_ms=time_calls_ms rows=result_table_rows",
    "evaluation.benchmarks.outage": "NODES=NODE_COUNT WORKERS=WORKER_COUNT SLOTS=WORKER_CONCURRENCY "
    "DOWN_S=OUTAGE_DURATION_S LEASE_S=JOB_LEASE_S FIRST_EXTENDS_S=RUN_BEFORE_OUTAGE_S LAST_S=RUN_AFTER_OUTAGE_S "
    "START_TIMEOUT_S=JOB_START_TIMEOUT_S LEADER_TIMEOUT_S=LEADER_WAIT_TIMEOUT_S LOOK_S=JOB_POLL_INTERVAL_S "
    "run=run_benchmark healthy=succeeded_on_first_attempt",
    "evaluation.benchmarks.real_elections": "TRIALS=DEFAULT_TRIAL_COUNT LINES=ELECTION_TIMEOUT_RANGES "
    "When=TimeAndNodeId Found=DowntimesByTimeoutRange measure=measure_election_times downtimes_s=compute_downtimes_s "
    "rows=result_table_rows draw=plot_elections",
    "evaluation.benchmarks.settings_overhead": "NODES=NODE_COUNT RUNS=DEFAULT_RUN_COUNT "
    "SHORT=REQUESTS_TO_SEND_PER_PHASE KINDS=COMPARED_CLUSTER_SETTINGS measure=measure_settings_overhead "
    "steps=compute_progress_bar_total rows=result_table_rows report=format_report",
    "evaluation.benchmarks.simulated_elections": "SERVERS=SERVER_COUNT LEADER=CRASHED_LEADER_ID "
    "TRIALS=DEFAULT_TRIAL_COUNT GIVEN_UP_S=TRIAL_TIMEOUT_S HEARTBEATS=HEARTBEATS_PER_TIMEOUT WAY_S=NETWORK_DELAY_S "
    "DISK_S=DISK_WRITE_S Line=TimeoutRange Halves=ExperimentResults MORE_RANDOM=INCREASINGLY_WIDE_TIMEOUT_RANGES "
    "LONGER=INCREASINGLY_LONG_TIMEOUT_RANGES downtime_s=simulate_downtime_s measure=simulate_election_times "
    "rows=result_table_rows levels=format_percentiles HALVES=ELECTION_TIMEOUT_EXPERIMENTS "
    "measure_halves=run_experiments draw=plot_experiments step=plot_cdf steps=compute_cdf label=label_axes",
    "evaluation.benchmarks.soak": "MINUTES=DEFAULT_DURATION_MINUTES LEAST_MINUTES=MIN_DURATION_MINUTES "
    "CLIENTS=CLIENT_THREADS BATCH=SUBMIT_BATCH_SIZE FINISH_TIMEOUT_S=JOBS_FINISH_TIMEOUT_S "
    "LONGEST_SLICE_S=MAX_SAMPLE_INTERVAL_S SLICES=MIN_SAMPLES TURN_S=THROUGHPUT_TRIAL_DURATION_S "
    "LEAD_IN_S=THROUGHPUT_TRIAL_WARM_UP_S TURNS_A_MINUTE=THROUGHPUT_TRIALS_PER_SOAK_MINUTE "
    "MOST_TURNS=MAX_THROUGHPUT_TRIALS TURNS_WHILE_NEW=THROUGHPUT_TRIALS_PER_FRESH_CLUSTER Slice=SoakSample "
    "Steady=SoakResult steps=compute_progress_bar_total measure=run_soak_test told=format_summary "
    "rows=result_table_rows draw=plot_samples minutes=parse_minutes",
    "evaluation.competitors.base": "LOOK_S=STARTUP_POLL_INTERVAL_S CALL_S=REQUEST_TIMEOUT_S Peer=Competitor "
    "Replicated=ReplicatedCompetitor",
    "evaluation.competitors.cli": "PEERS=COMPETITORS ROUNDS=DEFAULT_ROUND_COUNT ROUND_S=ROUND_DURATION_ESTIMATE_S "
    "Found=CompetitorResults installed=find_installed_competitors measure=measure_competitors "
    "COLUMNS=RESULT_TABLE_COLUMNS ABOUT=WORKLOAD_DESCRIPTION sections=build_report_sections draw=plot_comparison",
    "evaluation.competitors.etcd": "PUT=GRPC_PUT_METHOD KEY=KEY_FIELD_TAG VALUE=VALUE_FIELD_TAG",
    "evaluation.competitors.glassraft_adapter": "QUEUE=QUEUE_NAME WAIT_S=JOB_CLAIM_WAIT_S SLOTS=WORKER_CONCURRENCY "
    "nothing=no_op OneQueue=GlassraftSharedClient",
    "evaluation.competitors.measurements": "SMALL=SMALL_PAYLOAD LARGE=LARGE_PAYLOAD THREADS=SUBMIT_THREADS "
    "HALF=END_TO_END_BENCHMARK_THREADS WARM_UP=WARM_UP_JOBS LOOK_S=JOB_POLL_INTERVAL_S PAUSE_S=FAILOVER_RETRY_DELAY_S "
    "BEFORE_S=LOAD_BEFORE_KILL_S AFTER_S=LOAD_AFTER_KILL_S GIVEN_UP_S=MEASUREMENT_TIMEOUT_S Amount=WorkloadSize "
    "WHOLE=FULL_WORKLOAD QUICK=QUICK_WORKLOAD Figures=CompetitorMetrics measure=run_all_measurements",
    "evaluation.competitors.processes": "STOP_S=STOP_TIMEOUT_S Process=ProcessGroup",
    "evaluation.competitors.pysyncobj_node": "CALL_S=COMMIT_TIMEOUT_S Queue=ReplicatedQueue Calls=QueueRpcMethods",
    "evaluation.competitors.rabbitmq": "PROGRAMS=RABBITMQ_BIN_DIR QUEUE=QUEUE_NAME SOCKET_S=SOCKET_TIMEOUT_S "
    "CONTROL_S=RABBITMQCTL_TIMEOUT_S LOCAL_ONLY=ERLANG_LOOPBACK_ARGS",
    "evaluation.harness.benchmark_tasks": "RECORD=RECORD_SIDE_EFFECT_TASK_NAME SLEEP=SLEEP_TASK NO_OP=NO_OP_TASK "
    "NOW=CURRENT_TIME_TASK RECORDED=OUTCOME_EFFECT_RECORDED ALREADY=OUTCOME_EFFECT_ALREADY_RECORDED "
    "REFUSED=OUTCOME_STALE_FENCING_TOKEN BUSY_S=SQLITE_BUSY_TIMEOUT_S TABLES=SIDE_EFFECT_SCHEMA_SQL "
    "Sink=SideEffectDatabase record=record_side_effect now=current_time",
    "evaluation.harness.cli_options": "check=check_writable picture=parse_plot_path",
    "evaluation.harness.client_threads": "Work=WorkItem UntilTold=RepeatUntilStoppedIterable Clients=ClientThreads",
    "evaluation.harness.event_metrics": "SUBMISSIONS=SUBMIT_RPC_METHODS SUBMIT_ENTRY=SUBMIT_LOG_ENTRY_OP_NAME "
    "UNREPORTED=DEFAULT_MESSAGE_LOSS_REASON Numbers=RunMetrics middle_half=quartile_bounds "
    "measure_folder=metrics_from_log_directory measure=metrics_from_events",
    "evaluation.harness.job_audit": "Promises=SubmissionOutcomes Audit=JobAuditResult audit=audit_jobs",
    "evaluation.harness.load_test_results": "KINDS=RAFT_MESSAGE_KINDS Scenario=VariedParameterName Point=LoadRunSpec "
    "Result=LoadRunResult write_rows=write_csv_rows table=format_table size=format_size",
    "evaluation.harness.plots": "LEVELS=PERCENTILE_PLOT_LINES TITLES=PLOT_TITLES X_LABELS=X_AXIS_LABELS "
    "draw=plot_parameter_sweep drawing=create_plot pyplot=import_pyplot kinds=supported_image_formats "
    "STYLE=MATPLOTLIB_STYLE",
    "evaluation.job_trace": "APPLIED=APPLIED_LINE_PREFIX Line=TraceLine life=trace_job report=format_trace",
    "evaluation.nemesis.checker": "FINISH_S=JOB_COMPLETION_TIMEOUT_S LOOK_S=JOB_POLL_INTERVAL_S "
    "Finding=DetectedViolation of_registers=check_linearizability of_effects=check_duplicate_side_effects "
    "of_jobs=check_job_outcomes of_events=check_raft_invariants",
    "evaluation.nemesis.cli": "MINUTES=DEFAULT_DURATION_MINUTES END_TIMEOUT_S=FINAL_CHECK_TIMEOUT_S "
    "BREAKABLE=SUPPORTED_RAFT_MUTANTS Run=FaultInjectionRun",
    "evaluation.nemesis.clock_disk_faults": "LOOK_EVERY_S=FAULT_FILE_POLL_INTERVAL_S Failure=DiskFailureMode "
    "Conditions=ClockAndDiskFaults WELL=NO_CLOCK_OR_DISK_FAULTS tell=write_fault_control_file "
    "Control=FaultControlFileReader",
    "evaluation.nemesis.cluster": "BACK_S=RECOVERY_TIMEOUT_S CALL_S=RPC_TIMEOUT_S LOOK_S=RECOVERY_POLL_INTERVAL_S "
    "DISK_FAILED=EXIT_DISK_FAILED WORKERS=WORKER_COUNT SETTINGS=CLUSTER_SETTINGS Pair=DirectedNetworkLink "
    "Trouble=RecoveryTimeout Arena=FaultTestbed in_force=combine_network_faults",
    "evaluation.nemesis.fault_schedule": "HARMS=OUTAGE_KINDS OFTENER=OUTAGE_KINDS_WITH_EXTRA_WEIGHT "
    "NUISANCES=MINOR_FAULT_KINDS NUISANCE_HANDS=MAX_CONCURRENT_MINOR_FAULTS SHORTEST_S=MIN_FAULT_DURATION_S "
    "LONGEST_S=MAX_FAULT_DURATION_S MOST_REST_S=MAX_PAUSE_BETWEEN_FAULTS_S Stroke=PlannedFault "
    "hands=make_fault_schedules",
    "evaluation.nemesis.faults": "LITTLE_FREE=LOW_DISK_FREE_BYTES MOST_DELAY_MS=MAX_MESSAGE_DELAY_MS "
    "MOST_LOSS=MAX_MESSAGE_LOSS_PERCENT MOST_AHEAD_MS=MAX_CLOCK_OFFSET_MS MOST_DRIFT=MAX_CLOCK_DRIFT_FRACTION "
    "ToANode=NodeFaultInjector ToTheCluster=ClusterFaultInjector TO_A_NODE=NON_OVERLAPPING_FAULT_INJECTORS "
    "TO_A_NODE_BESIDE=OVERLAPPING_FAULT_INJECTORS TO_THE_CLUSTER=CLUSTER_FAULT_INJECTORS fault=inject_fault",
    "evaluation.nemesis.faulty_node": "DISK_BYTES=SIMULATED_DISK_SIZE_BYTES FailingStore=FaultInjectingRaftStore "
    "give_machine=install_clock_and_disk_faults break_rule=install_deliberate_raft_bug replace=patch_attribute",
    "evaluation.nemesis.register_model": "READ=READ_OPERATION WRITE=WRITE_OPERATION",
    "evaluation.nemesis.report": "Happened=FaultRecord Wait=ClientWaitInterval "
    "waits=find_waits_for_successful_response longest_wait_s=longest_client_wait_s table=format_fault_table "
    "COLOURS=REQUEST_COLOURS draw=plot_timeline MOST_NAMED=MAX_LABELLED_FAULTS",
    "evaluation.nemesis.workload": "READERS=READER_CLIENTS STEADY=READ_WRITE_CLIENTS RESTLESS=RECONNECTING_CLIENTS "
    "SUBMITTERS=SUBMITTER_CLIENTS REGISTER_S=NEW_REGISTER_KEY_INTERVAL_S TIMEOUT_S=CLIENT_TIMEOUT_S "
    "MARGIN_S=MAX_REQUEST_RECORDING_LAG_S REGISTER_REST_S=PAUSE_AFTER_READ_OR_WRITE_S "
    "SUBMITTER_REST_S=MEAN_SUBMIT_PAUSE_S LEASE_S=JOB_LEASE_S NEW_CLIENT=RECONNECT_PROBABILITY "
    "NEW_RESTLESS_CLIENT=FLAKY_CLIENT_RECONNECT_PROBABILITY SUBMIT=SUBMIT_REQUEST_KIND Call=RequestRecord "
    "Use=ClientRequestSender Load=ClientWorkload read=read_register write=write_register",
    "evaluation.power_loss.cli": "RUNS=DEFAULT_RECORDED_RUN_COUNT SECONDS=DEFAULT_SIMULATION_DURATION_S "
    "MOST_SECONDS=MAX_SIMULATION_DURATION_S MOST_WAYS=MAX_POWER_LOSSES_PER_WRITE SHOWN=MAX_REPORTED_VIOLATIONS",
    "evaluation.power_loss.disk_model": "GRAINS=TORN_WRITE_BLOCK_SIZES LENGTH=PSEUDO_BLOCK_NUMBER_FOR_RESIZE "
    "Write=FileWrite Resize=FileResize Link=CreateFile Rename=FileRename Remove=FileRemoval Appear=CreateDirectory "
    "Sync=Fsync NAMES=NODE_DIR_INODE ABOVE=PARENT_DIR_INODE FIRST_FILES=FIRST_PREEXISTING_FILE_INODE "
    "BEFORE=TIMESTAMP_BEFORE_RECORDING Change=FileOperation Disk=DiskModel",
    "evaluation.power_loss.expected_state": "CHECKPOINT_PAGES=WAL_CHECKPOINT_PAGES "
    "LENGTHENED_PAGES=MIN_PREALLOCATED_WAL_PAGES NO_END=END_OF_LOG_SENTINEL_INDEX short_logs=set_wal_checkpoint_pages "
    "Place=DatabasePaths place_of=get_database_paths identity_of=make_node_identity described=fingerprint_raft_state "
    "found_in=fingerprint_stored_state Teller=ExpectedStateLog",
    "evaluation.power_loss.file_operation_replay": "Promised=ExpectedState Moment=DiskStateAfterPowerLoss "
    "play=replay_file_operations moments=sample_power_losses digests_in=collect_state_hashes "
    "identity_in=get_recorded_node_identity Broken=DurabilityViolation check=check_recovery",
    "evaluation.power_loss.restart_restore_workload": "AT_MS=CLUSTER_CREATION_TIMESTAMP_MS "
    "start=start_node_and_compact_log start_again=restart_after_kill go_on_alone=recover_as_single_node "
    "restore=restore_from_backup NEW=RESTORED_NODE_DIRECTORY LIVES=LIFECYCLE_STEPS_BY_NAME",
    "evaluation.power_loss.simulated_workload": "KINDS=FAULT_KINDS TellingDisk=StateLoggingRaftDisk "
    "TellingQueue=StateLoggingQueueStore BesideTurns=ThreadedBackgroundTasks Snapshots=ThreadedSnapshotManager "
    "play=run_simulation",
    "evaluation.power_loss.single_node_workload": "CLIENTS=CLIENT_THREADS JOBS=JOB_COUNT CLUSTER=CLUSTER_NAME",
    "evaluation.power_loss.strace": "SAID=EXPECTED_STATE_FILE_SUFFIX NOT_KEPT=SQLITE_SHM_SUFFIX "
    "CALLS=MODELLED_SYSCALLS NOT_READ=UNSUPPORTED_SYSCALLS LONGEST_STRING=MAX_TRACED_STRING_BYTES "
    "UNFINISHED=UNFINISHED_SYSCALL_MARKER CALL=SYSCALL_PATTERN NO_DISKS=EMPTY_DISK_MODELS_BY_DIRECTORY "
    "NotRecorded=RecordingError Said=ExpectedStateRecord Step=RecordedOperation Call=Syscall Recording=DiskRecording "
    "record=record_file_operations read=parse_trace calls=parse_syscalls",
    "evaluation.power_loss.trials": "PROGRAMS=WORKLOAD_PACKAGE STARTS=TRACED_NODE_RESTART_COUNT Trial=PowerLossTrial "
    "Recordings=RecordingsByNode record_cluster=record_simulated_cluster_io record_node=record_real_node_io "
    "record_lives=record_node_restart_io Kill=NodeStateAtKill write=write_surviving_files try_out=run_trials",
    "evaluation.report": "Section=evaluation.harness.report_document:ReportSection "
    "machine=evaluation.harness.report_document:build_host_info_section "
    "paths=evaluation.harness.report_document:report_paths write=evaluation.harness.report_document:write_report "
    "to_markdown=evaluation.harness.report_document:to_markdown "
    "LONGEST_FIGURE=evaluation.harness.report_document:MAX_UNWRAPPED_CELL_LENGTH "
    "RAW=evaluation.harness.report_document:RAW_DATA_LABEL PAGE=evaluation.harness.report_document:HTML_TEMPLATE",
    "evaluation.report.cli": "OUT=DEFAULT_OUTPUT_DIR parts=build_all_section_groups Bar=ProgressBar "
    "Steps=BenchmarkProgress",
    "evaluation.report.comparison_sections": "ABOUT=SECTION_INTRO_BY_VARIED_PARAMETER TIMES=LATENCY_HEADINGS "
    "COLUMNS=TABLE_HEADINGS RUN_S=RUN_DURATION_ESTIMATE_S part=build_varied_load_sections "
    "section=build_parameter_sweep_section multiples=build_relative_latency_section parts=build_competitor_sections",
    "evaluation.report.failure_sections": "QUICK_SIMULATED=QUICK_RUN_SIMULATIONS QUICK_REAL=QUICK_RUN_ELECTIONS "
    "QUICK_GAPS=QUICK_RUN_FAILOVERS QUICK_CALM_S=QUICK_RUN_STEADY_LOAD_S QUICK_JOBS=QUICK_RUN_JOB_COUNT "
    "parts=build_section_groups SIMULATED=SIMULATED_ELECTIONS_SECTION_INTRO REAL=REAL_ELECTIONS_SECTION_INTRO",
    "evaluation.report.load_sections": "QUICK_JOBS=QUICK_RUN_JOB_COUNT parts=build_section_groups",
    "evaluation.report.section_group_base": "Setting=ReportSettings Part=BenchmarkSectionGroup "
    "raw=format_raw_measurements",
    "events": "Flight=MessageRecord NodeFold=ReplayedNode Invariants=InvariantChecker by_time=merge_by_time "
    "nodes=list_node_ids read=read_file EVENTS=EVENT_TYPES problems=validate_event",
    "events.background_reader": "LONG_BYTES=MIN_LOG_BYTES_FOR_CHILD_PROCESS TOGETHER=EVENT_BATCH_SIZE "
    "read_beside=read_events_in_background",
    "events.docgen": "BEGIN=GENERATED_TEXT_BEGIN_MARKER END=GENERATED_TEXT_END_MARKER "
    "tables=render_event_schema_tables with_tables=update_event_schema_tables",
    "events.invariants": "TERMS_KEPT=MAX_RETAINED_TERMS Invariants=InvariantChecker",
    "events.merge": "by_time=merge_by_time Merge=EventMergeFunction",
    "events.network_fault_types": "Way=LinkFault WHOLE=NO_LINK_FAULT CUT=CUT_LINK_FAULT",
    "events.reader": "File=BinaryFile TOGETHER=LINES_PER_PARSE_BATCH read=read_file read_after=read_events_after_seq "
    "nodes=list_node_ids NodeFiles=NodeEventFiles",
    "events.replay": "RECENT_ENTRIES=MAX_RECENT_LOG_ENTRIES RECENT_MESSAGES=MAX_RECENT_MESSAGES "
    "Run=SameTermEntryRange NodeFold=ReplayedNode ways_in=parse_link_faults Voter=VoterState Flight=MessageRecord",
    "events.rotating_log_files": "LOOK_EVERY_BYTES=BYTES_BETWEEN_FILE_MOVED_CHECKS LastEvent=EventSeqAndLamportClock "
    "rotated=rotated_file_path log_files=find_event_files lines_backwards=read_lines_backwards",
    "events.types": "ValueType=FieldValueType ROLES=RAFT_ROLES TYPES=FIELD_VALIDATORS_BY_TYPE_NAME "
    "COMMON=COMMON_EVENT_FIELDS MESSAGE_FIELDS=FIELDS_BY_MESSAGE_KIND EVENTS=EVENT_TYPES problems=validate_event",
    "events.writer": "DISK_RETRY_S=DISK_WRITE_RETRY_INTERVAL_S",
    "explain": "Chance=ElectionChance who_could_win=compute_election_chances why_not_leading=why_not_leader "
    "why_standing=why_campaigning Known=PeerKnowledge Majorities=MajorityOverlap known_by=get_peer_knowledge "
    "majorities=find_majority_overlap why_not_reached=why_unreachable Moment=ClusterState "
    "how_to_keep=build_commit_scenario how_to_lose=build_loss_scenario Fate=EntryLossRisk "
    "can_vanish=assess_entry_loss why_refused=why_rejected",
    "explain.cluster_state": "Moment=ClusterState holds=has_entry needed=majority_size",
    "explain.commit": "is_forgotten=is_commit_hidden_by_compaction who_has=find_nodes_with_entry "
    "holders=find_acknowledging_voters how_few_it_reaches=describe_unreachable_majority",
    "explain.connectivity": "why_not_reached=why_unreachable",
    "explain.elections": "Chance=ElectionChance who_could_win=compute_election_chances why_not_leading=why_not_leader "
    "why_standing=why_campaigning who_elected=find_nodes_that_elected_leader",
    "explain.entry_loss": "Verdict=EntryLossVerdict Fate=EntryLossRisk can_vanish=assess_entry_loss "
    "way_to_lose=find_steps_to_lose_entry way_to_keep=find_steps_to_commit_entry",
    "explain.entry_loss_scenarios": "MOST_PROPOSED=MAX_PROPOSED_ENTRIES how_to_lose=build_loss_scenario "
    "how_to_keep=build_commit_scenario Waiting=UndeliveredMessage Script=ScenarioBuilder",
    "explain.node_id_formatting": "names=format_node_set listed=format_node_list share=format_tally "
    "answer=build_answer format_nodes=format_node_set",
    "explain.node_view_of_peers": "Known=PeerKnowledge known_by=get_peer_knowledge Majorities=MajorityOverlap "
    "majorities=find_majority_overlap",
    "explain.reachable_state_search": "MOST_STATES=MAX_SEARCH_STATES NOBODY=EMPTY_VOTE_SET Server=SimplifiedServer "
    "Servers=ServersById Arrival=DeliverMessageStep Writing=LeaderAppendsToOwnLogStep Step=SearchStep "
    "Choice=ElectionWinnerAndVoters Way=StepsToElectionWin Future=ClusterStateSearch Position=TermAndIndex "
    "Log=SimplifiedLog",
    "explain.votes": "Rule=RaftReceiverRuleWording STALE=STALE_TERM_RULE_WORDING "
    "UP_TO_DATE=LOG_UP_TO_DATE_RULE_WORDING BEFORE_ANY=COMMON_VOTE_WORDING_BY_RULE VOTE=VOTE_WORDING_BY_RULE "
    "PRE_VOTE=PRE_VOTE_WORDING_BY_RULE ENTRIES=APPEND_ENTRIES_WORDING_BY_RULE why_refused=why_rejected "
    "what_became_of_the_vote=describe_missing_vote REASONS=VOTE_DENIAL_REASONS answer_to=find_reply",
    "explanation_types": "answer=build_answer",
    "gui": "needing_tk=require_tk",
    "gui.controllers.base": "CLICK_TIMEOUT_S=USER_ACTION_TIMEOUT_S NodeChange=NodeOperation Action=ClusterOperation "
    "Link=NetworkLink Controls=ClusterControls LookingOn=ReadOnlyClusterControls",
    "gui.controllers.key_bindings": "Act=KeyHandler Key=KeyBinding KEYS=KEY_BINDINGS named=index_bindings_by_key_name "
    "NAMED=BINDINGS_BY_KEY_NAME",
    "gui.controllers.menus": "Entry=MenuItem of_node=node_action_menu_items of_sight=node_inspection_menu_items "
    "of_message=pending_message_menu_items of_keys=header_overflow_menu_items of_link=network_link_menu_items",
    "gui.controllers.node_and_network_actions": "KILL=KILL_NODE_ACTION RESTART=RESTART_NODE_ACTION "
    "PAUSE=PAUSE_NODE_ACTION RESUME=RESUME_NODE_ACTION MAKE_LEADER=MAKE_NODE_LEADER_ACTION REMOVE=REMOVE_NODE_ACTION "
    "CUT=ISOLATE_NODE_ACTION CONNECT=RECONNECT_NODE_ACTION OPEN_LOG=OPEN_NODE_EVENT_LOG_ACTION "
    "LinkAction=NetworkLinkAction CUT_LINK=CUT_LINK_ACTION CUT_ONE_WAY=CUT_LINK_ONE_WAY_ACTION "
    "MAKE_WHOLE=HEAL_LINK_ACTION DISTURB=LINK_DELAY_AND_LOSS_ACTIONS LONG_S=SLOW_ACTION_THRESHOLD_S "
    "Doer=UserActionRunner",
    "gui.controllers.node_processes": "SAMPLES=SAMPLE_JOB_SPECS NAPS=SAMPLE_SLEEP_JOB_SPECS "
    "WITH_PROCESSES=PROCESS_ACTION_BY_NODE_OPERATION ProcessControls=NodeProcessControls",
    "gui.controllers.playground": "WORDS=SCENARIO_COMMAND_BY_OPERATION AtOnce=SynchronousActionRunner",
    "gui.drawing.layout": "WISHED=DEFAULT_WINDOW_SIZE MINIMUM=MIN_WINDOW_SIZE MARGIN=WINDOW_MARGIN GAP=PANEL_GAP "
    "HEADER=HEADER_HEIGHT MAX_COLUMNS=MAX_LOG_COLUMNS LOG_ROW=LOG_ROW_HEIGHT LOG_ROW_LOW=COMPACT_LOG_ROW_HEIGHT "
    "ROOMY=COMPACT_LAYOUT_HEIGHT_THRESHOLD_PX Stretch=ClickableSegment Around=Annulus beside=position_popup "
    "encloses=polygon_contains PANELS=PANEL_NAMES panels=layout_panels lesson_panels=layout_lesson_panels "
    "Ring=NodeRingLayout ring=layout_node_ring Grid=LogGrid grid=layout_log_grid Strip=TimelineLayout "
    "strip=layout_timeline",
    "gui.drawing.raster": "rgb=parse_rgb circle=render_circle circle_size=circle_image_size Along=RingOpacityByAngle "
    "arc=render_arc polygon=render_polygon shrunk=inset_polygon fill_curves=fill_contours rounded=render_rounded_rect "
    "line=render_line",
    "gui.drawing.shapes": "Measure=TextWidthFunction Layer=ZOrder Spot=ClickableArea Picture=DisplayList "
    "placed=move_display_list wrap=wrap_text fit=truncate_text fitted=text_after_truncation",
    "gui.drawing.shapes_to_polygons": "Filled=FilledOutline HATCH_PX=HATCH_SPACING_PX HATCH_WIDTH=HATCH_LINE_WIDTH "
    "filled=shape_to_filled_outlines",
    "gui.drawing.theme": "TERM_GREYS=GREYSCALE_TERM_COLOURS FAMILIES=FONT_FAMILIES LIGHT=LIGHT_THEME DARK=DARK_THEME "
    "GREY=GREYSCALE_PRINT_THEME LARGE=PROJECTOR_ZOOM_FACTOR mix=blend_colours",
    "gui.event_sources.adaptive_poll_rate": "GLANCE_S=LOW_RATE_REDRAW_INTERVAL_S SKIM_S=LOW_RATE_POLL_INTERVAL_S "
    "ATTENDS_S=FULL_RATE_POLLING_DURATION_S BUSY_BYTES_PER_S=BUSY_CLUSTER_EVENT_BYTES_PER_S "
    "AVERAGED_S=DATA_RATE_SMOOTHING_TIME_S CLOCK_SET_S=WALL_CLOCK_JUMP_TOLERANCE_S is_crowded=has_too_few_cpus "
    "is_here=is_loopback Attention=PollPolicy",
    "gui.event_sources.base": "State=ConnectionState NOT_ALL=INCOMPLETE_RUN_LABEL_SUFFIX Batch=EventBatch "
    "Standing=NodeConnectionStatus Overview=JobQueueOverview Item=EventBatchOrStatusUpdate Source=EventSource "
    "RecordedSource=RecordedEventSource",
    "gui.event_sources.down_node_detection": "SILENT_S=NODE_DOWN_AFTER_SILENCE_S Endings=DownNodeDetector",
    "gui.event_sources.lazy_event_batch_parsing": "TIMED=COMMIT_LATENCY_SAMPLES_PER_BATCH "
    "JOBS_READ=MAX_JOB_CHANGES_PER_BATCH_SUMMARY Skimmed=UnparsedEventBatch "
    "rare_in_routine=find_kinds_if_replication_only skim=make_unparsed_event_batch gist=summarise_event_batch",
    "gui.event_sources.live_cluster": "POLL_S=EVENT_POLL_INTERVAL_S RETRY_S=POLL_RETRY_INTERVAL_S "
    "SILENT_AFTER_S=RESPONSE_TIMEOUT_S STILL_SILENT_S=UNRESPONSIVE_NODE_TIMEOUT_S "
    "STOOD_STILL_S=PROCESS_SUSPENSION_THRESHOLD_S STOPS_WITHIN_S=NODE_SHUTDOWN_TIMEOUT_S "
    "LOOKS_EVERY_S=EVENT_FILE_POLL_INTERVAL_S OVERVIEW_S=JOB_QUEUE_POLL_INTERVAL_S "
    "NEWEST_JOBS=MAX_JOBS_IN_QUEUE_OVERVIEW MANY_EVENTS=MIN_EVENTS_FOR_IMMEDIATE_REPOLL "
    "MAX_WAITING=MAX_QUEUED_EVENT_BATCHES ANSWERS=RESPONSIVE_CONNECTION_STATES PASSING=TRANSIENT_RPC_ERRORS "
    "UNREADABLE=RESPONSE_PARSE_ERRORS UNTOLD=POLL_REQUEST_ERRORS LogFile=EventFilePathGetter "
    "LiveSource=LiveClusterEventSource",
    "gui.event_sources.reorder_buffer": "CLOCKS_DIFFER_S=CLOCK_SKEW_TOLERANCE_S LATE_S=MAX_EVENT_DELIVERY_DELAY_S "
    "SURE_AFTER=CLOCK_SKEW_SAMPLE_COUNT Arrival=BufferedItem Arrivals=ReorderBuffer",
    "gui.event_sources.run_archive": "PROGRAM=ARCHIVE_MAIN_SCRIPT pack=pack_run_archive unpack=unpack_run_archive",
    "gui.event_sources.simulated_timestamp_fixup": "HOST=SIMULATED_HOST_NAME is_simulated=is_from_simulated_node "
    "by_one_clock=align_send_times",
    "gui.export.png": "measure=measure_text png=render_png",
    "gui.export.screenshot": "TOLERANCE_S=SEEK_TOLERANCE_S Draw=DrawPanelsCallback Still=ScreenshotOptions "
    "save=save_screenshot write=write_image",
    "gui.export.svg": "measure=measure_text svg=render_svg",
    "gui.export.typeface": "FOLDERS=FONT_DIRECTORIES FILES=FONT_FILES CURVE_STEPS=LINE_SEGMENTS_PER_BEZIER "
    "FontUnreadable=UnreadableFontError typeface=load_typeface",
    "gui.lesson_catalog": "PAPER=PAPER_SCENARIOS_DIR CLASSIC=BUNDLED_LESSONS_DIR OWN=USER_LESSONS_DIR "
    "NUMBERED=LESSONS_CHAPTER_TITLE BY_SECTION=RAFT_PAPER_CHAPTER_TITLE BROKEN=BROKEN_RULES_CHAPTER_TITLE "
    "NUMBER=LESSON_NUMBER_PATTERN Lesson=CatalogEntry Lessons=WindowLaunchers NO_LESSONS=EMPTY_WINDOW_LAUNCHERS "
    "chapters=read_chapters lessons_in=read_lessons",
    "gui.narration.explanation_popup_text": "Button=ButtonLabelAndCallback Card=ExplanationCard "
    "moment_of=build_cluster_state of_entry=explain_entry of_node=explain_node_role of_job=explain_job_state "
    "of_message=explain_message of_next_index=explain_next_index",
    "jobqueue.commands": "MAX_LINKS=jobqueue.commands.commands:MAX_DEPENDENCIES_PER_COMMAND "
    "MAX_OPEN=jobqueue.commands.commands:MAX_PENDING_COMMANDS_PER_SESSION "
    "envelope=jobqueue.commands.commands:encode_command opening=jobqueue.commands.commands:encode_noop "
    "op_of=jobqueue.commands.commands:parse_operation_name stamp_of=jobqueue.commands.commands:parse_timestamp_ms "
    "check_session=jobqueue.commands.commands:validate_session_fields "
    "check_submit=jobqueue.commands.commands:check_submit_jobs_command "
    "check_update=jobqueue.commands.commands:check_update_jobs_command "
    "check_take=jobqueue.commands.commands:check_claim_jobs_command "
    "check_extend=jobqueue.commands.commands:check_extend_leases_command "
    "check_complete=jobqueue.commands.commands:check_complete_jobs_command "
    "check_fail=jobqueue.commands.commands:check_fail_jobs_command "
    "check_release=jobqueue.commands.commands:check_release_jobs_command "
    "check_cancel=jobqueue.commands.commands:check_cancel_jobs_command "
    "check_retry=jobqueue.commands.commands:check_retry_jobs_command "
    "check_purge=jobqueue.commands.commands:check_purge_jobs_command "
    "check_open_batch=jobqueue.commands.commands:check_open_job_batch_command "
    "check_close_batch=jobqueue.commands.commands:check_close_job_batch_command "
    "check_set_queue=jobqueue.commands.commands:check_queue_settings_command "
    "check_drop_queue=jobqueue.commands.commands:check_drop_queue_command "
    "tick=jobqueue.commands.commands:encode_time_tick_command",
    "jobqueue.machine": "LEASE_TICK_MS=jobqueue.machine.state_machine:TICK_INTERVAL_WHILE_JOBS_RUN_MS "
    "UnknownCommand=jobqueue.machine.state_machine:UnknownCommand "
    "WrongOrder=jobqueue.machine.state_machine:OutOfOrderEntry Outcome=jobqueue.machine.state_machine:EntryApplyResult "
    "OPERATIONS=jobqueue.machine.state_machine:COMMAND_HANDLERS "
    "Repertoire=jobqueue.machine.state_machine:VersionedCommandHandlers "
    "REPERTOIRE=jobqueue.machine.state_machine:SUPPORTED_COMMANDS Machine=jobqueue.machine.state_machine:StateMachine",
    "narration.narrator": "TURNS=MAJOR_EVENT_TYPES GROWING=DUPLICATE_SENTENCE_SEARCH_LIMIT Sentence=EventSentence "
    "insert=insert_sentence CALM_S=narration.repeated_event_summaries:MIN_SUMMARY_INTERVAL_S "
    "BUSY_S=narration.repeated_event_summaries:MAX_SUMMARY_INTERVAL_S "
    "REMEMBERED_S=narration.single_event_descriptions:REPEATED_TEXT_SUPPRESSION_S "
    "PLAUSIBLE_S=narration.single_event_descriptions:PLAUSIBLE_ELECTION_TIMEOUTS_S "
    "FIRST_EVENTS=narration.single_event_descriptions:EVENT_SEQ_THRESHOLD_FOR_RESTART",
    "narration.network_fault_text": "Ways=FaultsByDirection label=format_fault_label summary=summarise_faults "
    "LinkTeller=FaultChangeDescriber",
    "narration.node_and_job_wording": "Moves=JobStateChangeCounts STATES=NODE_STATE_LABELS "
    "SECTIONS=PAPER_SECTIONS_BY_RULE REFUSED_VOTE=VOTE_DENIAL_TEMPLATES WOULD_REFUSE=PRE_VOTE_DENIAL_REASONS "
    "names=format_nodes entries=format_entry_range told=describe_job_state_changes",
    "gui.narration.raft_rule_source_lookup": "FOLDER=RAFT_SOURCE_DIRECTORY MOST=MAX_EXCERPT_LINES "
    "Source=SourceExcerpt source_of=find_function_source",
    "narration.repeated_event_summaries": "CALM_S=MIN_SUMMARY_INTERVAL_S BUSY_S=MAX_SUMMARY_INTERVAL_S "
    "PATIENCE_S=MAX_COMMIT_REPORT_DELAY_S Moment=EventTimeAndHistoryPosition Said=SummarySentenceUpdate "
    "Work=LogCommitSummariser CatchUp=CatchUpSummariser",
    "narration.single_event_descriptions": "REMEMBERED_S=REPEATED_TEXT_SUPPRESSION_S "
    "PLAUSIBLE_S=PLAUSIBLE_ELECTION_TIMEOUTS_S FIRST_EVENTS=EVENT_SEQ_THRESHOLD_FOR_RESTART Told=EventTextAndRaftRule "
    "Teller=EventDescriber on_majority=majority_match_index",
    "narration.why_question_for_event": "Ask=EventExplainer about=make_event_explainer "
    "of_entry=make_log_entry_commit_explainer",
    "gui.pages.broken_rule_comparison": "MARGIN=PAGE_MARGIN GAP=PANEL_GAP SAID=COMMENTARY_HEIGHT "
    "SAID_LOW=COMPACT_COMMENTARY_HEIGHT ROOMY=COMPACT_LAYOUT_HEIGHT_THRESHOLD_PX LOW=MIN_PAGE_HEIGHT_TO_SHOW_LOGS "
    "NODES=NODE_NAME_PATTERN DuelPage=BrokenRuleComparisonPage",
    "gui.pages.clickable_list_page": "ROW=ROW_HEIGHT WIDEST=MAX_CONTENT_WIDTH Row=ListRow RowsPage=ListPage",
    "gui.pages.home": "CARD=LESSON_CARD_SIZE GAP=LESSON_CARD_GAP RIGHT=MIN_SIDEBAR_WIDTH "
    "WIDE=MIN_WIDTH_FOR_RAFT_RULE_DETAILS RULES_SHOWN=MAX_BROKEN_RAFT_RULES_SHOWN ROW=RULE_ROW_HEIGHT "
    "MOTION=ANIMATION_PREFERENCE_KEY FIGURE_2=SEEN_RAFT_RULES_STORAGE_KEY Opens=PageNavigator StillPage=StaticPage "
    "LearnPage=HomePage",
    "gui.pages.shared_page_drawing": "EDGE=PAGE_MARGIN HEADER=HEADER_HEIGHT MIDDLE=HEADER_CENTRE_Y "
    "Sheet=PageRenderContext header=draw_page_header panel=draw_panel_frame paragraph=draw_paragraph "
    "height=paragraph_height LINES=LINE_HEIGHT_PX_BY_FONT",
    "gui.pages.teaching_plan": "LINK=MARKDOWN_LINK_PATTERN NUMBER=LESSON_NUMBER_PATTERN WIDEST=MAX_CONTENT_WIDTH "
    "MINUTES=TIME_COLUMN_WIDTH Act=ClassroomActivity read_plan=read_teaching_plan PlanPage=TeachingPlanPage",
    "gui.scene": "PANELS=DRAW_FUNCTIONS_BY_PANEL framed=draw_panel Stage=RenderContext",
    "gui.scene.buttons": "button=draw_button",
    "gui.scene.cluster_panel": "FILL=NODE_FILL_OPACITY LINK_REACH=LINK_CLICK_TOLERANCE_PX SHORT_HINT=SHORT_USAGE_HINT "
    "RINGS=VOTER_HIGHLIGHT_LEGEND_TEXT ARC_STEP=TIMER_ARC_RESOLUTION picture=draw caption=node_caption_text "
    "BEHIND_S=gui.scene.playback_controls:DISPLAY_LAG_WARNING_S",
    "gui.scene.event_list": "PITCH=ROW_HEIGHT TOP=CONTENT_TOP_Y LINE=WRAPPED_LINE_HEIGHT Told=EventRow picture=draw "
    "in_sight=visible_rows most_back=max_scroll_rows",
    "gui.scene.explanation_card": "WIDTH=MIN_CARD_WIDTH EDGE=CARD_PADDING ROW=CONDITION_ROW_HEIGHT "
    "LINE=CONCLUSION_LINE_HEIGHT MARK=CHECKLIST_TEXT_INDENT_PX BUTTON=BUTTON_HEIGHT size=card_size picture=draw",
    "gui.scene.glyphs": "DIAMOND=DIAMOND_VERTICES TRIANGLE=TRIANGLE_VERTICES CROWN=LEADER_CROWN_VERTICES "
    "scaled=scale_polygon TICK=CHECK_MARK_VERTICES CROSS=CROSS_VERTICES BARRED=ONE_WAY_LINK_CUT_ICON_VERTICES "
    "turned=rotate_polygon crown=draw_crown chip=draw_node_badge vote_request=draw_vote_request "
    "vote_reply=draw_vote_reply append_request=draw_append_request snapshot_chunk=draw_snapshot_chunk "
    "timeout_request=draw_timeout_now timeout_reply=draw_timeout_now_reply heartbeat=draw_heartbeat "
    "heartbeat_reply=draw_heartbeat_reply append_reply=draw_append_reply",
    "gui.scene.header": "MIDDLE=HEADER_CENTRE_Y PADDING=BUTTON_PADDING MORE=MORE_BUTTON_LABEL "
    "SIGN_GAP=GAP_AFTER_INVARIANTS_BADGE LOST=NO_QUORUM_LABEL COMMIT_TIME=COMMIT_LATENCY_LABEL "
    "WIDEST=STATISTIC_TEXTS_FOR_SIZING picture=draw facts=header_statistics",
    "gui.scene.history_tree": "LEFT=LEFT_MARGIN RIGHT=RIGHT_MARGIN TOP=_compat:TOP PITCH=MAX_BRANCH_ROW_HEIGHT "
    "TIGHT=MIN_BRANCH_ROW_HEIGHT WIDEST_STEP=MAX_STEP_SPACING_PX LEAST_NAMES=MIN_BRANCH_NAME_WIDTH "
    "MOST_NAMES=MAX_BRANCH_NAME_WIDTH BEND=SEGMENTS_PER_BRANCH_CURVE REACH=STEP_CLICK_RADIUS_PX Mark=HistoryStepLabel "
    "picture=draw CONTROLS=BUTTON_SHORTCUTS_AND_LABELS SAID=STEP_LABELS_BY_INJECTED_FAULT "
    "mark=make_history_step_label",
    "gui.scene.jobs_tab": "SHOWN=ALWAYS_SHOWN_JOB_STATES RARE=JOB_STATES_HIDDEN_IF_EMPTY ROOMY=MIN_COLUMN_WIDTH "
    "ROW=ROW_HEIGHT TOP=CONTENT_TOP_Y picture=draw most_down=max_scroll_rows rate=format_rate",
    "gui.scene.lesson": "TOP=CONTENT_TOP_Y EDGE=PADDING BUTTONS=FOOTER_HEIGHT MOST_DOTS=MAX_PROGRESS_DOTS "
    "Type=TextStyle SIZES=TEXT_STYLES_LARGEST_FIRST picture=draw",
    "gui.scene.log_panel": "HINTS=HOVER_HINTS FADED=FADED_ENTRY_OPACITY UNSEEN=UNKNOWN_ENTRY_OPACITY picture=draw "
    "most_back=max_scroll_entries entry_words=describe_entry",
    "gui.scene.moving_messages": "LANE=MESSAGE_SIDE_OFFSET_PX WAITS_AT=MAX_TRAVEL_FRACTION_UNTIL_RECEIVED "
    "ASIDE=MESSAGE_NUDGE_FRACTION FURTHEST=MAX_MESSAGE_NUDGES WIDEST=_compat:WIDEST picture=draw "
    "what_hides=find_areas_covered_by_labels Ends=MessagePath ends=message_path along=point_on_path "
    "glyph=draw_message",
    "gui.scene.network_links": "ASIDE=ONE_WAY_FAULT_MARKER_OFFSET TRIED=_compat:TRIED "
    "LEFT=FAULT_SUMMARY_X MIDDLE=FAULT_SUMMARY_Y shapes=draw_link marks=fault_marker_positions "
    "in_force=draw_fault_summary drawn=draw_selection_lasso drawn_around=nodes_in_selection_lasso hint=hover_hint",
    "gui.scene.node_details": "TOP=CONTENT_TOP_Y Facts=NameValuePairs picture=draw facts=raft_state_fields "
    "peers=leader_or_candidate_state_rows",
    "gui.scene.node_perspective": "FILL=PEER_FILL_OPACITY LINE=PEER_OUTLINE_OPACITY LONG_S=MAX_SHOWN_MESSAGE_AGE_S "
    "shapes=draw_peer caption=peer_caption_text",
    "gui.scene.playback_controls": "MIDDLE=CONTROLS_CENTRE_Y FIRST=FIRST_BUTTON_X PITCH=BUTTON_SPACING "
    "HOLD_RADIUS=PAUSE_BUTTON_RADIUS BEHIND_S=DISPLAY_LAG_WARNING_S GLANCES=SLOW_POLLING_NOTICE "
    "CONTROLS=PLAYBACK_BUTTONS picture=draw",
    "gui.scene.playground_jobs": "ROW=ROW_HEIGHT Asked=SubmittedJob asked=find_submitted_jobs "
    "shapes=draw_submitted_jobs",
    "gui.scene.popups": "ROW=ROW_HEIGHT WIDTH=MIN_COLUMN_WIDTH MOST_ROWS=MAX_ROWS_PER_COLUMN "
    "WORDS=SHORTCUT_DESCRIPTION_INDENT LINE=SOURCE_CODE_LINE_HEIGHT source_size=measure_source_code_popup "
    "source=draw_source_code_popup size=measure_list_popup picture=draw_list_popup",
    "gui.scene.raft_rules_tab": "TOP=CONTENT_TOP_Y MOST_ROW=MAX_ROW_HEIGHT LEAST_ROW=MIN_ROW_HEIGHT "
    "FRESH_S=HIGHLIGHT_DURATION_S Rule=RaftRule RULES=FIGURE_2_RULES picture=draw most_down=max_scroll_rows",
    "gui.scene.render_context": "Offer=WindowCapabilities Stage=RenderContext",
    "gui.scene.scenario_script_tab": "ROW=ROW_HEIGHT TOP=CONTENT_TOP_Y picture=draw most_back=max_scroll_rows",
    "gui.scene.spacetime_diagram": "TOP=CONTENT_TOP_Y LEFT=LEFT_MARGIN BELOW=FOOTER_HEIGHT "
    "MOST_THINGS=MAX_DRAWN_EVENTS MOST_ARROWS=MAX_MESSAGE_ARROWS ROOMY=MAX_ARROWS_WITH_ARROWHEADS "
    "TOLD_APART=AUTO_ZOOM_TARGET_MESSAGE_COUNT USUAL_S=AUTO_ZOOM_LOOKBACK_S BEYOND=EVENT_LOOKAHEAD_FRACTION_OF_VIEW "
    "TICK_PX=AXIS_TICK_SPACING_PX PALE=DIMMED_OPACITY REACH=ARROW_CLICK_TOLERANCE_PX "
    "SHIFTS=SCROLL_STEPS_PER_DIAGRAM_WIDTH LOST_AT=LOST_MESSAGE_ARROW_LENGTH_FRACTION "
    "LOST_PX=MAX_LOST_MESSAGE_ARROW_WIDTH ON_THE_WAY_PX=IN_FLIGHT_ARROW_WIDTH DIRECTIONS=ARROWHEAD_DIRECTION_COUNT "
    "Frame=Viewport picture=draw ended=message_reply_time",
    "gui.scene.tabs": "BODIES=DRAW_FUNCTIONS_BY_TAB RULE=TAB_BAR_BOTTOM_Y GAP=MAX_TAB_GAP LEAST_GAP=MIN_TAB_GAP "
    "BACK=PRESS_END_KEY_HINT_TEXTS picture=draw",
    "gui.scene.timeline": "SPAN_S=VISIBLE_TIME_SPAN_S NOW_AT=CURRENT_TIME_X_FRACTION PALE=NON_LEADER_OPACITY "
    "TICK_PX=AXIS_TICK_SPACING_PX STEPS_S=ALLOWED_AXIS_TICK_INTERVALS_S Times=TimeScale picture=draw "
    "moment_at=time_at_x span=visible_time_range ticks=axis_ticks nice_step=round_axis_tick_interval",
    "gui.scene.undelivered_messages": "SHARES=PREFERRED_POSITIONS_ALONG_PATH APART=MIN_MESSAGE_SPACING_PX "
    "REACH=MESSAGE_CLICK_RADIUS_PX places=position_messages picture=draw hint=hover_text_for_timer_or_message "
    "timer=describe_timer_expiry arguments=format_rpc_arguments words=describe_message",
    "gui.state.causality": "Arrow=MessageArrow arrows=build_message_arrows led_to=causal_past",
    "gui.state.client_latency": "SLOT_S=LATENCY_BUCKET_WIDTH_S SLOTS_KEPT=MAX_LATENCY_BUCKETS "
    "OUTAGES_KEPT=MAX_RETAINED_OUTAGES ASKS_AGAIN_S=MAX_CLIENT_RETRY_GAP_S NOT_SERVED=UNAVAILABILITY_RPC_ERRORS "
    "Calls=ClientLatencyTracker",
    "gui.state.cluster_model": "DELAY_S=DISPLAY_DELAY_S SETTLE_S=INITIAL_EVENT_BUFFERING_S "
    "MAX_SENTENCES=MAX_EVENT_DESCRIPTIONS HURRY_ABOVE=MAX_EVENT_BACKLOG_TO_ANIMATE "
    "FOLLOWED_S=MAX_ANIMATED_MESSAGE_AGE_S BUDGET_S=EVENT_REPLAY_CPU_BUDGET_S "
    "CATCH_UP_S=EVENT_TIME_PER_CATCH_UP_BATCH_S Model=ClusterModel "
    "CLOCKS_DIFFER_S=gui.event_sources.reorder_buffer:CLOCK_SKEW_TOLERANCE_S",
    "gui.state.event_history": "PIECE=HISTORY_RECORDS_PER_CHUNK PIECES_KEPT=MAX_HISTORY_CHUNKS "
    "PIECES_AT_HAND=MAX_CACHED_CHUNKS LEAD_S=PLAYBACK_SEEK_PREROLL_S ENTRIES_KEPT=MAX_LOG_ENTRIES_PER_CHECKPOINT "
    "FREQUENT=RPC_KIND_OMITTED_FROM_CHECKPOINTS What=HistoryRecord Place=HistoryPosition "
    "BEGINNING=HISTORY_START_POSITION end_of=position_after_time Thing=TimestampedHistoryRecord "
    "Row=NumberedHistoryRecord Kept=StoredHistoryRecord Piece=HistoryChunk Tape=EventHistory",
    "gui.state.message_animation": "GLIDE_S=MESSAGE_TRAVEL_TIME_S BURST_AT=LOST_MESSAGE_TRAVEL_FRACTION "
    "HALF_WAY=TRAVEL_FRACTION_IN_FLIGHT ARRIVED=TRAVEL_FRACTION_ON_ARRIVAL BURST_S=LOSS_EFFECT_DURATION_S "
    "PATIENCE_S=UNRECEIVED_MESSAGE_DISPLAY_S GAP_S=MIN_GAP_BETWEEN_ANIMATIONS_S LATEST_S=MAX_ANIMATION_START_DELAY_S "
    "LOST_AFTER_S=LOST_MESSAGE_TRAVEL_TIME_S NOT_KNOWN=NO_MESSAGE_ARRIVAL_TIMES Glide=MessageAnimation "
    "Traffic=MessageAnimator arrivals_in=find_arrival_times",
    "gui.state.metrics": "RATE_S=JOB_RATE_WINDOW_S RECENT_COMMITS=MAX_LATENCY_SAMPLES RECENT_JOBS=MAX_RECENT_JOBS "
    "FINISHED=FINISHED_JOB_STATES Measures=ClusterMetrics duration=format_duration",
    "gui.state.playback": "SPEEDS=PLAYBACK_SPEEDS READING_S=READING_TIME_PER_WORD_S",
    "gui.state.playground_state": "SPEED=MIN_ANIMATION_SPEED_FACTOR LONGEST_S=MAX_STEP_REPLAY_DURATION_S "
    "Watching=PlaygroundDisplayState",
    "gui.state.quorum": "Quorum=QuorumStatus quorum=compute_quorum_status reason=describe_missing_voters",
    "gui.state.role_timeline": "MAX_SPANS=MAX_ROLE_SPANS MarkKind=TimelineMarkerKind Span=RoleSpan "
    "Mark=TimelineMarker Lane=RoleTimeline",
    "gui.state.view_state": "Tab=TabName TABS=DEFAULT_TABS What=ClickTarget STILL=DRAG_THRESHOLD_PX "
    "SHIFT_S=LOG_SCROLL_INTERVAL_S LEAST_S=MIN_MESSAGES_TAB_SPAN_S MOST_S=MAX_MESSAGES_TAB_SPAN_S "
    "LogWindow=LogViewport TimeWindow=TimeViewport View=ViewState",
    "gui.tk.canvas": "MAX_IMAGES=MAX_CACHED_IMAGES PLAINER=ASCII_FALLBACK_BY_CHARACTER scale_of=display_scale "
    "zoomed=zoomed_display_scale room_of=usable_screen_size give_usual_size=set_default_window_size "
    "open_root=create_root_window be_aware_of_scaling=enable_dpi_awareness Fonts=WindowFonts Sprites=ImageCache "
    "new_menu=create_menu Painted=CanvasItem Painter=CanvasPainter Way=CanvasItemSpec",
    "gui.window_launchers": "WINDOW=VISUALIZER_SCRIPT_FILENAME lessons_beside=make_launchers learn=open_course_window "
    "try_out=open_playground_window start=spawn_window",
    "gui.windows.course": "Start=LaunchWindowProcessCallback LearnWindow=CourseWindow",
    "gui.windows.frame_loop": "FRAME_S=FRAME_INTERVAL_S STILL_FRAME_S=IDLE_FRAME_INTERVAL_S "
    "REST_SHARE=MIN_IDLE_TO_WORK_RATIO FOLDING=CATCH_UP_TIME_FRACTION MOST_FOLDING=MAX_CATCH_UP_ROUNDS_PER_FRAME "
    "TOUCHES=USER_INPUT_EVENTS READING_SHOWN_S=LOADING_REDRAW_INTERVAL_S FramedWindow=ClusterWindowBase",
    "gui.windows.lesson": "LETTERS=ANSWER_CHOICE_LETTERS with_lesson=add_lesson_key_bindings Taught=LessonWindowBase "
    "LessonWindow=SimulatedLessonWindow",
    "gui.windows.main": "NO_PRE_VOTES=PRE_VOTE_DISABLED_SCRIPT_COMMENT Window=MainWindow "
    "FRAME_S=gui.windows.frame_loop:FRAME_INTERVAL_S STILL_FRAME_S=gui.windows.frame_loop:IDLE_FRAME_INTERVAL_S "
    "SLOWER=gui.windows.panels:REPAINT_INTERVAL_BY_PANEL_S REST_SHARE=gui.windows.frame_loop:MIN_IDLE_TO_WORK_RATIO",
    "gui.windows.page_window": "LEAP=PAGE_KEY_SCROLL_FRACTION WHEEL=WHEEL_SCROLL_PIXELS "
    "NARROWEST=gui.tk.surface:MIN_PAGE_WIDTH FRAME_MS=FRAME_INTERVAL_MS IDLE_MS=IDLE_FRAME_INTERVAL_MS "
    "ARROWS=ARROW_KEY_DIRECTIONS MIN_PAGE_WIDTH=gui.tk.surface:MIN_PAGE_WIDTH",
    "gui.windows.panels": "SLOWER=REPAINT_INTERVAL_BY_PANEL_S MakeStage=RenderContextFactory "
    "OnKey=gui.surface:InputHandler APART=POPUP_GAP_PX READABLE=gui.tk.surface:TOOLTIP_WIDTH Panels=WindowPanels "
    "is_shortcut=gui.tk.surface:is_ctrl_or_cmd_key_held is_up=gui.tk.mouse:is_mouse_wheel_up "
    "KeyEventHandler=gui.surface:InputHandler TOOLTIP_WIDTH=gui.tk.surface:TOOLTIP_WIDTH "
    "is_ctrl_or_cmd_key_held=gui.tk.surface:is_ctrl_or_cmd_key_held is_mouse_wheel_up=gui.tk.mouse:is_mouse_wheel_up",
    "gui.windows.playground": "RIGHT=gui.tk.mouse:RIGHT_MOUSE_BUTTON NothingMore=EmptyEventSource "
    "RIGHT_MOUSE_BUTTON=gui.tk.mouse:RIGHT_MOUSE_BUTTON",
    "gui.windows.real_cluster_lesson": "STRIP=TIMELINE_PANEL_HEIGHT files=find_real_cluster_lessons "
    "teach=run_real_cluster_lesson ProcessLessonWindow=RealClusterLessonWindow",
    "jobqueue.attempt_number_display": "FAILED=FAILED_ATTEMPT_EVENTS this_try=format_current_attempt "
    "tried=format_attempts_used of_events=attempt_number_per_event",
    "jobqueue.backup_file": "FORMAT=BACKUP_FORMAT_VERSION LONGEST_LINE=MAX_TRAILER_BYTES READ_BYTES=READ_CHUNK_BYTES "
    "Applied=BackupMetadata refusing=_raise_as_bad_backup opened=open_database applied=read_backup_metadata",
    "jobqueue.canonical_json": "as_json=encode_json_without_validation",
    "jobqueue.commands.cluster_settings": "KEPT_AT_LEAST=MIN_RETAINED_JOBS_LIMIT RANGES=SETTING_RANGES "
    "MEANING=SETTING_DESCRIPTIONS check_set_cluster=check_cluster_settings_command",
    "jobqueue.commands.commands": "MAX_LINKS=MAX_DEPENDENCIES_PER_COMMAND MAX_OPEN=MAX_PENDING_COMMANDS_PER_SESSION "
    "envelope=encode_command opening=encode_noop op_of=parse_operation_name stamp_of=parse_timestamp_ms "
    "check_session=validate_session_fields check_submit=check_submit_jobs_command "
    "check_update=check_update_jobs_command check_take=check_claim_jobs_command "
    "with_chosen=add_chosen_jobs_to_claim_command check_extend=check_extend_leases_command "
    "check_complete=check_complete_jobs_command check_fail=check_fail_jobs_command "
    "check_release=check_release_jobs_command check_cancel=check_cancel_jobs_command "
    "check_retry=check_retry_jobs_command check_purge=check_purge_jobs_command "
    "check_open_batch=check_open_job_batch_command check_close_batch=check_close_job_batch_command "
    "check_set_queue=check_queue_settings_command check_drop_queue=check_drop_queue_command "
    "tick=encode_time_tick_command",
    "jobqueue.commands.cron": "MINUTE=ONE_MINUTE LAST_YEAR=MAX_YEAR SEARCHED_YEARS=MAX_SEARCH_YEARS "
    "LONGEST_CHANGE=MAX_DAYLIGHT_SAVING_SHIFT MONTHS=MONTH_NAMES DAYS=WEEKDAY_NAMES instant=local_to_utc",
    "jobqueue.commands.job_filters": "STATES_OF=JOB_STATES_BY_BULK_OPERATION FILTERS=FILTER_VALIDATORS",
    "jobqueue.commands.job_options": "HIGHEST=MAX_PRIORITY MAX_DELAYS=MAX_BACKOFF_LIST_LENGTH "
    "check_lease=check_lease_duration ON_CONFLICT=DUPLICATE_JOB_POLICIES ON_DEPENDENCY=FAILED_DEPENDENCY_POLICIES "
    "MAX_AFTER=MAX_DEPENDENCIES_PER_JOB MAX_TRACE=MAX_TRACE_CONTEXT_LENGTH check_attempts=check_max_attempts "
    "JOB_OPTIONS=JOB_OPTION_VALIDATORS CHANGES=UPDATABLE_OPTIONS check_changes=check_job_update",
    "jobqueue.commands.queue_options": "MAX_RUNNING=MAX_CONCURRENCY_LIMIT MAX_RATE=MAX_RATE_LIMIT "
    "MAX_QUEUES_OF_TAKE=MAX_QUEUES_PER_CLAIM MAX_WEIGHT=MAX_QUEUE_WEIGHT "
    "PARTITIONS_AT_ONCE=MAX_TENANT_OVERRIDES_PER_COMMAND SETTINGS=SETTING_VALIDATORS in_drawn_order=weighted_shuffle",
    "jobqueue.commands.schedule_options": "OVERLAP=OVERLAPPING_RUN_POLICIES CATCH_UP=MISSED_RUN_POLICIES "
    "OPTIONS=SCHEDULE_OPTIONS MAX_LINE=MAX_CRON_LENGTH check_set_schedule=check_set_schedule_command "
    "check_named=check_schedule_name fire=encode_fire_schedule",
    "jobqueue.ids": "POSITIONS=IDS_PER_LOG_ENTRY MAX_INDEX=MAX_LOG_INDEX number=make_job_id to_text=format_job_id "
    "joined=join_ids from_text=parse_job_id",
    "jobqueue.job_row_lookup": "LOOKED_UP_AT_ONCE=LOOKUP_BATCH_SIZE STATES_OF=JOB_STATES_SQL look_up=fetch_job_rows "
    "rows_of=rows_as_dicts",
    "jobqueue.machine.backup_restore": "LEAST_GAP=MIN_LOG_INDEX_JUMP_ON_RESTORE "
    "ENTRIES_A_SECOND=ASSUMED_MAX_LOG_ENTRIES_PER_SECOND Beginning=RestoreParameters "
    "first_index=choose_log_index_after_restore go_on=move_queue_to_new_cluster begin_anew=prepare_queue_from_backup",
    "jobqueue.machine.cluster_ids": "FIRST_ENTRIES=MIN_JOB_ID_OFFSET "
    "restored_cluster_id=make_new_cluster_id_for_restore first_version=initial_state_machine_version "
    "first_entry=derive_log_index_to_job_id_offset",
    "jobqueue.machine.cluster_settings": "set_cluster=apply_cluster_settings "
    "set_machine_version=upgrade_state_machine_version machine_version=encode_version_upgrade",
    "jobqueue.machine.dispatch.job_wait_reasons": "MOST_BEFORE=MAX_JOBS_COUNTED_AHEAD "
    "LOOKED_AT=MAX_ROWS_SCANNED_AHEAD MOST_IN_TURN=MAX_PARTITIONED_JOBS_COUNTED_AHEAD ERROR_SHOWN=MAX_ERROR_CHARS "
    "FIRST_PENDING=FIRST_PENDING_DEPENDENCY_SQL TIMES=JOB_TIMESTAMPS_AND_ERROR_SQL "
    "LAST_EVENT=NTH_JOB_HISTORY_EVENT_SQL BULK=BULK_OPERATION_EXISTS_SQL Takers=QueueWorkerAvailability "
    "Seen=WaitExplanationContext why_waiting=explain_why_job_waits find_missing=explain_missing_job",
    "jobqueue.machine.dispatch.queue_limits": "THOUSANDTHS=MILLITOKENS_PER_TOKEN UNLIMITED=UNLIMITED_JOB_COUNT "
    "NO_LIMIT=NO_TENANT_LIMIT_SENTINEL Bucket=TokenBucket free_places=count_free_job_slots "
    "starts_left=count_jobs_allowed_by_rate_limit PartitionLimits=QueuePartitionLimits "
    "PartitionException=TenantLimitOverride",
    "jobqueue.machine.dispatch.queue_partition_cache": "WITHOUT=NO_PARTITION MAX_BUCKETS=MAX_IDLE_TOKEN_BUCKETS "
    "FIRST_TO_OPEN=NEXT_RATE_LIMITED_START_SQL FIRST_FULL=NEXT_TOKEN_BUCKET_REFILL_SQL Change=PartitionJobCountChange "
    "PartitionMarks=QueuePartitionCache",
    "jobqueue.machine.dispatch.queue_partition_selection": "LOOKED_AT=MAX_PARTITIONS_READ_FOR_JOB_COUNT "
    "BY_PRIORITY=PARTITIONS_BY_PRIORITY_SQL BY_SERVED=PARTITIONS_IN_ROUND_ROBIN_ORDER_SQL "
    "READY_OF=READY_JOBS_IN_PARTITION_SQL READY_WITHOUT=READY_JOBS_WITHOUT_PARTITION_SQL Patience=JobSearchBudget "
    "next_jobs=next_jobs_to_claim is_fair=is_round_robin_queue in_turn=interleave_if_round_robin "
    "started=record_job_starts startable=count_startable_jobs",
    "jobqueue.machine.dispatch.queue_partition_settings": "MAX_EXCEPTIONS=MAX_PARTITION_OVERRIDES "
    "find_too_many=check_number_of_overrides change=apply_changes shown=describe_settings "
    "as_shown=describe_limit_override",
    "jobqueue.machine.dispatch.queue_partitions": "OPENED_AT_ONCE=MAX_PARTITIONS_UNTHROTTLED_AT_ONCE "
    "SWEPT_AT_ONCE=LIMIT_UPDATE_BATCH_SIZE IDLE_REMEMBERED=MAX_IDLE_ROUND_ROBIN_PARTITIONS Partition=QueuePartition "
    "COLUMNS=PARTITION_COLUMNS ONE=PARTITION_BY_NAME_SQL BEST_OF=NEXT_JOB_IN_PARTITION_SQL "
    "BEST_WITHOUT=NEXT_JOB_WITHOUT_PARTITION_SQL TO_OPEN=PARTITIONS_TO_UNTHROTTLE_SQL AFTER=PARTITIONS_AFTER_NAME_SQL "
    "IDLE=IDLE_PARTITIONS_SQL TOTALS=SUM_PARTITION_JOB_COUNTS_SQL find=find_partition room=count_allowed_job_starts "
    "Room=PartitionCapacityTracker bucket_of=token_bucket settle=write_pending_changes "
    "advance=process_partition_timers begin_sweep=start_applying_new_limits sweep=continue_applying_new_limits "
    "forget=evict_idle_partitions",
    "jobqueue.machine.dispatch.queues": "MAX_SETTINGS=MAX_QUEUES_WITH_SETTINGS set_queue=change_queue_settings "
    "may_be_taken=count_jobs_within_queue_limits may_start=count_startable_jobs next_jobs=next_jobs_to_claim "
    "named_jobs=revalidate_jobs_chosen_by_leader started=record_job_starts",
    "jobqueue.machine.dispatch.worker_task_matching": "LOOKED_AT=MAX_ROWS_PER_TASK_SCAN "
    "WORTH_KEEPING=MIN_ROWS_SCANNED_TO_SAVE_CURSOR MOST_PLACES=MAX_CACHED_READY_JOB_CURSORS "
    "MOST_NOTED=MAX_TRACKED_NEWLY_READY_JOBS Position=JobPositionInQueue BECAME_READY=READY_JOB_BY_ID_SQL "
    "NEVER=_compat:NEVER Row=ReadyJobRow Knows=SupportedTasks Matching=ClaimableJobFinder",
    "jobqueue.machine.jobs.admin_commands": "Act=PerJobCallback cancel=cancel_jobs canceller=make_cancel_job_callback "
    "retry=retry_jobs retrier=make_retry_job_callback purge=purge_jobs purger=make_purge_job_callback "
    "update=update_jobs",
    "jobqueue.machine.jobs.attempts": "submit_on_dead=submit_on_dead_callback_job "
    "DEADLINE_PASSED=MISSED_DEADLINE_MESSAGE DEADLINE_PASSED_AGAIN=MISSED_RERUN_DEADLINE_MESSAGE "
    "CANCELLED_BY_HAND=MANUAL_CANCEL_MESSAGE MAX_TAKEN_BYTES=MAX_CLAIM_RESPONSE_BYTES "
    "MAX_NEVER_STARTED=MAX_CONSECUTIVE_UNRENEWED_LEASES MAX_RELEASES=MAX_RELEASES_BEFORE_JOB_DIES "
    "ENDED=ATTEMPT_OUTCOME_SQL take=claim_jobs extend=extend_job_leases ask_to_stop=request_cancellation "
    "end_unstarted=end_job_without_running too_late=would_miss_deadline ended_by_deadline=missed_deadline_outcome "
    "deadline_passed=handle_missed_deadline complete=complete_jobs fail=fail_jobs release=release_jobs "
    "lease_ran_out=handle_expired_lease",
    "jobqueue.machine.jobs.backoff": "listed_delay_ms=retry_delay_from_list_ms",
    "jobqueue.machine.jobs.bulk_operations": "MAX_BULK=MAX_STORED_BULK_OPERATIONS "
    "RETENTION_MS=BULK_OPERATION_RETENTION_MS CHANGED_AT_ONCE=MAX_JOBS_CHANGED_AT_ONCE "
    "LOOKED_AT_ONCE=MAX_JOBS_SCANNED_AT_ONCE ROWS_PER_CHANGE=ROWS_SCANNED_PER_WORK_UNIT "
    "COUNT=COUNT_BULK_OPERATIONS_SQL ONE=SELECT_BULK_OPERATION_BY_ID_SQL FIRST=LOWEST_JOB_ID_SQL "
    "BY_BATCH=JOB_IDS_IN_JOB_BATCH_SQL BY_TAG=JOB_IDS_BY_TAG_SQL BY_STATE=JOB_IDS_BY_STATE_SQL "
    "BY_TASK=JOB_IDS_BY_TASK_SQL BY_PARTITION=JOB_IDS_BY_QUEUE_PARTITION_SQL BY_ID=JOB_IDS_IN_RANGE_SQL "
    "SEEN=FILTERABLE_JOB_COLUMNS_SQL TAGGED=JOB_HAS_TAG_SQL step=continue_bulk_operation "
    "rows_left=jobqueue.queries.job_batches:estimate_remaining_rows "
    "count_remaining_rows=jobqueue.queries.job_batches:estimate_remaining_rows",
    "jobqueue.machine.jobs.counts": "TOTALS=COUNTER_NAME_BY_JOB_EVENT ALL=ALL_JOB_COUNTS_SQL "
    "CHANGED=WRITE_JOB_COUNT_SQL LARGE=LARGE_QUEUE_MIN_JOBS Counts=JobCounts Recent=JobRateCounter",
    "jobqueue.machine.jobs.edit_queued_job": "SIZES=jobqueue.payload_checksums:JOB_ARGUMENTS_SQL Changes=JobChanges "
    "change=apply_changes ARGUMENT_SIZES_SQL=jobqueue.payload_checksums:JOB_ARGUMENTS_SQL",
    "jobqueue.machine.jobs.history": "HISTORY_KEPT=MAX_JOB_HISTORY TOLD_BY_THE_JOB=EVENTS_DERIVED_FROM_JOB_ROW "
    "whole=reconstruct_history",
    "jobqueue.machine.jobs.retry": "key_holder=find_unique_key_conflict",
    "jobqueue.machine.jobs.submit": "Item=SubmittedJobSpec PLAIN=FAST_PATH_JOB_OPTIONS submit_items=create_jobs "
    "no_room=check_queue_capacity",
    "jobqueue.machine.jobs.unique_keys": "HELD=JOB_HOLDING_KEY_SQL HELD_BY=KEYS_OF_JOB_SQL "
    "UNIQUE_FOR=SELECT_UNIQUE_KEY_TTL_SQL Holder=KeyHolder holder=find_job_holding_key hold=assign_key_to_job "
    "move=move_key_to_queue job_finished=on_job_finished hand_on=release_key_of_completing_job "
    "let_go=release_key_before_expiry take_back=reacquire_key come_free=expire_key",
    "jobqueue.machine.rejections": "TOLD=MAX_REASONS_SHOWN NAMED=MAX_INVALID_JOBS_LISTED refuse=reject_command "
    "refused_item=job_error_response",
    "jobqueue.machine.retention.delete_job_rows": "Finished=FinishedJob COLUMNS=FINISHED_JOB_COLUMNS "
    "remove=delete_jobs",
    "jobqueue.machine.retention.prunable_job_id_ranges": "LONGEST=MAX_ID_RANGE_LENGTH FIRST=FIRST_JOB_ID_IN_RANGE_SQL "
    "joined=deduplicate_job_deletion_times single_out=detach_jobs_from_id_ranges",
    "jobqueue.machine.retention.pruning": "PRUNE_BUDGET=PRUNE_BATCH_SIZE PRUNE_EVERY=PRUNE_EVERY_N_COMMANDS "
    "TOGETHER_MS=EXCESS_JOBS_PRUNE_DELAY_MS QUEUES_LOOKED_AT=MAX_OVER_LIMIT_QUEUES_CHECKED "
    "PRUNED_WITHIN_MS=MAX_PRUNE_DELAY_MS EXPIRED=JOBS_PAST_RETENTION_SQL SURPLUS=JOBS_OVER_RETENTION_LIMIT_SQL "
    "FIRST_SURPLUS=OLDEST_FINISH_TIME_SQL prune_time=job_deletion_time_ms wanted_ms=next_idle_pruning_time_ms",
    "jobqueue.machine.schedules": "HISTORY_KEPT=MAX_FIRING_HISTORY SET=EVENT_SCHEDULE_SAVED "
    "DROPPED=EVENT_SCHEDULE_DELETED FIRED=EVENT_SCHEDULE_FIRED SKIPPED=EVENT_SCHEDULED_SUBMIT_SKIPPED "
    "REFUSED=EVENT_SCHEDULED_SUBMIT_REJECTED ONE=SCHEDULE_BY_NAME_SQL DUE=DUE_SCHEDULES_SQL COUNT=COUNT_SCHEDULES_SQL "
    "set_schedule=create_or_replace_schedule run_schedule=run_schedule_now fire_schedule=fire_due_schedule "
    "find=find_schedule due=due_schedules",
    "jobqueue.machine.schema": "FORMAT=FORMAT_VERSION KIND_DEADLINE=TIMER_KIND_JOB_DEADLINE "
    "KIND_COMES_DUE=TIMER_KIND_JOB_START KIND_CASCADE=TIMER_KIND_UPDATE_DEPENDENTS "
    "KIND_KEY=TIMER_KIND_UNIQUE_KEY_EXPIRY TABLES=CREATE_TABLES_SQL GOES_WITH_NEXT=USES_LATER_JOBS_PRUNE_TIME_SQL "
    "PRUNE_MS_OF_RUN=SELECT_LATER_JOBS_PRUNE_TIME_SQL WRITES=WRITE_STATEMENTS of_many=multi_row_insert "
    "REMOVALS=DELETE_JOBS_STATEMENTS",
    "jobqueue.machine.sessions": "MARKS_KEPT=MAX_CACHED_SESSIONS EXPIRY_BUDGET=SESSION_EXPIRY_BATCH_SIZE "
    "RESERVED_SHARE=RESERVE_1_IN_N_SESSIONS_FOR_WORKERS SESSION=LOWEST_PENDING_SEQUENCE_SQL "
    "HIGHEST=HIGHEST_SEQUENCE_NUMBER_SQL ANSWER=STORED_RESPONSE_SQL TO_CHECK=POSSIBLY_EXPIRED_SESSIONS_SQL "
    "mark_of=command_checksum recall=look_up_response is_settled=has_response remember=store_response "
    "expire=expire_sessions",
    "jobqueue.machine.sql_write_buffer": "Row=SqlRow ONLY_ADDED=BUFFERED_INSERT_STATEMENT_NAMES "
    "MANY=MAX_BUFFERED_ROWS AT_ONCE=INSERT_BATCH_SIZES BETWEEN=JOB_EXISTS_IN_ID_RANGE_SQL WriteBehind=SqlWriteBuffer",
    "jobqueue.machine.state_machine": "LEASE_TICK_MS=TICK_INTERVAL_WHILE_JOBS_RUN_MS WrongOrder=OutOfOrderEntry "
    "Outcome=EntryApplyResult OPERATIONS=COMMAND_HANDLERS Repertoire=VersionedCommandHandlers "
    "REPERTOIRE=SUPPORTED_COMMANDS Machine=StateMachine",
    "jobqueue.machine.state_machine_versions": "SECOND=STATE_MACHINE_V2 THIRD=STATE_MACHINE_V3 "
    "VERSION=LATEST_STATE_MACHINE_VERSION",
    "jobqueue.machine.store": "TRACEBACKS_KEPT=MAX_TRACEBACKS_PER_JOB SKIPPED=MAX_JOBS_SKIPPED_PER_CLAIM "
    "PAYLOADS=PAYLOAD_WRITE_STATEMENTS ScheduleEvent=PeriodicScheduleEvent Refusal=Rejection BrokenQueue=CorruptQueue "
    "COLUMNS=JOB_COLUMNS FIRST_LEASE=NEXT_LEASE_EXPIRY_SQL FIRST_DUE=NEXT_TIMER_SQL "
    "FIRST_TO_PRUNE=NEXT_JOB_DELETION_TIME_SQL FIRST_SCHEDULE=NEXT_SCHEDULE_DUE_TIME_SQL "
    "FIRST_SESSION_CHECK=NEXT_SESSION_EXPIRY_CHECK_SQL Book=Store "
    "HISTORY_KEPT=jobqueue.machine.jobs.history:MAX_JOB_HISTORY",
    "jobqueue.machine.timers": "DUE_BUDGET=MAX_TIMERS_PER_COMMAND KIND_LEASE=TIMER_KIND_LEASE_EXPIRY "
    "LEASES_OVER=EXPIRED_LEASES_SQL ROWS_DUE=DUE_TIMERS_SQL advance=process_timers",
    "jobqueue.machine.workflows.dependencies": "PENDING=DEPENDENCY_STATUS_PENDING COUNTED=DEPENDENCY_STATUS_RESOLVED "
    "CANCELLED_IT=DEPENDENCY_STATUS_CAUSED_CANCEL PENDING_TO_RUN=DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME "
    "EARLIER=JOB_DEPENDENCIES_SQL HELD=HAS_UNFINISHED_DEPENDENT_SQL RUN_ANYWAY=DEPENDENCY_FAILURE_POLICY_RUN "
    "RELINKED_AT_ONCE=MAX_DEPENDENCY_CHANGES_PER_COMMAND LINKS=COUNT_DEPENDENCIES_SQL "
    "must_wait=is_dependency_change_budget_spent Links=NewJobDependencies Earlier=DependencyLookup "
    "find_missing=check_dependencies_exist links=build_dependency_rows add=insert_dependency_rows "
    "wait_again=reset_dependencies_for_retry count_removed=count_deleted_dependency_rows "
    "is_needed=has_unfinished_dependents",
    "jobqueue.machine.workflows.dependency_cycles": "LOOKED_AT=MAX_CYCLE_SEARCH_VISITS "
    "MEMBERS=JOB_IDS_IN_JOB_BATCH_SQL find_circles=check_for_cycles",
    "jobqueue.machine.workflows.job_batches": "RETENTION_MS=BATCH_RETENTION_MS OPENED=EVENT_BATCH_OPENED "
    "CLOSED=EVENT_BATCH_CLOSED FINISHED=EVENT_BATCH_FINISHED PRUNED=EVENT_BATCH_DELETED BY_ID=BATCH_BY_ID_SQL "
    "NEEDLESS=OLDEST_DELETABLE_BATCH_SQL BY_NAME=BATCH_BY_NAME_SQL open_batch=get_or_create_batch by_id=find_by_id "
    "by_name=find_by_name numbers_of=look_up_open_batch_ids_by_name settle=update_job_counts "
    "bring_back=set_whether_to_retry_dependents prune=delete_batch_if_expired",
    "jobqueue.machine.workflows.outcome_propagation": "HOLDS=SELECT_PINNED_DEPENDENCIES_SQL "
    "DEPENDENTS=DEPENDENT_JOBS_SQL step=advance_dependents_or_bulk_operation",
    "jobqueue.queries.job_batches": "PAGE=PAGE_SIZE PAGE_OF=LIST_JOB_BATCHES_SQL "
    "AT_OR_BELOW=SELECT_LAST_JOB_UP_TO_ID_SQL BULK=SELECT_BULK_OPERATION_BY_ID_SQL name_of=get_batch_name "
    "number_of=get_batch_id get_bulk=get_bulk_operation_progress first_since=first_job_id_since "
    "BY_NAME=jobqueue.machine.workflows.job_batches:BATCH_BY_NAME_SQL "
    "BY_ID=jobqueue.machine.workflows.job_batches:BATCH_BY_ID_SQL",
    "jobqueue.queries.queues": "PARTITIONS_LOOKED_AT=QUEUE_PARTITIONS_PER_PAGE SETTINGS=QUEUE_SETTINGS_SQL "
    "COUNTS=QUEUE_JOB_COUNTS_SQL EXCEPTIONS=QUEUE_PARTITION_LIMITS_SQL PARTITIONS=LIST_QUEUE_PARTITIONS_SQL "
    "settings=get_all_settings",
    "jobqueue.queries.reader": "PAGE=DEFAULT_PAGE_SIZE MAX_PAGE=MAX_PAGE_SIZE ROWS_LOOKED_AT=MAX_ROWS_SCANNED_PER_PAGE "
    "MOST_WALKS=MAX_INDEX_SCANS_PER_JOB_LISTING ARGUMENTS_SHOWN=ARGUMENTS_PREVIEW_LENGTH ONE=JOB_BY_ID_SQL "
    "PRUNE_MS=JOB_DELETION_TIME_SQL HISTORY=JOB_HISTORY_SQL APPLIED=APPLIED_INDEX_AND_TIME_SQL "
    "ALL=jobqueue.queries.job_search:ALL_JOBS_SQL BY_STATE=jobqueue.queries.job_search:JOBS_BY_STATE_SQL "
    "BY_TASK=jobqueue.queries.job_search:JOBS_BY_TASK_SQL NTH_OF_TASK=jobqueue.queries.job_search:NTH_NEWEST_SQL "
    "BY_PARTITION=jobqueue.queries.job_search:JOBS_BY_QUEUE_PARTITION_SQL "
    "ARGUMENTS=jobqueue.payload_checksums:JOB_ARGUMENTS_SQL DETAILS=jobqueue.queries.claimed_jobs:CLAIMED_JOBS_SQL "
    "COUNTS=JOB_COUNTS_SQL OLDEST_READY=OLDEST_READY_JOB_TIME_SQL BY_TAG=jobqueue.queries.job_search:JOBS_BY_TAG_SQL "
    "BY_BATCH=jobqueue.queries.job_search:JOBS_IN_JOB_BATCH_SQL "
    "QUEUES=jobqueue.queries.job_search:QUEUES_WITH_JOBS_IN_STATE_SQL AFTER=JOB_DEPENDENCIES_SQL "
    "STATE=JOB_STATE_AND_ERROR_SQL RESULT=jobqueue.payload_checksums:RESULT_AT_OR_AFTER_SQL "
    "AT_OR_BELOW=jobqueue.queries.job_batches:SELECT_LAST_JOB_UP_TO_ID_SQL "
    "ALL_JOBS_SQL=jobqueue.queries.job_search:ALL_JOBS_SQL "
    "CLAIMED_JOBS_SQL=jobqueue.queries.claimed_jobs:CLAIMED_JOBS_SQL "
    "JOBS_BY_QUEUE_PARTITION_SQL=jobqueue.queries.job_search:JOBS_BY_QUEUE_PARTITION_SQL "
    "JOBS_BY_STATE_SQL=jobqueue.queries.job_search:JOBS_BY_STATE_SQL "
    "JOBS_BY_TAG_SQL=jobqueue.queries.job_search:JOBS_BY_TAG_SQL "
    "JOBS_BY_TASK_SQL=jobqueue.queries.job_search:JOBS_BY_TASK_SQL "
    "JOBS_IN_JOB_BATCH_SQL=jobqueue.queries.job_search:JOBS_IN_JOB_BATCH_SQL "
    "JOB_ARGUMENTS_PREVIEW_SQL=jobqueue.payload_checksums:JOB_ARGUMENTS_SQL "
    "JOB_RESULT_SQL=jobqueue.payload_checksums:RESULT_AT_OR_AFTER_SQL "
    "NTH_JOB_OF_TASK_SQL=jobqueue.queries.job_search:NTH_NEWEST_SQL "
    "QUEUES_WITH_JOBS_IN_STATE_SQL=jobqueue.queries.job_search:QUEUES_WITH_JOBS_IN_STATE_SQL",
    "jobqueue.queries.schedules": "PAGE=PAGE_SIZE PAGE_AFTER=LIST_SCHEDULES_SQL ONE=SCHEDULE_BY_NAME_SQL "
    "FIRINGS=SCHEDULE_RUN_HISTORY_SQL",
    "jobqueue.states": "NOWHERE=STATE_OF_NONEXISTENT_JOB UNFINISHED=UNFINISHED_STATES FINISHED=FINISHED_STATES "
    "MEANING=STATE_DESCRIPTIONS check=check_transition",
    "jobqueue.time_parsing": "LONG_AGO_S=MAX_PLAUSIBLE_TIMESTAMP_AGE_S seconds=parse_duration instant=parse_timestamp "
    "to_come=check_timestamp_not_too_old refuse_date=reject_yyyymmdd_integer",
    "jobqueue.validators": "LONGEST_MS=MAX_DURATION_MS LAST_INSTANT_MS=MAX_TIMESTAMP_MS "
    "LEAST_RETENTION_MS=MIN_RETENTION_MS LATELY_MS=WORKER_UNRESPONSIVE_AFTER_MS MAX_TOKEN=MAX_FENCING_TOKEN "
    "MAX_NAME=MAX_NAME_LENGTH MAX_NOTE=MAX_PROGRESS_NOTE_LENGTH Limits=SizeLimits LIMITS=DEFAULT_COMMAND_SIZE_LIMITS "
    "WIDEST=LOOSEST_COMMAND_SIZE_LIMITS Check=Validator typed_text=decode_cli_argument typed_name=normalise_name "
    "shown=short_repr integer=int_validator flag=bool_validator one_of=choice_validator named=name_validator "
    "payload=encode_payload unmeasured=encode_payload_any_size refuse_large=check_payload_size "
    "refuse_unknown=reject_unknown_options storable=replace_surrogates cut_end=keep_first_utf8_bytes "
    "cut_start=keep_last_utf8_bytes",
    "learning.__main__": "MOST_WORDS=MAX_STEP_TEXT_WORDS MOST_LETTERS=MAX_ANSWER_CHOICE_CHARS "
    "TITLE_LETTERS=MAX_TITLE_CHARS UNANSWERED=AMBIGUOUS_ANSWER_MESSAGE Taken=LessonStepResult "
    "walk=run_remaining_lesson_steps complaints=find_overlong_texts",
    "learning.broken_rule_comparison": "Stand=HistoryPositionsOfBothClusters Duel=BrokenRuleComparison",
    "learning.broken_rule_lessons": "FOLDER=BROKEN_RULE_LESSONS_DIR HEAD=LESSON_TITLE_PATTERN "
    "ABOUT=LESSON_HEADER_PATTERN Rule=BrokenRuleLesson read_rules=read_broken_rule_lessons",
    "learning.course": "CONTENTS=TABLE_OF_CONTENTS_FILE QUIZ=QUIZ_SUBDIR LIVE=REAL_CLUSTER_LESSONS_SUBDIR "
    "PAPER=RAFT_PAPER_SCENARIOS_SUBDIR GAME=CHALLENGE_LESSON_FILE_STEM POINTS=MAX_QUIZ_POINTS FOLDERS=LESSON_SUBDIRS "
    "OTHERS=UNLISTED_LESSONS_CHAPTER_TITLE TITLE=LESSON_TITLE_PATTERN left_out=find_invalid_lesson_files "
    "parts_of=read_lesson_parts",
    "learning.lesson": "WORD_S=READING_TIME_PER_WORD_S QUESTION_S=THINKING_TIME_PER_QUESTION_S "
    "STEP_S=ESTIMATED_VIEWING_TIME_PER_STEP_S Choice=AnswerChoice Step=LessonStep Part=LessonPart "
    "read_part=parse_lesson_part right=find_correct_choice",
    "learning.lesson_runner_base": "Place=LessonStepWithOutcome Way=LessonRunner",
    "learning.playground_runner": "Stand=LessonStepUndoRange Guide=PlaygroundLessonRunner",
    "learning.progress": "DONE=LESSON_DONE_JSON_KEY FILE=PROGRESS_FILE_NAME usual_file=default_progress_file "
    "Progress=LearnerProgress",
    "learning.real_cluster_lesson_commands": "CALM=LESSON_CLUSTER_SETTINGS SIZES=ALLOWED_CLUSTER_SIZES "
    "ELECTION_S=WAIT_FOR_LEADER_TIMEOUT_S PATIENCE_S=CLIENT_TIMEOUT_S AT_ONCE=SKIP_ELECTION_WAIT_FLAG "
    "SUBMITTING_S=LOAD_TIME_BEFORE_AND_AFTER_FAULT_S SHORT_S=ELECTION_DELAY_REPORT_THRESHOLD_S LEASE_S=JOB_LEASE_S "
    "ATTEMPTS=MAX_JOB_ATTEMPTS RealCluster=LessonCommandExecutor applied=fetch_applied_indexes",
    "learning.real_cluster_runner": "OnProcesses=RealClusterLessonRunner",
    "learning.translations": "FOLDER=LANGUAGES_DIR TRANSLATION=TRANSLATION_LINE_PREFIX "
    "NAME=LANGUAGE_NAME_TRANSLATION_KEY FILLED=PLACEHOLDER_PATTERN LANGUAGE=LANGUAGE_PREFERENCE_KEY Texts=Translator "
    "ENGLISH=ENGLISH_TRANSLATOR read_texts=load_translators chosen=preferred_translator "
    "texts_of=iter_lesson_part_texts all_texts=all_translatable_texts",
    "learning.ui_strings": "LEARN=LEARN_PAGE_HEADING MY_CLUSTER=OPEN_MY_CLUSTER_BUTTON "
    "PLAYGROUND=OPEN_PLAYGROUND_BUTTON TITLE=HOME_PAGE_TITLE ABOUT=HOME_PAGE_DESCRIPTION "
    "SOME_DONE=CHAPTER_PROGRESS_LABEL ALL_DONE=CHAPTER_COMPLETE_LABEL LIVE=REAL_CLUSTER_LESSON_LABEL "
    "GO_ON_THERE=RESUME_LESSON_LABEL BREAK=BROKEN_RULES_TITLE BREAK_ABOUT=BROKEN_RULES_DESCRIPTION "
    "RULES=RULE_LESSON_COUNT_LABEL PROVED=MINIMAL_COUNTEREXAMPLES_HEADING FOUND=SHORTEST_FOUND_EXAMPLES_HEADING "
    "ALL_RULES=LIST_RULE_LESSONS_LINK_TEXT RULES_PAGE=LIST_RULE_LESSONS_BUTTON BROKEN=RUN_WITH_RULE_BROKEN_TITLE "
    "INTACT=RUN_WITH_RULE_OBEYED_TITLE THEY_PART=COMPARED_RUNS_DIVERGE_MESSAGE "
    "DUEL_STEP=COMPARISON_STEP_COUNTER_LABEL NEXT_RULE=NEXT_RULE_LESSON_BUTTON TEST=QUIZ_TITLE "
    "TEST_ABOUT=QUIZ_DESCRIPTION TEST_SIZE=QUIZ_LENGTH_LABEL TEST_BEST=QUIZ_BEST_SCORE_LABEL BEGIN=START_QUIZ_BUTTON "
    "BEAT=CHALLENGE_TITLE BEAT_ABOUT=CHALLENGE_DESCRIPTION BEAT_BEST=CHALLENGE_BEST_SCORE_LABEL "
    "BEAT_SAFETY=SAFETY_CHALLENGE_BUTTON BEAT_LIVENESS=LIVENESS_CHALLENGE_BUTTON "
    "BEAT_BROKEN=BROKEN_RULE_CHALLENGE_BUTTON PAPER=RAFT_PAPER_TITLE PAPER_ABOUT=RAFT_PAPER_CARD_DESCRIPTION "
    "PAPER_PLAYED=RAFT_PAPER_PAGE_DESCRIPTION PAPER_SEEN=FIGURE_2_RULES_SEEN_MESSAGE OPEN=OPEN_BUTTON "
    "TEACHERS=TEACHERS_SECTION_TITLE TEACHERS_ABOUT=TEACHERS_SECTION_DESCRIPTION LARGE=LARGE_TEXT_BUTTON "
    "PLAN=TEACHING_PLAN_BUTTON STILL=DISABLE_ANIMATIONS_BUTTON MOVING=ENABLE_ANIMATIONS_BUTTON LESSON=LESSON_HEADING "
    "STEP=LESSON_PROGRESS_LABEL DONE=LESSON_DONE_LABEL ON_YOUR_OWN=LEARNER_EXPERIMENTING_MESSAGE "
    "OVER=LESSON_END_MESSAGE OVER_WITH_SCORE=LESSON_END_WITH_SCORE_MESSAGE TO_LESSON=RETURN_TO_LESSON_BUTTON "
    "LET_IT_HAPPEN=RUN_LESSON_STEP_BUTTON HAPPENS=LESSON_STEP_RUNNING_LABEL GO_ON=CONTINUE_BUTTON SKIP=SKIP_BUTTON "
    "CLOSE=CLOSE_BUTTON BACK=BACK_BUTTON ALL=ALL_STRINGS",
    "node.bootstrap": "ASK_TIMEOUT_S=HANDSHAKE_RPC_TIMEOUT_S Founding=BootstrapHandshake "
    "how_to_come_back=rejoin_instructions",
    "node.bootstrap_server": "MEET_AGAIN_S=HANDSHAKE_RETRY_INTERVAL_S SAY_WHO_IS_MISSING_S=LOG_MISSING_NODES_AFTER_S "
    "STOP_GRACE_S=SERVER_STOP_GRACE_S identity_of=node_identity_from_config Lobby=BootstrapServer "
    "refuse_loopback=reject_loopback_address found_cluster=bootstrap_node",
    "node.forced_recovery": "ASK_TIMEOUT_S=RPC_TIMEOUT_S lost_nodes=parse_lost_nodes recover=recover_as_single_node",
    "node.join": "CHANGE_TIMEOUT_S=MEMBERSHIP_CHANGE_TIMEOUT_S contact_named=parse_join_address "
    "as_a_member=explain_auth_failure address_for_join=resolve_listen_address "
    "make_joining_files=create_files_for_join refuse_lost_member=reject_rejoin_after_data_loss "
    "refuse_moved_member=reject_changed_address ask_to_be_added=start_join_thread",
    "node.os_limits": "FILES_BESIDE_CONNECTIONS=RESERVED_FILE_DESCRIPTORS "
    "LARGE_BLOCK_BYTES=MALLOC_MMAP_THRESHOLD_BYTES KEPT_BYTES=MALLOC_TRIM_THRESHOLD_BYTES "
    "give_memory_back=configure_malloc raise_limits=raise_open_file_limit",
    "node.post_recovery_fencing": "ASK_TIMEOUT_S=RPC_TIMEOUT_S TELL_AGAIN_S=RETRY_INTERVAL_S "
    "tell_left_behind=start_fencing_old_nodes",
    "node.preflight": "CONNECT_TIMEOUT_S=PORT_CHECK_TIMEOUT_S prepare=run_preflight_checks names=format_node_names "
    "check_tasks=check_task_modules_import leaving_damage_to_its_node=ignore_node_file_errors "
    "stored_members=load_stored_membership is_used=is_port_in_use remove_old_files=remove_old_cluster_files "
    "check_identities=check_stored_member_lists other_members=describe_member_mismatch "
    "hand_over=write_effective_config",
    "node.shutdown": "Ending=ShutdownRequest end_with_parent=shut_down_with_parent "
    "end_on_signals=install_signal_handlers",
    "playground.challenge_goals": "TERMS=LEADERLESS_TERMS_TO_WIN Progress=ChallengeStatus GOALS=GOAL_CLASSES_BY_NAME "
    "beginning=script_up_to_goal_command progress=evaluate_challenge moves=count_injected_faults",
    "playground.cluster_state_diff": "ENTRIES=COMPARED_LOG_TAIL_ENTRIES compared=compare_cluster_at_steps",
    "playground.cluster_state_import": "JOBS_NEED=LOG_ENTRIES_NEEDED_TO_RECREATE_JOBS "
    "lines_of=cluster_state_to_script that_go_along=drop_unimportable_messages as_printed=with_basic_raft_settings",
    "playground.history_tree": "HOLD_ALL=HOLD_ALL_MESSAGES_COMMAND State=NodeProcessState Waiting=UndeliveredMessage "
    "Step=HistoryStep Run=HistoryBranch runs=list_branches",
    "playground.job_name_mapping": "NamingScenario=ScenarioWithJobNames",
    "playground.playground": "BEGINNING=SETUP_COMMAND_NAMES SIZES=ALLOWED_CLUSTER_SIZES "
    "since_last_states=events_since_last_full_node_state",
    "raft.assertions": "InvariantBroken=InvariantViolation",
    "raft.configuration": "NOBODY=EMPTY_CONFIGURATION configuration_text=encode_configuration "
    "addresses_in=parse_addresses",
    "raft.dispatch": "on_time=raft.extensions.handlers:on_tick "
    "on_partly_applied=raft.extensions.handlers:on_entries_partly_applied "
    "on_stopping=raft.extensions.handlers:on_shutdown_started "
    "with_terms=raft.extensions.handlers:wrap_with_peer_and_term_checks "
    "HANDLERS=raft.extensions.handlers:INPUT_HANDLERS",
    "raft.election": "NEVER=_compat:NEVER PreVote=raft.extensions.pre_vote:PreVote "
    "time_out=raft.extensions.handlers:on_election_timeout ask_for_pre_votes=raft.extensions.pre_vote:start "
    "campaign=start_election hear_leader=follow_leader on_leader_gone=raft.extensions.check_quorum:on_leader_gone "
    "is_left_alone=raft.extensions.handlers:should_keep_current_term "
    "is_disregarded=raft.extensions.check_quorum:ignores_vote_request "
    "quorum_heard_at=raft.extensions.check_quorum:last_majority_contact_time "
    "quorum_deadline=raft.extensions.check_quorum:step_down_deadline",
    "raft.extensions.compaction": "wants_sync=needs_state_machine_sync compact_a_stride=discard_oldest_entries_if_due",
    "raft.extensions.membership": "CATCH_UP_ROUNDS=MAX_CATCH_UP_ROUNDS CatchUp=LearnerCatchUpRound "
    "WaitingAdd=PendingAddServer Leaver=RemovedPeer watch_learners=track_learner_catch_up "
    "hears=accepts_message_sender CHANGES=MEMBERSHIP_CHANGE_HANDLERS hear_learner=on_learner_progress "
    "refuse_waiting_adds=reject_pending_adds tell_leaver=record_removal_notice_sent "
    "tell_leavers_soon=notify_removed_peers hear_leaver=on_removed_peer_reply give_up_leavers=expire_removed_peers",
    "raft.extensions.reads": "WaitingRead=PendingRead release_confirmed=take_reads_ready_to_serve "
    "take_back=requeue_unserved_reads give_up_overdue=reject_overdue_reads refuse_all=reject_all_pending_reads "
    "note_sent=record_lease_renewal_sent note_answered=record_lease_renewal_acknowledged",
    "raft.extensions.snapshots": "begin_or_go_on=start_or_resume_transfer end_if_needless=finish_transfer_if_done "
    "needed_after=log_retention_index send_what_is_due=send_chunk_if_due drop_if_needless=drop_snapshot_if_unused "
    "give_up_silent=expire_transfer undelivered=on_chunk_undelivered Incoming=IncomingSnapshot",
    "raft.extensions.transfer": "FRESH_HEARTBEATS=MAX_HEARTBEATS_MISSED_BY_TARGET HandOver=LeadershipTransfer "
    "on_transfer=on_transfer_leadership tell_target=send_timeout_now tell_again=on_heartbeat_timer "
    "leave_to_the_furthest=nominate_successor deadline=leadership_transfer_deadline give_up=abort_leadership_transfer "
    "end=finish_leadership_transfer NEVER=_compat:NEVER",
    "raft.inputs": "TimeIs=TimerTick Transfer=TransferLeadership Spare=PauseReplication "
    "PartlyApplied=EntriesPartlyApplied Undelivered=RequestUndelivered Stopping=ShutdownStarted Event=RaftInput",
    "raft.log": "TAIL_ENTRIES=MAX_ENTRIES_IN_MEMORY CATCHING_UP=CATCH_UP_MAX_ENTRIES_MULTIPLIER "
    "TAIL_BYTES=MAX_BYTES_IN_MEMORY LARGE=LARGE_ENTRY_BYTES SIZES_COUNT=ENTRY_SIZE_AVERAGING_WINDOW",
    "raft.messages": "EMPTY_LOG=EMPTY_LOG_POSITION",
    "raft.ready": "NEVER_STARTED=INITIAL_HARD_STATE Note=TraceEvent Placed=ProposalAppended "
    "Refused=RejectedClientRequest Chunk=SnapshotChunk Installation=SnapshotInstallation "
    "Transferred=LeadershipTransferred Role=raft.core:Role Settings=raft.settings:Settings "
    "TimeIs=raft.inputs:TimerTick Propose=raft.inputs:Propose Read=raft.inputs:Read "
    "ChangeMembership=raft.inputs:ChangeMembership Transfer=raft.inputs:TransferLeadership "
    "Persisted=raft.inputs:Persisted StateMachineSynced=raft.inputs:StateMachineSynced "
    "SnapshotMade=raft.inputs:SnapshotMade SnapshotFailed=raft.inputs:SnapshotFailed "
    "SnapshotVerified=raft.inputs:SnapshotVerified SnapshotDamaged=raft.inputs:SnapshotDamaged "
    "Undelivered=raft.inputs:RequestUndelivered Event=raft.inputs:RaftInput "
    "SnapshotTransfer=raft.progress:SnapshotTransfer Progress=raft.progress:Progress "
    "PreVote=raft.extensions.pre_vote:PreVote DEFAULT_SETTINGS=raft.settings:DEFAULT_SETTINGS",
    "raft.replication": "ANSWERS_WITHIN=raft.extensions.flow_control:FOLLOWER_REPLY_TIMEOUT_FRACTION "
    "REST_BYTES=raft.extensions.flow_control:MAX_DEFERRED_BYTES_PER_FOLLOWER "
    "on_spare=raft.extensions.flow_control:on_pause_replication send_what_is_due=send_to_followers "
    "on_undelivered=on_request_undelivered",
    "raft.rules": "CLOCK_DRIFT=MAX_CLOCK_DRIFT_FACTOR",
    "raft.server": "APPLY_BATCH_ENTRIES=raft.core:APPLY_BATCH_ENTRIES APPLY_BATCH_BYTES=raft.core:APPLY_BATCH_BYTES "
    "Role=raft.core:Role ChunkReader=SnapshotChunkReader",
    "replica.cluster_clock": "BEST_COUNTS_FOR=MOST_ACCURATE_SAMPLE_TTL_MULTIPLIER LEAP_MS=MAX_TRUSTED_JUMP_MS "
    "BELIEVED_AFTER_S=CLOCK_JUMP_CONFIRM_DELAY_S Heard=ClockSample",
    "replica.cluster_health": "LOOK_EVERY_S=CHECK_INTERVAL_S ASTRAY_MS=MAX_CLOCK_SKEW_MS Trouble=HealthWarning "
    "Overview=HealthMonitor no_zone=missing_time_zone_message refused_for=replica.low_disk_handling:disk_full_message",
    "replica.disk_space_monitor": "LOOK_EVERY_S=MEASURE_INTERVAL_S REALLY_FREE=WAL_AND_SNAPSHOT_RESERVE_DIVISOR "
    "MORE_AGAIN=LOW_DISK_RECOVERY_MARGIN_DIVISOR ample=report_unlimited_disk_space Room=DiskSpaceMonitor",
    "replica.event_recorder": "FIELDS=EVENT_FIELDS_BY_MESSAGE_TYPE KINDS=RAFT_MESSAGE_TYPE_NAMES "
    "Recorder=EventRecorder SAVE_BOUNDS_S=DISK_WRITE_TIME_BUCKETS_S Tallies=NodeMetrics",
    "replica.input_handlers": "ADDING=COMMANDS_THAT_ADD_JOBS STEPS=HANDLER_BY_INPUT_TYPE",
    "replica.io_interfaces": "Disk=RaftStableStorage Queue=JobQueueStorage Snapshots=SnapshotStorage "
    "Watchers=JobNotifier",
    "replica.job_completion_waiters": "FinishedJobs=JobWaiters",
    "replica.loop_inputs": "Applied=CommandApplied Unserved=RequestNotServed Confirmed=ReadConfirmed "
    "NothingReady=NoJobsReady HandedOver=LeadershipTransferResult Result=RequestResult Settles=RequestResultCallback "
    "Ticket=Completion NOBODY=NULL_REQUEST_FUTURE Origin=MessageMetadata CommandArrived=CommandRequest "
    "TakeArrived=JobClaimRequest ReadArrived=ReadRequest WorkFailed=BackgroundWorkFailed "
    "ChangeArrived=MembershipChangeRequest TransferArrived=LeadershipTransferRequest Look=InspectReplicaRequest "
    "TimePassed=DeadlineReached Arrival=Input",
    "replica.low_disk_handling": "AGAIN_S=LEADERSHIP_TRANSFER_RETRY_S short_nodes=low_disk_nodes "
    "enough_have_room=majority_has_space look_after=handle_low_disk hand_over=try_transfer_leadership "
    "why_no_more=submit_rejection_reason refused_for=disk_full_message",
    "replica.network_fault_injection": "DIRECTIONS=FAULT_DIRECTIONS Links=InjectedNetworkFaults "
    "carry=deliver_with_fault",
    "replica.node_status_reports": "wire_state=node_state_rpc_response event_state=node_state_for_event_log",
    "replica.peer_connections": "SMALL_BYTES=MAX_SMALL_MESSAGE_BYTES UNANSWERED_BYTES=MAX_IN_FLIGHT_BYTES "
    "SILENCE_S=REPLY_TIMEOUT_S BULK_TIMEOUT_S=LARGE_MESSAGE_TIMEOUT_S RECONNECT_AFTER_S=RECONNECT_DELAYS_S "
    "ASK_AGAIN_S=AUTH_RETRY_INTERVAL_S Bring=EnqueueRaftLoopInput REPLY_TO=REPLY_TYPE_BY_REQUEST_TYPE "
    "is_bulk=is_large_message origin_of=to_message_metadata MakePeer=PeerFactory",
    "replica.peer_status": "TOLD_EVERY_S=REPORT_INTERVAL_S COUNTS_FOR_S=STATUS_TTL_S Standing=PeerStatus "
    "Telling=StatusReportTimer Standings=PeerStatusTable",
    "replica.periodic_job_scheduler": "FIRED_AT_ONCE=MAX_UNAPPLIED_SCHEDULE_RUNS CAUGHT_UP=MAX_CATCH_UP_FIRINGS "
    "ON_TIME_MS=MISFIRE_GRACE_MS LOOK_AGAIN_S=MISSING_ZONE_RETRY_S NextAfter=NextDueTimeFunction "
    "Firings=PeriodicJobScheduler firing=encode_schedule_run last_times=latest_due_times "
    "with_first_due=add_first_due_time is_known=is_known_time_zone",
    "replica.proposals": "SLEPT_MS=HOST_SUSPEND_MIN_TIME_JUMP_MS entry_of=encode_command "
    "wake_takes=propose_waiting_job_claims wake=propose_due_commands NOBODY=replica.loop_inputs:NULL_REQUEST_FUTURE",
    "replica.raft_loop": "QUEUE_COMMIT_S=SQLITE_COMMIT_INTERVAL_S LONG_TURN_S=APPLY_TIME_LIMIT_S "
    "APPLIED_AT_ONCE=ENTRIES_PER_TIME_LIMIT_CHECK ROUNDS_A_TURN=MAX_RAFT_OUTPUTS_PER_ITERATION turn=run_once",
    "replica.raft_loop_threads": "TURNS_FOR_OTHERS=MAX_ITERATIONS_ON_REQUEST_THREAD "
    "BATCH_ARRIVALS=MAX_INPUTS_PER_ITERATION LONGEST_SLEEP_S=MAX_TIMER_SLEEP_S NEVER=_compat:NEVER "
    "LOOK_TIMEOUT_S=REPLICA_INSPECTION_TIMEOUT_S Driver=RaftLoopDriver",
    "replica.replica": "NEVER=_compat:NEVER PENDING_S=COMMIT_OR_READ_TIMEOUT_S Pending=PendingProposal",
    "replica.snapshots": "STOP_S=STOP_TIMEOUT_S Work=BackgroundFunction OwnThread=BackgroundThread "
    "KeptQueue=SnapshottableDatabase SnapshotKeeper=SnapshotManager",
    "replica.state_divergence_check": "REMEMBERED=RETAINED_HASH_COUNT LENGTH=DIGEST_LENGTH "
    "PATIENCE_S=MISMATCH_GRACE_S WHAT_TO_DO=DIVERGENCE_ADVICE_MESSAGE QueuesDiffer=StateMachineDiverged "
    "Difference=StateHashMismatch Digests=StateHashTracker",
    "replica.transfer_if_unreachable": "look_after=transfer_leadership_if_unreachable",
    "replica.unapplied_job_submissions": "READY_AT_ONCE=OPTIONS_THAT_NEVER_DELAY_A_JOB "
    "MOST_BYTES=MAX_PARSED_SUBMIT_BYTES Foreseen=UnappliedSubmissionTracker",
    "replica.worker_long_polls": "NEVER=_compat:NEVER LOOK_AGAIN_S=NO_MATCHING_JOB_CACHE_TTL_S "
    "MOST_REMEMBERED=NO_MATCHING_JOB_CACHE_SIZE WaitingTakes=JobLongPolls",
    "rpc.authorization": "Right=AccessRight RIGHTS=ACCESS_RIGHTS MOST_NAMED=MAX_UNAUTHORISED_CALLERS_LOGGED "
    "HOW_TO=CREDENTIALS_SYNTAX_HINT Accounts=AccountAuthenticator Guard=AccessPolicy",
    "rpc.call_context": "CALLER=CURRENT_CALLER",
    "rpc.client": "Silence=KeepWaitingPolicy SecretRefused=SecretRejected",
    "rpc.client_credentials": "NOT_KNOWN=BAD_CREDENTIALS_MESSAGE HOW_TO_BELIEVE=CA_FILE_ERROR_HINT "
    "basic=encode_basic_auth_token Access=ClientCredentials Cluster=NodeAddressesAndCredentials OPEN=NO_CREDENTIALS",
    "rpc.codec": "MAX_NESTING=MAX_NESTING_DEPTH Write=XmlTextWriter Malformed=MalformedMessage "
    "carriable=escape_invalid_xml_chars",
    "rpc.connection": "NEVER=_compat:NEVER LOOK_EVERY_S=DEADLINE_CHECK_INTERVAL_S WatchedConnection=ServerConnection",
    "rpc.extra_listening_sockets": "OUT_OF_ROOM=RESOURCE_EXHAUSTED_ERRNOS unhurried=back_off_on_accept_error "
    "Door=ExtraAddressListener further_doors=bind_extra_listeners",
    "rpc.fast_codec": "Shape=MessageTemplate PROLOG=XML_DECLARATION call_shape=build_call_template "
    "reply_shape=build_reply_template CALLS=CALL_TEMPLATES REPLIES=REPLY_TEMPLATES read_call=try_decode_call "
    "read_reply=try_decode_reply",
    "rpc.fast_http": "OUR_REQUEST=REQUEST_HEADER_PATTERN OUR_ANSWER=RESPONSE_HEADER_PATTERN "
    "request_bytes=build_request answer_bytes=build_response refusal_bytes=build_error_response",
    "rpc.handler": "REFUSAL_S=REJECTED_REQUEST_DRAIN_TIMEOUT_S Handler=RpcRequestHandler",
    "rpc.http_get_response_types": "PLAIN_TEXT=PLAIN_TEXT_MEDIA_TYPE Pages=HttpGetHandlersByPath",
    "rpc.leader_client": "TRY_TIMEOUT_S=ATTEMPT_TIMEOUT_S LEAST_TRY_S=MIN_ATTEMPT_TIMEOUT_S "
    "PROBE_TIMEOUT_S=LIVENESS_CHECK_TIMEOUT_S SILENT_S=CHECK_FOR_NEW_LEADER_AFTER_S "
    "LOOK_AGAIN_S=LEADER_CHECK_INTERVAL_S LOOK_TIMEOUT_S=LEADER_CHECK_TIMEOUT_S "
    "LEARN_EVERY_S=MEMBER_REFRESH_INTERVAL_S LeaderCalls=LeaderClient SHORTEST_PAUSE_S=rpc.leader_search:MIN_BACKOFF_S "
    "LONGEST_PAUSE_S=rpc.leader_search:MAX_BACKOFF_S AVOID_SILENT_S=rpc.leader_search:SILENT_NODE_COOLDOWN_S "
    "GIVE_UP_UNSEEN_S=rpc.leader_search:CLUSTER_DOWN_TIMEOUT_S MOST_NODES=rpc.leader_search:MAX_KNOWN_NODES "
    "NOTHING_DONE=rpc.leader_search:NO_EFFECT_FAULTS IN_DOUBT=rpc.leader_search:UNKNOWN_OUTCOME_FAULTS "
    "SILENT_ON_EARLIER=rpc.leader_search:FAULTS_AMBIGUOUS_AFTER_RETRY",
    "rpc.leader_search": "SHORTEST_PAUSE_S=MIN_BACKOFF_S LONGEST_PAUSE_S=MAX_BACKOFF_S "
    "AVOID_SILENT_S=SILENT_NODE_COOLDOWN_S GIVE_UP_UNSEEN_S=CLUSTER_DOWN_TIMEOUT_S MOST_NODES=MAX_KNOWN_NODES "
    "NOTHING_DONE=NO_EFFECT_FAULTS IN_DOUBT=UNKNOWN_OUTCOME_FAULTS SILENT_ON_EARLIER=FAULTS_AMBIGUOUS_AFTER_RETRY",
    "rpc.method_argument_checking": "ServedMethod=RpcMethod find=find_method as_fault=exception_to_fault",
    "rpc.raft_codec": "Context=RaftMessageHeader to_call=encode_request from_call=decode_request "
    "entries_text=encode_entries to_reply=reply_to_struct from_reply=reply_from_struct",
    "rpc.selector_loop": "MOST_ON_WINDOWS=MAX_SELECT_SOCKETS_ON_WINDOWS Reception=SelectorLoop",
    "rpc.server": "LAST_WAIT_S=THREAD_JOIN_TIMEOUT_S FAREWELL_S=REJECTED_SOCKET_LINGER_S "
    "MOST_FAREWELLS=MAX_LINGERING_SOCKETS LARGE_CALL_BYTES=LARGE_CALL_THRESHOLD_BYTES "
    "MOST_LARGE_CALLS=MAX_CONCURRENT_LARGE_CALLS",
    "rpc.sockets": "NO_PORT=INVALID_PORT_MESSAGE AddressMissing=AddressNotAvailable places=resolve_bind_addresses "
    "without_interface=strip_ipv6_zone explained=translate_bind_errors without_delay=disable_nagle shut=shut_down "
    "has_ended=is_closed_by_peer on_its_way=count_undelivered_bytes send_at_once=send_nonblocking",
    "rpc.tls": "AUTHORITY=CA_FILE_NAME RECORD_BYTES=TLS_RECORD_BYTES PIECE_BYTES=ENCRYPT_CHUNK_BYTES "
    "HANDSHAKE=HANDSHAKE_FIRST_BYTE CertificateRefused=CertificateRejected begins_tls=is_tls_handshake "
    "for_server=make_server_context for_client=make_client_context authority_ends=read_ca_expiry",
    "rpc.xmlrpc_faults": "FAULTS=FAULT_KIND_BY_NAME",
    "service.administration": "MOST_DELAY_MS=MAX_INJECTED_NETWORK_DELAY_MS Administration=AdminRpcHandlers",
    "service.backups": "PIECE_BYTES=CHUNK_BYTES MAKING_S=BACKUP_READY_POLL_TIMEOUT_S KEPT_S=UNREAD_BACKUP_EXPIRY_S "
    "Backups=BackupRpcHandlers",
    "service.explain_waiting_job_rpc": "WhyCalls=WaitingJobExplainer",
    "service.health_and_metrics_endpoints": "LOOK_S=RAFT_LOOP_STALL_TIMEOUT_S BEHIND_ENTRIES=MAX_UNAPPLIED_ENTRIES "
    "SILENCE_S=LEADER_CONTACT_TIMEOUT_S COSTS_A_TENTH=CACHE_TTL_TO_RENDER_TIME_RATIO Paced=MetricsPageCache "
    "NodePages=MonitoringPages not_ready_because=not_ready_reason",
    "service.leader_failure_detector": "LOOK_EVERY_S=LEADER_CHANGE_POLL_INTERVAL_S ANSWERS_WITHIN_S=PING_TIMEOUT_S "
    "CALLS_EVERY_S=PING_INTERVAL_S UNCALLED_S=UNREACHABLE_AFTER_S LOOKS=MAX_PINGS_TO_CONFIRM_EXIT "
    "LOOK_AGAIN_S=CONFIRM_EXIT_PING_INTERVAL_S LeaderWatch=LeaderFailureDetector",
    "service.metrics": "TOTALS=JOB_COUNTER_HELP_TEXTS from_zero=fill_missing_counts_with_zero "
    "ROLES=events.types:RAFT_ROLES",
    "service.prometheus": "metric=make_single_sample_metric by_label=make_labelled_metric "
    "histogram=make_histogram_metric exposition=format_metrics",
    "service.queue_read_rpcs": "LIST_FILTERS=JOB_LIST_FILTER_KEYS confirm=await_read_barrier "
    "QueueReads=QueueReadRpcHandlers",
    "service.queue_rpc_method_table": "queue_methods=queue_rpc_handlers WorkerCalls=WorkerRegistryRpcHandlers",
    "service.queue_write_rpcs": "QueueCommands=QueueWriteRpcHandlers",
    "service.raft_rpcs": "PeerCalls=RaftRpcHandlers",
    "service.replica_access": "LONGEST_WAIT_S=MAX_LONG_POLL_S BYTES_AT_ONCE=MAX_RESULT_PAGE_BYTES "
    "ELECTION_AWAITED_S=ELECTION_WAIT_S LOOK_AGAIN_S=ELECTION_POLL_INTERVAL_S Backend=ReplicatedQueueBackend "
    "leading_term=require_leader from_json=parse_json_param",
    "service.rpc_response_builders": "MakeAnswer=ResponseBuilder CommandTicket=CommandFuture "
    "TakeTicket=ClaimedJobsFuture came_of=unwrap_command_result as_told=build_default_response "
    "each_submitted=build_submit_many_response the_one_submitted=build_submit_response "
    "the_one_item=build_single_job_response",
    "service.service": "EVENTS_AT_ONCE=MAX_EVENTS_PER_RESPONSE Service=NodeService",
    "service.worker_registry": "FORGET_S=WORKER_EXPIRY_S MOST=MAX_WORKERS SILENT_S=WORKER_UNRESPONSIVE_AFTER_S "
    "MOST_QUEUES_NAMED=MAX_PREFERRED_QUEUES_SHOWN HEARD_FROM_ALL_S=WORKER_DISCOVERY_PERIOD_S "
    "MOST_TASKS=MAX_TASKS_PER_WORKER TASKS_HOLD_S=KNOWN_TASKS_CACHE_TTL_S check_about=check_worker_info "
    "check_tasks=check_task_names WorkersSeen=WorkerRegistry",
    "simulation.__main__": "SEEDS=DEFAULT_SEED_COUNT tell_one=run_single_seed tell_scenario=run_scenario_file "
    "tell_many=print_seed_run_summary tell_shrunk=shrink_and_print_failure case_of=make_simulation_case "
    "tell_broken=run_mutants pool_of=open_seed_executor",
    "simulation.actors.clients": "Submission=SubmittedJobArguments LIST_LIMIT=JOB_LIST_PAGE_SIZE "
    "POLL_S=JOB_POLL_INTERVAL_S read_arrival=make_read_request",
    "simulation.actors.follow_up_job_workers": "HANDS_ON=FOLLOW_UP_JOB_PROBABILITY "
    "OVERRUNS=HANG_PAST_JOB_TIMEOUT_PROBABILITY WEDGED=JOB_HANG_PROBABILITY LASTS=LONG_JOB_PROBABILITY "
    "OBEYS=STOP_ON_CANCEL_PROBABILITY STUBBORN=STOP_OR_HANG_ON_CANCEL_PROBABILITY HandyWorker=WorkflowWorker",
    "simulation.actors.job_admin": "GAP_S=MEAN_CALL_INTERVAL_S LOOKS_AT=RECENT_JOBS_TO_CHOOSE_FROM "
    "AIMED=PICK_JOB_IN_VALID_STATE_PROBABILITY SWEEPS=BULK_OPERATION_VALIDATORS STOPS=CANCEL_RUNNING_JOB_PROBABILITY "
    "SUITS=ELIGIBLE_JOB_STATES_BY_OPERATION LIMITS=QUEUE_LIMIT_CHOICES LIMITS_OF_PARTITIONS=TENANT_LIMIT_CHOICES "
    "LET_GO=END_OF_RUN_QUEUE_SETTINGS Steward=JobAdmin",
    "simulation.actors.membership_admin": "Change=MembershipChange IN_DOUBT=OUTCOME_UNKNOWN_REASONS "
    "Operator=MembershipAdmin Ticket=RequestResultForwarder",
    "simulation.actors.random_job_options": "QUEUES=QUEUE_NAMES KEYS=UNIQUENESS_KEYS "
    "ON_CONFLICT=DUPLICATE_KEY_POLICIES RETENTION_MS=JOB_RETENTION_MS TAG=BULK_OPERATION_TAG PARTITIONS=TENANT_NAMES "
    "TIMEOUT_MS=JOB_TIMEOUT_MS enrich=add_random_options link=add_random_dependencies",
    "simulation.actors.retrying_client_call": "TRY_S=ATTEMPT_TIMEOUT_S FAULTS=RPC_ERROR_BY_REASON Answer=CallOutcome "
    "MakeArrival=RequestFactory Look=NodeReadFunction Call=ClientCall NO_QUORUM=NO_QUORUM_REJECTION "
    "SHORTEST_PAUSE_S=rpc.leader_search:MIN_BACKOFF_S LONGEST_PAUSE_S=rpc.leader_search:MAX_BACKOFF_S "
    "SILENT_ON_EARLIER=rpc.leader_search:FAULTS_AMBIGUOUS_AFTER_RETRY",
    "simulation.actors.schedule_admin": "EVERY_MS=SCHEDULE_INTERVAL_CHOICES_MS GAP_S=MEAN_CALL_INTERVAL_S "
    "Planner=JobScheduleAdmin",
    "simulation.actors.workers": "QUEUE=DEFAULT_QUEUE LEASES_MS=JOB_LEASE_CHOICES_MS COUNTS=JOBS_PER_CLAIM_CHOICES "
    "WAIT_S=LONG_POLL_TIMEOUT_S TOO_LONG_S=MAX_LEASE_OVERRUN_S RUNS=PRUNED_ID_RANGE_LIMIT_DOTTED_NAME "
    "TOGETHER=BULK_JOB_COMPLETION_PROBABILITY",
    "simulation.checks": "Broken=simulation.checks.raft_invariants:PropertyViolation "
    "Runs=simulation.checks.raft_invariants:RunLengthLogTerms term_in=simulation.checks.raft_invariants:term_at_index "
    "Seen=simulation.checks.raft_invariants:ObservedRaftState Checks=simulation.checks.raft_invariants:RaftChecks",
    "simulation.checks.client_history": "NO_EFFECT=NO_EFFECT_REJECTION_CODES "
    "HISTORY_KEPT=JOB_HISTORY_LIMIT_DOTTED_NAME History=ClientHistory asked_for=extract_submission_options",
    "simulation.checks.coverage_observer": "CUT_BEFORE=COUNTER_NAME_BY_CRASH_POINT Situations=CoverageObserver",
    "simulation.checks.job_linearizability_model": "REFUSED=REJECTED_OPERATION_RESULT "
    "MAX_NEVER_STARTED=MAX_CONSECUTIVE_UNRENEWED_LEASES MAX_RELEASES=MAX_RELEASES_BEFORE_JOB_DIES "
    "UNSTARTED=UNSTARTED_STATES RETRIED=RETRYABLE_STATES FINISHED=FINISHED_STATES Submission=SubmissionOptions "
    "Job=JobState ABSENT=NOT_SUBMITTED BY_ITSELF=AUTOMATIC_STATE_TRANSITIONS "
    "reachable=find_states_reached_automatically APPLY=OPERATION_HANDLERS "
    "with_ends_of_leases=add_lease_expiry_operations",
    "simulation.checks.job_schedules": "CAUGHT_UP=MAX_CATCH_UP_FIRINGS ON_TIME_MS=MISFIRE_GRACE_MS",
    "simulation.checks.lease_outage_checker": "OutageChecks=JobLeasesSurviveOutageChecks",
    "simulation.checks.linearizability": "State=SequentialModelState Model=SequentialModel "
    "Violation=LinearizabilityViolation describe=format_operation check=find_violation by_key=group_by_object "
    "check_key=find_violation_for_object Unexplained=NonLinearizableResponse Configuration=PartialLinearization "
    "first_unexplained=find_non_linearizable_response",
    "simulation.checks.queue_invariants": "AS_PROMISED=REFERENCE_MODEL_INVARIANT_NAME",
    "simulation.checks.task_routing": "STARVES_S=STARVATION_TIMEOUT_S TaskChecks=TaskRoutingChecks",
    "simulation.coverage": "SITUATIONS=COVERAGE_DESCRIPTIONS Coverage=CoverageCounts table=format_coverage_table",
    "simulation.exhaustive.cli": "MOST_NODES=MAX_NODES add_options=add_model_checker_options "
    "tell_exhaustive=run_exhaustive_search tell_shortest=print_shortest_counterexample "
    "script=counterexample_to_script FOLDER=BROKEN_RULE_LESSONS_PATH THREE=THREE_NODE_SEARCH_BOUNDS "
    "FIVE=FIVE_NODE_SEARCH_BOUNDS SEARCHED=SEARCH_BOUNDS_BY_MUTANT shortest=find_shortest_counterexample "
    "lesson=lesson_path_for_broken_rule",
    "simulation.exhaustive.cluster_model": "Bounds=SearchBounds What=ActionT Next=SuccessorState Cluster=ClusterModel",
    "simulation.exhaustive.interning": "Thing=T Ask=CrossProcessInternTable Numbers=InternTable",
    "simulation.exhaustive.messages_in_flight": "numbers_in=iter_message_ids together=to_bit_set Mail=MessagePruner",
    "simulation.exhaustive.report": "bounds_text=format_search_bounds result_text=format_search_result "
    "told=describe_action",
    "simulation.exhaustive.safety_checks": "FIGURE_3=RAFT_SAFETY_PROPERTIES PROPERTIES=ALL_CHECKED_PROPERTIES "
    "Servers=InternedServerStates State=ClusterState Past=LeaderAndCommitHistory Facts=ServerTermAndLog "
    "History=SafetyChecker",
    "simulation.exhaustive.search": "MOST_STATES=DEFAULT_MAX_STATES Result=SearchResult",
    "simulation.exhaustive.search_process_pool": "Reached=StateParentPairs Tell=ProgressCallback Crew=ShardPool "
    "Alone=InProcessShardPool Processes=MultiprocessShardPool crew=open_shard_pool",
    "simulation.exhaustive.server_state": "ALL=UNLIMITED_LOG_SIZE Follower=FollowerProgress Frozen=FrozenServer "
    "freeze=freeze_server Kind=ServerConfig thaw=thaw_server start=start_server log_of=build_log",
    "simulation.exhaustive.server_transition_cache": "TIMER=TIMER_EVENT CRASH=CRASH_EVENT EMPTY=EMPTY_HEARTBEAT_EVENT "
    "PROPOSE=PROPOSE_EVENT CUT_SHORT=CRASH_BEFORE_PERSIST_FLAG apart=unpack_server_event_code Step=ServerTransition "
    "Steps=ServerTransitionCache",
    "simulation.exhaustive.successors_per_event": "Small=SingleEventTraceEntry after=successor_states",
    "simulation.exhaustive.successors_per_rpc_round": "Does=RoundTripStepKind Move=RpcRoundTripStep "
    "after=successor_states",
    "simulation.exhaustive.symmetry": "Order=ServerPermutation Look=ServerStateWithoutIds Names=SymmetryReducer",
    "simulation.exhaustive.visited_states_shard": "After=SuccessorFunction Packed=PackedState "
    "TOLD_EVERY=STATES_PER_PROGRESS_REPORT Plan=SearchParameters share_of=shard_index_for_state "
    "Contradiction=Violation Level=FrontierExpansion Share=StateSpaceShard",
    "simulation.faults": "EFFECTS=simulation.faults.kinds:CRASH_POINTS "
    "ROLES=simulation.faults.kinds:TARGET_NODE_ROLES FEWEST_MEMBERS=simulation.faults.kinds:MIN_CLUSTER_SIZE "
    "LEASED_DRIFT=simulation.faults.kinds:CLOCK_DRIFT_FACTOR_FOR_LEASE_READS "
    "UNHEARD=simulation.faults.kinds:MUTE_NEW_LEADER_PROBABILITY "
    "node_meant=simulation.faults.kinds:resolve_target_node Fault=simulation.faults.kinds:Fault "
    "NumberedFault=simulation.faults.kinds:RandomTargetFault NodeFault=simulation.faults.kinds:NodeFault "
    "LastingFault=simulation.faults.kinds:TemporaryNodeFault Crash=simulation.faults.kinds:CrashNode "
    "CutTurn=simulation.faults.kinds:CrashWhileHandlingInput "
    "StillbornLeader=simulation.faults.kinds:CrashNextElectedLeader "
    "CutReceiver=simulation.faults.kinds:CrashSnapshotReceiver "
    "MajorityDown=simulation.faults.kinds:CutPowerToMajority Blackout=simulation.faults.kinds:CutPowerToAllNodes "
    "EmptyDisk=simulation.faults.kinds:WipeDisk Pause=simulation.faults.kinds:PauseNode "
    "Isolate=simulation.faults.kinds:IsolateNode Deafen=simulation.faults.kinds:DropIncomingMessages "
    "Silence=simulation.faults.kinds:DropOutgoingMessages Split=simulation.faults.kinds:PartitionNetwork "
    "Lag=simulation.faults.kinds:DelayIncomingMessages BadWeather=simulation.faults.kinds:MakeNetworkUnreliable "
    "UnheardRefusals=simulation.faults.kinds:DropRejectionsToClients Jump=simulation.faults.kinds:ShiftWallClock "
    "Drift=simulation.faults.kinds:ChangeClockRate SlowDisk=simulation.faults.kinds:SlowDownDisk "
    "DiskFills=simulation.faults.kinds:FillDisk QueueStands=simulation.faults.kinds:StallQueueDatabase "
    "WorkerDies=simulation.faults.kinds:KillWorker AddServer=simulation.faults.kinds:AddServer "
    "RemoveServer=simulation.faults.kinds:RemoveServer Transfer=simulation.faults.kinds:RequestLeadershipTransfer "
    "BeginCoup=simulation.faults.kinds:StartFaultScript DrawFault=simulation.faults.kinds:FaultFactory "
    "aimed=simulation.faults.kinds:scripted_fault_factory",
    "simulation.faults.disk_wipe": "AGAIN_S=simulation.faults.rejoin:RECOVERY_RETRY_INTERVAL_S "
    "SEED=WIPED_NODE_BOOTSTRAP_RANDOM_SEED Step=simulation.faults.rejoin:RecoveryStageName answer=make_bootstrap_reply "
    "Emptied=DiskWipeRecovery RECOVERY_RETRY_INTERVAL_S=simulation.faults.rejoin:RECOVERY_RETRY_INTERVAL_S "
    "RecoveryStageName=simulation.faults.rejoin:RecoveryStageName",
    "simulation.faults.fault_schedule": "Storm=FaultSchedulePhase Schedule=FaultSchedule KINDS=FAULT_KINDS "
    "FAVOURITES=PREFERRED_FAULT_KIND_COUNT COUPS_ALONE=SCRIPTED_FAULTS_ONLY_PROBABILITY "
    "BETWEEN_FAULTS_S=MEAN_FAULT_INTERVAL_CHOICES_S ORDINARY=NORMAL_RUN_PHASE_DURATIONS_S "
    "LONG=LONG_RUN_PHASE_DURATIONS_S draw=draw_fault_schedule with_blackout=with_total_outage "
    "MEMBERSHIP=MEMBERSHIP_FAULTS with_emptied_disk=with_disk_wipe EFFECTS=simulation.faults.kinds:CRASH_POINTS "
    "ROLES=simulation.faults.kinds:TARGET_NODE_ROLES DrawFault=simulation.faults.kinds:FaultFactory "
    "aimed=simulation.faults.kinds:scripted_fault_factory",
    "simulation.faults.targeted": "STORIES=FAULT_SCRIPTS",
    "simulation.faults.targeted.base": "Awaited=WaitCondition Story=FaultScript "
    "PATIENCE=MAX_WAIT_IN_ELECTION_TIMEOUTS SMALLEST_CAST=MIN_VOTERS_FOR_FAULT_SCRIPT has_begun=has_committed_in_term "
    "Coup=FaultScriptRunner",
    "simulation.faults.targeted.elections": "late_votes=delay_votes_until_next_term "
    "doubled_votes=duplicate_vote_replies longer_log=campaign_with_longer_stale_log",
    "simulation.faults.targeted.leases": "DOWN_S=RESTART_DELAY_S CUT_S=OLD_LEADER_ISOLATION_S "
    "forgetful_voters=restart_voters_during_read_lease hand_over_unheard=cut_off_leader_during_transfer "
    "late_answers=delay_heartbeat_replies",
    "simulation.faults.targeted.membership": "several_removed_at_once=remove_several_servers_at_once "
    "lost_change=overwrite_uncommitted_configuration change_before_the_first_commit=reconfigure_before_no_op_commits",
    "simulation.faults.targeted.reads": "READS=REPEATED_READ_COUNT read=send_read read_on=send_repeated_reads "
    "earlier_rounds_answered=deliver_stale_heartbeat_replies "
    "read_before_the_first_commit=inject_read_before_no_op_commits",
    "simulation.faults.targeted.replication": "ENOUGH=MIN_VOTERS_FOR_MINORITY_OF_TWO figure_8=reproduce_figure_8 "
    "late_acknowledgements=delay_append_acks_until_reelection late_append=deliver_stale_append_entries",
    "simulation.faults.targeted.snapshots": "AWAY_S=MAX_LAGGING_NODE_DOWNTIME_S MOST_KEPT=MAX_KEPT_LOG_ENTRIES "
    "DOWN_S=RESTART_DELAY_S CUTS=RECEIVER_CRASH_POINTS LATE=DELAYED_REPLIES_PROBABILITY "
    "cut_at_a_snapshot=crash_voter_receiving_snapshot receiver_cut=random_receiver_crash_point "
    "overtaken_snapshot=replicate_past_pending_snapshot",
    "simulation.multi_seed_runner": "dask_cluster=open_dask_pool CHUNK=SEED_BATCH_SIZE "
    "WAITING_A_PROCESS=PENDING_BATCHES_PER_PROCESS Advance=ProgressCallback Findings=SeedRunSummary "
    "play=simulate_seed_batch Pool=SeedExecutor explore=run_seeds processes=open_process_pool",
    "simulation.mutants.base": "Where=MutantRunSettings EVERYWHERE=DEFAULT_MUTANT_RUN_SETTINGS ALL=MUTANT_REGISTRY "
    "Override=MutantClass misreading=register_mutant",
    "simulation.mutants.queue": "Rows=SqlRows PAGE=GUARANTEES_DOC_PAGE MIXED=MIXED_WORKLOAD_RUN_SETTINGS "
    "DARK=TOTAL_OUTAGE_RUN_SETTINGS RefusalsAreNotKept=OmitsRejectionsFromSessions "
    "OldNumbersRun=AcceptsStaleClientSequenceNumbers LeasesAgeWithoutALeader=AgesJobLeasesWhileLeaderless "
    "CancelForgottenWhenTheLeaseEnds=RetriesCancelledJobOnLeaseExpiry "
    "FailedAfterCancelIsTriedAgain=RetriesCancelledJobOnFailure "
    "ReleasedAfterCancelIsReady=RequeuesCancelledJobOnRelease GraceWithoutEnd=IgnoresCancellationGraceLimit "
    "DeadlineLookedAtBySubmittersAlone=StartsJobsPastTheirDeadline KeyFreedAtTheStart=FreesUniqueKeyWhenJobStarts "
    "RetryForgetsTheKey=LosesUniqueKeyOnManualRetry FirstEndIsEnough=WaitsForOnlyOneDependency "
    "AnyEndWillDo=RunsJobDespiteFailedDependency RemovesWhatOthersNeed=PurgesJobsWithPendingDependents "
    "PrunedAtOnce=IgnoresJobRetentionPeriod SettingsKeptInMemory=LosesQueueSettingsOnRestart "
    "LimitOfEachTake=LimitsQueueConcurrencyPerClaim NothingRuns=JobCountsOmittingRunningJobs "
    "RateOfTakes=ChargesRateLimitPerRequestNotJob LimitOfAPartitionsTake=LimitsTenantConcurrencyPerClaim "
    "NothingRunsThere=TenantCacheOmittingRunningJobs TurnsForgotten=ResetsTenantRoundRobinOrder",
    "simulation.mutants.raft": "DISTURBED=BASIC_ELECTION_SETTINGS QUICK=FAST_ELECTION_SETTINGS "
    "MANNERLY=PRE_VOTE_SETTINGS SHORT_LOG=EAGER_COMPACTION_SETTINGS LEASED=LEASE_READ_SETTINGS "
    "ONE_BY_ONE=SINGLE_ENTRY_APPLY_OVERRIDES CHANGES=MEMBERSHIP_AND_NETWORK_FAULTS "
    "StaleTermsAccepted=AcceptsStaleTerms NewerTermsIgnored=IgnoresNewerTerms "
    "TermForgottenAtACrash=DiskThatLosesTermOnCrash VotesTwice=VotesTwicePerTerm "
    "VoteForgottenAtACrash=DiskThatLosesVoteOnCrash OwnVoteNotSaved=DoesNotPersistOwnVote "
    "VoteClearedInTheSameTerm=ClearsVoteWithinTerm OldVotesCount=AcceptsVotesFromEarlierTerms "
    "VotesCountedTwice=CountsDuplicateVoteReplies HalfIsAMajority=TreatsHalfAsMajority "
    "NoLogCheckOnVotes=VotesWithoutCheckingLog LongerLogWins=ComparesLogsByLengthOnly "
    "PreVoteTakesOverTheTerm=AdoptsTermFromPreVote VotesAgainstALeaderThatItHears=GrantsVotesDespiteLiveLeader "
    "PreviousEntryNotChecked=IgnoresPrevLogTerm ConflictsKept=KeepsConflictingLogEntries "
    "EveryAppendTruncates=TruncatesLogOnEveryAppend LeaderGivesWay=TruncatesLeaderLogOnConflict "
    "OldAcknowledgementsCount=AcceptsAppendAcksFromEarlierTerms CommittedByOneMore=CommitsWithOnlyTwoReplicas "
    "OlderTermsCommittedByCounting=CommitsOldTermEntriesByMajority "
    "CommitsBeyondWhatWasChecked=CommitsPastLastNewEntry AnswersBeforeSaving=SendsMessagesBeforePersisting "
    "CountsItselfBeforeSaving=CountsUnpersistedSelfInQuorum TailLostAtACrash=DiskThatLosesLastEntryOnCrash "
    "TwoChangesAtOnce=AllowsOverlappingMembershipChanges ChangesBeforeItsFirstCommit=ReconfiguresBeforeNoOpCommits "
    "OverwrittenConfigurationKept=KeepsTruncatedConfiguration LearnersVote=CountsLearnersAsVoters "
    "SnapshotThrowsTheLogAway=DiscardsLogSuffixOnSnapshot CompactsWhatCouldBeLost=CompactsBeforeStateMachineSyncs "
    "OldSnapshotInstalled=InstallsStaleSnapshot SnapshotForgetsTheVote=ClearsVoteOnSnapshotInstall "
    "EmptiedNodeVotes=LetsWipedNodeRejoinAsVoter ReadsWithoutAQuorum=ServesReadsWithoutQuorum "
    "ReadsConfirmedByEarlierRounds=ConfirmsReadsWithStaleHeartbeats "
    "ReadsBeforeTheFirstCommit=ServesReadsBeforeNoOpCommits "
    "ReadsBeforeTheirIndexIsApplied=ServesReadsBeforeReadIndexApplied "
    "SubmittedTwiceAfterALostAnswer=OmitsResponsesFromSessions LeaseHonouredAfterItRanOut=AcceptsStaleFencingToken "
    "FiresWhatIsNotDueAnyMore=FiresPeriodicJobTwice LeaseCountsFromTheAnswer=StartsReadLeaseAtReplyArrival "
    "LeaseKeptInATransfer=KeepsReadLeaseInLeadershipTransfer ForgetsWhomItHeard=ForgetsLeaderContactOnRestart "
    "LeaseLastsTooLong=HoldsReadLeaseTooLong ZOO=MUTANTS",
    "simulation.mutants.runner": "WITHIN=MAX_SEEDS_PER_TRIAL TRIES=TRIALS_PER_MUTANT APART=TRIAL_SEED_STRIDE "
    "Catch=MutantDetectionResult settings_for=settings_for_mutant schedule_for=fault_schedule_for_mutant "
    "play=run_seed_with_mutant hunt=run_seeds_until_caught Row=MutantTrialResults hunt_all=measure_mutant_detection "
    "table=format_detection_table",
    "simulation.queue_model.attempts": "LEASE_OVER=LEASE_EXPIRED_EVENT Attempts=JobExecutionModel",
    "simulation.queue_model.limits": "TOKEN=BUCKET_UNITS_PER_TOKEN UNLIMITED=UNLIMITED_JOBS Where=QueueTenantKey "
    "Turn=RoundRobinPosition Bucket=TokenBucket Limits=QueueLimits",
    "simulation.queue_model.model": "Arguments=CommandArguments Schedule=JobSchedule OPERATIONS=COMMAND_HANDLERS "
    "says=response_matches_expected is_answered=outcome_matches_model",
    "simulation.queue_model.sessions": "Session=ClientSession Sessions=ClientSessionTable",
    "simulation.queue_model.submit": "PENDING=DEPENDENCY_STATUS_PENDING DONE=DEPENDENCY_STATUS_RESOLVED "
    "CANCELLED_IT=DEPENDENCY_STATUS_CAUSED_CANCEL PENDING_TO_RUN=DEPENDENCY_STATUS_PENDING_MAY_FAIL "
    "Item=SubmittedJobSpec Answer=ExpectedResponse Batch=JobBatch Submitting=JobSubmissionModel",
    "simulation.queue_model.timers": "LEASE=TIMER_KIND_LEASE_EXPIRY DEADLINE=TIMER_KIND_JOB_DEADLINE "
    "TIME=TIMER_KIND_SCHEDULED_JOB_DUE CASCADE=TIMER_KIND_UPDATE_DEPENDENTS KEY=TIMER_KIND_UNIQUENESS_KEY_EXPIRY "
    "Bulk=BulkOperation Sweeping=JobTimerAndCleanupModel",
    "simulation.scenario": "CHOICE=QUIZ_CHOICE_PREFIX SEEN=LESSON_EXPLANATION_PREFIX glossary=format_command_help "
    "Block=TranscriptBlock clusters=split_by_cluster parse=parse_transcript play=regenerate_transcript "
    "played=run_transcript",
    "simulation.scenario.broken_rule_comparison": "BROKEN_RULE=BROKEN_RULE_OPTION_PATTERN BROKEN=VIOLATION_PREFIX "
    "Heading=BrokenRuleLessonHeader Played=ScriptLineResult written=strip_transcript_output "
    "with_all_rules=strip_broken_rules_from_script line_by_line=run_script_line_by_line broken_in=violated_properties "
    "shortened=minimise_script",
    "simulation.scenario.commands.clients": "JOB_OPTIONS=JOB_OPTION_NAMES MOST_JOBS=MAX_LISTED_JOBS "
    "AT_ONCE=NO_RETRY_BACKOFF Person=ScriptedClient Asked=TranscriptResponseWriter "
    "propose=submit_jobs_without_session submit=submit_job post=withhold_job_submission "
    "late=deliver_withheld_submission again=resend_submission job_id=find_job_id act=send_command_without_session "
    "read=request_read take=claim_jobs extend=extend_job_lease complete=complete_job fail=fail_job "
    "give_back=release_job add=add_member remove=remove_member transfer=transfer_leadership",
    "simulation.scenario.commands.create_cluster": "AS_PRINTED=BASIC_RAFT_SETTINGS NoEmptyEntries=ServerWithoutNoop "
    "BacksUpOneByOne=LinearBacktrackingRules FIELDS=RAFT_SETTINGS_BY_OPTION OTHERS=NON_RAFT_CLUSTER_OPTIONS "
    "cluster=create_cluster",
    "simulation.scenario.commands.initial_state": "STATES=INITIAL_ROLE_OR_DOWN_CHOICES LEASE_MS=INITIAL_JOB_LEASE_MS "
    "STAMP_MS=INITIAL_ENTRY_TIMESTAMP_MS Given=InitialNodeState given=declare_node_state holds=declare_initial_jobs "
    "begin=start_from_declared_state sent=inject_message position=parse_log_position "
    "READERS=NODE_STATE_OPTION_PARSERS MESSAGES=MESSAGE_BUILDERS",
    "simulation.scenario.commands.inspection": "MOST_JOBS=MAX_LISTED_JOBS quiet=suppress_output show=resume_output "
    "logs=print_logs jobs=print_jobs refusals=print_append_rejection_counts goal=set_challenge_for_learner",
    "simulation.scenario.commands.job_and_queue_admin": "A_MINUTE_MS=MINUTE_MS cancel=cancel_job retry=retry_job "
    "purge=purge_job limit=set_queue_limits plan=schedule_job",
    "simulation.scenario.commands.messages": "ANY=ANY_NODE cut=cut_network_links heal=restore_network_links "
    "hold=withhold_messages release=stop_withholding_messages drop=drop_messages duplicate=duplicate_messages "
    "aside=exclude_from_bulk_delivery flow=deliver_withheld_messages reorder=reverse_withheld_messages "
    "pick=parse_message_filter",
    "simulation.scenario.commands.nodes": "timeout=fire_election_timers heartbeat=fire_heartbeat_timer wait=skip_time "
    "run=run_for_seconds crash=crash_nodes unplug=cut_power restart=restart_nodes machine=add_spare_node "
    "pause=pause_nodes resume=resume_nodes rate=set_clock_rate stall=stall_disk unstall=unstall_disk empty=wipe_disk",
    "simulation.scenario.interpreter": "THEMES=COMMAND_MODULES BEFORE_IT_BEGINS=INITIAL_STATE_COMMANDS "
    "CHOICE=QUIZ_CHOICE_PREFIX SEEN=LESSON_EXPLANATION_PREFIX WIDTH=USAGE_COLUMN_WIDTH glossary=format_command_help",
    "simulation.scenario.network": "Pick=MessageFilter every=match_any_message Carried=InFlightMessage "
    "NetworkByHand=ScriptedNetwork",
    "simulation.scenario.syntax": "Does=CommandHandler Word=ScenarioCommand WORDS=COMMANDS word=scenario_command "
    "node_id=parse_node_id positive=parse_positive_float whole=parse_positive_int switch=parse_on_off "
    "one_of=parse_choice count=check_arg_count options=parse_options",
    "simulation.scenario.transcript": "OUTCOME=OUTPUT_SEPARATOR Block=TranscriptBlock play=regenerate_transcript "
    "played=run_transcript clusters=split_by_cluster parse=parse_transcript",
    "simulation.scenario.world": "ENOUGH_DELIVERIES=MAX_DELIVERIES_BEFORE_LIVELOCK "
    "RECORD_BEGINS=FIRST_EVENT_TIMESTAMP EVENT_S=EVENT_TIMESTAMP_INTERVAL_S NeverQuiet=LivelockError "
    "Witness=ScenarioObserver ClocksByHand=ScriptedClusterClock ChecksThatTell=NonRaisingRaftChecks "
    "SnapshotsAtOnce=ZeroDelaySnapshotStore settings_by_hand=scenario_settings",
    "simulation.settings": "SIZES=CLUSTER_SIZE_CHOICES TASKS=TASK_NAMES MakeNode=NodeFactory "
    "draw=choose_random_settings",
    "simulation.shrink": "MOST_RUNS=MAX_SHRINK_RUNS Case=SimulationCase Shrunk=ShrinkResult "
    "SIMPLER=SETTINGS_SIMPLIFICATIONS transcript=format_shrunk_transcript schedule_text=format_shrunk_case",
    "simulation.single_run": "LONG_EVERY=LONG_RUN_EVERY_N_SEEDS FILES_EVERY=REAL_FILES_EVERY_N_SEEDS "
    "PERIODIC=MAX_SCHEDULE_COUNT_CHOICES MIXED=ALL_JOB_FEATURES_PROBABILITY SMALL=SMALL_CLUSTER_PROBABILITY "
    "SPECIALISTS=SPECIALISED_WORKERS_PROBABILITY GATHERING=QUORUM_FIRST_REPLICATION_PROBABILITY "
    "BLACKOUTS=TOTAL_OUTAGE_PROBABILITY EMPTIED=DISK_WIPE_PROBABILITY SEES_ENDS=LEADER_EXIT_DETECTION_PROBABILITY "
    "FULL_DISKS=FULL_DISK_PROBABILITY FIRED_WITHIN_S=MAX_WAIT_FOR_SCHEDULES_TO_FIRE_S "
    "LEADER_WITHIN_S=LEADER_ELECTED_TIMEOUT_S FINISHED_WITHIN_S=JOBS_FINISHED_TIMEOUT_S "
    "AGREED_WITHIN_S=LOG_CATCH_UP_TIMEOUT_S READ_WITHIN_S=FINAL_READ_TIMEOUT_S "
    "AN_ENTRY_S=CATCH_UP_TIMEOUT_PER_ENTRY_S CALM_S=FAULT_FREE_AFTER_RECOVERY_S Plan=SimulationParameters "
    "plan_of=draw_run_inputs node_in_memory=make_node_in_memory",
    "simulation.transcript_format": "WRITTEN_OUT=MAX_ENTRIES_SHOWN REASONS=REJECTION_REASON_TEXTS "
    "reason_text=format_rejection_reason position_text=format_log_position entries_text=format_entries "
    "entry_text=format_entry command_text=format_command configuration_text=format_configuration "
    "members_text=format_members KINDS=ENTRY_FORMATTERS TEXTS=MESSAGE_FORMATTERS message_text=format_message "
    "note_text=format_trace_event NOTES=TRACE_EVENT_FORMATTERS answer_text=format_client_result",
    "simulation.world": "Action=simulation.world.world:ScheduledCallback "
    "ASKS_WHO_BELIEVES=simulation.world.world:CLIENT_FINDS_LEADER_PROBABILITY "
    "LATE=simulation.world.world:DELIVERY_AFTER_TIMEOUT_PROBABILITY "
    "LATEST_S=simulation.world.world:MAX_DELAY_PAST_CLIENT_TIMEOUT_S "
    "END_SEEN_WITHIN_S=simulation.world.world:PEER_EXIT_DETECTION_DELAY_S "
    "FIRST_PORT=simulation.world.world:FIRST_PORT Listener=simulation.world.world:TranscriptLineCallback "
    "NobodyWaits=simulation.world.world:NullJobNotifier NOBODY_WAITS=simulation.world.world:NULL_JOB_NOTIFIER "
    "World=simulation.world.world:SimulatedWorld",
    "simulation.world.clock": "WALL_MS=START_WALL_CLOCK_MS FASTEST=MAX_CLOCK_RATE SLOWEST=MIN_CLOCK_RATE",
    "simulation.world.event_recording": "FILE_BYTES=MAX_EVENT_FILE_BYTES TellNotes=TraceEventCallback "
    "SilentWriter=NullEventWriter WatchedRecorder=CallbackEventRecorder SilentRecorder=TraceForwardingNullRecorder "
    "event_writer=make_event_writer",
    "simulation.world.network": "Link=NetworkLink Weather=NetworkConditions CALM=HEALTHY_NETWORK "
    "Hold=MessageWithholder Uplink=NetworkEndpoint",
    "simulation.world.node": "CLOCKS_HEARD_FOR_S=MAX_PEER_CLOCK_SAMPLE_AGE_S GATHER_S=INPUT_BATCH_WINDOW_S "
    "ROUNDING_S=TIMER_ROUNDING_MARGIN_S FULL=FULL_DISK_SPACE_READING Cut=SimulatedCrash ArmedCut=CrashPoint "
    "NodeSnapshots=NodeSnapshotStore",
    "simulation.world.patch_production_limits": "Values=ConstantOverrides SMALL=SINGLE_ENTRY_APPLY_PROBABILITY "
    "IN_PIECES=CHUNKED_ENTRY_APPLY_PROBABILITY EACH=OVERRIDE_PROBABILITY draw=draw_overrides in_force=apply_overrides",
    "simulation.world.production_limit_catalog": "Kind=EntryApplyMode Bound=OverridableConstant "
    "RAFT=OVERRIDABLE_RAFT_LIMITS REPLICA=OVERRIDABLE_REPLICA_LIMITS TIME=OVERRIDABLE_JOB_TIMER_LIMITS "
    "JOBS=OVERRIDABLE_JOB_LIMITS WORKERS=OVERRIDABLE_WORKER_MATCHING_LIMITS PARTITIONS=OVERRIDABLE_TENANT_LIMITS "
    "TAKES=OVERRIDABLE_PENDING_SUBMIT_LIMITS RESTS=OVERRIDABLE_REPLICATION_DELAY_LIMITS "
    "LOG_SIZE=OVERRIDABLE_LOG_SIZE_LIMITS RUNS=OVERRIDABLE_JOB_ID_RANGE_LIMITS BOUNDS=OVERRIDABLE_CONSTANTS "
    "KEPT=NEVER_OVERRIDDEN_CONSTANTS",
    "simulation.world.queue_disk": "COMMITS_AT_RISK=MAX_UNSYNCED_TRANSACTIONS SMALL_PAGES=SQLITE_PAGE_SIZE_BYTES "
    "QueueFile=QueueStorage Image=SerializedQueueDatabase empty_queue=serialize_empty_queue "
    "QueueDisk=InMemoryQueueDisk",
    "simulation.world.raft_disk": "FIRST_QUEUE_FILE=INITIAL_QUEUE_DATABASE_NAME Effect=CrashHook Disk=RaftStorage "
    "Contents=RaftDiskContents RaftDisk=InMemoryRaftDisk",
    "simulation.world.snapshots": "LONGEST_S=MAX_BACKGROUND_TASK_DURATION_S STANDS_S=DISK_STALL_POLL_INTERVAL_S "
    "OwnTime=SimulatedSnapshotThread MemorySnapshots=InMemorySnapshotStore",
    "simulation.world.sqlite_disks": "MEMORY_FOLDER=TMPFS_DIRECTORY Image=DatabaseFileContents "
    "run_folder=create_run_directory remove=remove_run_directory FileDisk=SqliteRaftDisk FileQueue=SqliteQueueDisk "
    "FileSnapshots=FileSnapshotStore",
    "simulation.world.swappable_node_classes": "MakeDisk=DiskFactory Parts=NodeComponents "
    "REAL=UNMUTATED_NODE_COMPONENTS",
    "storage.backup_restore": "Copied=PendingBackupRestore",
    "storage.forced_recovery": "TABLES=RECOVERY_SCHEMA LeftBehind=ExcludedNode retire=mark_cluster_replaced "
    "refuse_retired=check_not_retired_by_recovery what_to_do_when_retired=format_cluster_replaced_message "
    "left_behind=read_excluded_nodes copy_queue=copy_queue_for_new_cluster go_on_alone=force_new_cluster",
    "storage.node_files": "check_is_new=check_node_is_new backup_beside=backup_path "
    "remove_leftovers=remove_stale_files SnapshotNames=storage.snapshot_file:SnapshotPaths",
    "storage.node_identity": "APPLICATION_ID=SQLITE_APPLICATION_ID OLDEST_SQLITE=MIN_SQLITE_VERSION "
    "WrongFile=MissingOrMismatchedFile members_from_text=parse_members check_sqlite=check_sqlite_version "
    "read_identity=read_identity_from_file load_identity=read_identity_from_database "
    "read_newest_members=read_latest_members read_last_position=read_last_log_position the_row=fetch_required_row "
    "connect=open_sqlite_connection check_header=check_database_header stamp_header=write_database_header "
    "check_soundness=check_integrity WHAT_TO_DO_WITH_DAMAGE=DAMAGED_FILE_ADVICE_MESSAGE "
    "translated_errors=translate_storage_errors PRIMARY_CODE=SQLITE_PRIMARY_CODE_MASK DISK_REFUSES=DISK_ERROR_CODES "
    "DAMAGED=CORRUPTION_ERROR_CODES",
    "storage.queue_store": "READING_S=READER_DRAIN_TIMEOUT_S MOST_READERS=MAX_READERS IDLE_READERS=MAX_IDLE_READERS "
    "Readers=ReaderPool cluster_of=read_cluster_id",
    "storage.raft_store": "CHECKPOINT_PAGES=WAL_CHECKPOINT_THRESHOLD_PAGES READ_BYTES=READ_BATCH_BYTES "
    "CHECK_SIZE_LIMIT=MAX_FILE_BYTES_FOR_INTEGRITY_CHECK",
    "storage.snapshot_file": "LEFT_FREE_BYTES=MIN_FREE_DISK_BYTES READ_BYTES=HASH_CHUNK_BYTES "
    "MadeSnapshot=CreatedSnapshot SnapshotNames=SnapshotPaths make=create last_applied=read_last_applied_position "
    "look_for_room=check_free_space check=verify put_in_place=rename_durably remove=remove_database "
    "sha256_of=hash_file",
    "storage.sqlite_files": "Pages=SpaceUsage pages_of=measure_used_and_free_bytes "
    "AGAIN_S=util.fsync:OPEN_RETRY_INTERVAL_S sync_file=util.fsync:sync_file sync_folder=util.fsync:sync_directory",
    "supervisor": "Picture=VoterPollResult ask_state=fetch_node_status Exit=ProcessExit Status=ProcessStatus "
    "Action=NodeProcessAction Possible=ProcessActionCheck",
    "supervisor.admin_client": "ADD_WAIT_S=ADD_SERVER_CATCH_UP_TIMEOUT_S TRANSFER_WAIT_S=LEADERSHIP_TRANSFER_WAIT_S "
    "AGAIN_S=RETRY_INTERVAL_S CONTACT_TIMEOUT_S=NODE_RPC_TIMEOUT_S cluster_of=fetch_cluster_id "
    "make_leader=transfer_leadership set_links=set_network_faults members_of=fetch_members "
    "settled_members=wait_for_stable_members",
    "supervisor.child_process": "CAN_PAUSE=CAN_PAUSE_PROCESSES KEPT_LINES=MAX_STDERR_LINES "
    "MAX_LINE=MAX_OUTPUT_LINE_BYTES READERS_GRACE_S=OUTPUT_DRAIN_TIMEOUT_S Spawner=ProcessSpawner Child=ChildProcess",
    "supervisor.console_status_output": "SHOWN_ERROR_LINES=MAX_ERROR_LINES_SHOWN OUTPUT=OUTPUT_LOCK say=print_status "
    "complain=print_error Reporter=ClusterStatusPrinter",
    "supervisor.leader_discovery": "ASK_TIMEOUT_S=RPC_TIMEOUT_S ASK_INTERVAL_S=LEADER_POLL_INTERVAL_S "
    "LEARN_INTERVAL_S=VOTER_REFRESH_INTERVAL_S Picture=VoterPollResult ask_state=fetch_node_status",
    "supervisor.local_cluster": "START_TIMEOUT_S=NODE_START_TIMEOUT_S LEADER_TIMEOUT_S=LEADER_WAIT_TIMEOUT_S "
    "LOOK_EVERY_S=STARTUP_POLL_INTERVAL_S PORT_IN_USE=EXIT_PORT_IN_USE PORT_MISSED_S=PORT_COLLISION_REPORT_TIMEOUT_S "
    "TRIES=MAX_START_ATTEMPTS EVENT_LIMITS=EVENT_FILE_LIMITS KEEP_NOTHING_FREE=DISK_CONFIG_WITHOUT_SPACE_CHECK "
    "Protection=SecurityMode NO_LIMITS=EMPTY_LIMIT_OVERRIDES NO_SETTINGS=NO_SETTING_OVERRIDES "
    "free_ports=find_free_ports",
    "supervisor.restartable_process": "Status=ProcessStatus Ending=RequestedExitKind SIGNALS=SIGNAL_NAMES "
    "KILLED=KILLED_RETURN_CODES Exit=ProcessExit NO_PAUSE=PAUSE_UNSUPPORTED_MESSAGE reason_of=describe_exit",
    "supervisor.restarter": "FIRST_DELAY_S=INITIAL_RESTART_DELAY_S LONGEST_DELAY_S=MAX_RESTART_DELAY_S "
    "STEADY_S=BACKOFF_RESET_AFTER_S Keeper=AutoRestartingProcess",
    "supervisor.stop_signals": "POLL_S=SIGNAL_POLL_INTERVAL_S",
    "supervisor.supervisor": "Action=NodeProcessAction Command=NodeCommandLineFactory "
    "COPIED_A_SECOND=BACKUP_COPY_BYTES_PER_S SERVES=NODE_READY_PATTERN jobs_command=build_jobs_cli_argv "
    "Possible=ProcessActionCheck",
    "tasks": "Errors=OneOrMoreExceptionTypes",
    "tasks.current_job_context": "Channel=WorkerChannel NoChannel=NullWorkerChannel NO_CHANNEL=NULL_WORKER_CHANNEL "
    "running=use_as_current_job awaited_first=record_awaited_jobs lending=free_worker_slot_while_waiting "
    "jobs_on_success=get_follow_up_jobs results_of=fetch_dependency_results",
    "tasks.default_queue": "offer=set_fallback_queue_factory offering=use_worker_client_as_fallback",
    "tasks.hooks": "LOG=LOGGER Hooks=JobLifecycleHooks HookedRun=tasks.hook_context:HookContext "
    "HookContext=tasks.hook_context:HookContext",
    "tasks.invocation": "Done=AttemptOutcome call=run_task call_async=run_task_async sendable=ensure_picklable",
    "tasks.job_handle": "progress_of=parse_job_progress",
    "tasks.job_specs": "in_ms=duration_to_ms instant_ms=instant_to_ms time_ms=time_option_to_ms "
    "OPTIONS_OF_TASKS=DEFAULT_JOB_OPTIONS_BY_TASK ABOUT_A_KEY=OPTIONS_REQUIRING_UNIQUE_KEY over=merge_options "
    "spec_of=build_job_spec job_text=encode_job_as_json as_wire=job_to_wire earlier=get_dependencies "
    "has_positions=has_dependencies_by_list_index as_mapping=normalise_job_spec split=split_by_request_size_limit",
    "tasks.loader": "import_named=import_task_module check_neighbours=check_import_conflicts",
    "tasks.registry": "Errors=OneOrMoreExceptionTypes signature_of=get_signature NAMED=USER_LISTED_TASK_MODULES",
    "tasks.task_definition_location": "PROGRAM=MAIN_MODULE_NAMES Place=SourceLocation "
    "place_of=find_registration_location",
    "tasks.tracing": "LOG=LOGGER API=TRACE_API_MODULE traced=add_trace_context around=make_tracing_hook",
    "util.argparse_types": "at_least=int_at_least above_0=positive_float",
    "util.at_fork": "Forked=ForkAware begin_in_each_process=init_now_and_after_fork",
    "util.build_id": "build=compute_build_id",
    "util.console": "INTERRUPTED=EXIT_INTERRUPTED in_line=escape_to_single_line "
    "in_lines=escape_controls_keeping_newlines width=display_width cut=truncate_to_width duration=format_duration_ms "
    "tell=print_line open_standard_files=ensure_standard_streams program=with_console_error_handling "
    "let_go=redirect_to_devnull command_line=quote_command",
    "util.dask_cluster": "SCHEME=DASK_URL_SCHEME CONNECT_S=CONNECT_TIMEOUT_S NoDask=DaskUnavailable "
    "dask_client=connect_to_dask begins_first=set_started_flag_if_first_run "
    "forget_run=clear_started_flag_on_scheduler",
    "util.entry_script_paths": "IS_INSTALLED=IS_INSTALLED_PACKAGE PROGRAMS=SCRIPTS_DIR",
    "util.fsync": "AGAIN_S=OPEN_RETRY_INTERVAL_S NOT_KNOWN=FULLFSYNC_UNSUPPORTED_ERRNOS sync_folder=sync_directory "
    "sync_database=sync_sqlite_wal make_folder=make_directory_durably",
    "util.host_port": "to_text=format_address from_text=parse_address plain=normalise_address",
    "util.json_encoder": "LONG=LONG_STRING_LENGTH FIRST=ITEMS_CHECKED_FOR_LONG_STRINGS is_printable=is_printable_ascii",
    "util.non_raising_logging": "WARNING=SYSLOG_WARNING INFO=SYSLOG_INFO AGAIN_S=WARNING_REPEAT_INTERVAL_S "
    "be_quiet=disable_info_logging tell=log_info complain=log_warning complain_of=log_exception "
    "Complaint=RateLimitedWarning",
    "util.progress_bar": "WIDTH=BAR_WIDTH REDRAW_S=REDRAW_INTERVAL_S LINE_EVERY_S=LOG_LINE_INTERVAL_S "
    "SPEED_OVER_S=SPEED_ESTIMATE_PERIOD_S Advance=ProgressCallback",
    "util.stop_with_parent": "hangup=hangup_signals_to_handle go_on_unread=discard_output_on_broken_pipe",
    "util.text_file_decoding": "Binary=BinaryStream lines=read_lines text=read_text parse=parse_json "
    "values=iter_json_values",
    "worker": "end_program_soon=schedule_forced_exit GRACE_S=SHUTDOWN_GRACE_PERIOD_S",
    "worker.executors.async_job_process": "LoopChild=AsyncJobProcess",
    "worker.executors.base": "has_set_django_up=is_django_set_up Setup=JobProcessSetup Outcomes=OutcomeListener "
    "NOT_BEGUN=ABORTED_BEFORE_START_OUTCOME Runner=JobRunner Here=InProcessJobHandle",
    "worker.executors.child_main": "PROGRESS_EVERY_S=PROGRESS_INTERVAL_S NOTHING=STATUS_BEFORE_FIRST_PROGRESS_REPORT "
    "SAFE_PATH=PYTHONSAFEPATH_ENV_VAR FOR_ITSELF=PYTHONSAFEPATH_VALUE_SET_BY_WORKER serve_slot=serve_sync_jobs "
    "serve_loop=serve_async_jobs",
    "worker.executors.elastic_thread_pool": "SURPLUS_S=EXTRA_THREAD_IDLE_TIMEOUT_S Crew=JobThreadPool",
    "worker.executors.event_loop": "AsyncRuns=EventLoopThread",
    "worker.executors.futures_and_dask": "DIED=PROCESS_DIED_MESSAGE ExecutorRunner=ConcurrentFuturesRunner",
    "worker.executors.job_status_shared_memory": "JobMemory=SharedJobState",
    "worker.executors.process_recycling": "LEAST_MEMORY=MIN_MEMORY_LIMIT_BYTES Wear=ProcessRecyclePolicy "
    "NO_WEAR=NO_RECYCLING",
    "worker.executors.sync_job_process": "SPAWN=worker.executors.child_processes:SPAWN_CONTEXT "
    "LOOK_EVERY_S=LIVENESS_CHECK_INTERVAL_S CLOSE_S=worker.executors.child_processes:EXIT_TIMEOUT_S "
    "CannotStart=worker.executors.child_processes:ProcessStartError started=spawn_process closed=stop_process "
    "ProcessDied=worker.executors.child_processes:ProcessDied "
    "how_it_ended=worker.executors.child_processes:describe_exit kill=kill_process_group died=build_process_died_error "
    "Slot=SyncJobProcess EXIT_TIMEOUT_S=worker.executors.child_processes:EXIT_TIMEOUT_S "
    "ProcessStartError=worker.executors.child_processes:ProcessStartError "
    "SPAWN_CONTEXT=worker.executors.child_processes:SPAWN_CONTEXT "
    "describe_exit=worker.executors.child_processes:describe_exit",
    "worker.job_attempt_tracking": "NEVER=_compat:NEVER FIRST_EXTEND_S=FIRST_LEASE_RENEWAL_DELAY_S "
    "EXTEND_EVERY_S=MAX_LEASE_RENEWAL_INTERVAL_S LENT_AT_LEAST=MIN_EXTRA_SLOTS_FOR_WAITING_JOBS "
    "STOPPING_EVERY_S=CANCELLED_JOB_RENEWAL_INTERVAL_S Ending=AbortReason Reins=RunningAttemptControl "
    "Holding=ClaimedAttempts",
    "worker.job_fetcher": "TAKE_WAIT_S=CLAIM_LONG_POLL_S QUIET_POLL_S=PAUSED_WORKER_POLL_INTERVAL_S "
    "SLOT_WAIT_S=FREE_SLOT_POLL_INTERVAL_S STUCK_S=DEADLOCK_WARNING_DELAY_S SAID_AGAIN_S=DEADLOCK_WARNING_INTERVAL_S "
    "Taking=JobFetcher",
    "worker.lease_renewal_process": "TELL_EVERY=WORKER_HEARTBEAT_INTERVAL_FRACTION CLOSE_S=EXIT_TIMEOUT_S "
    "LOOK_EVERY_S=PARENT_CHECK_INTERVAL_S Keeper=LeaseRenewalProcess keep=run_lease_process",
    "worker.leases": "LOOK_EVERY_S=LEASE_AND_TIMEOUT_POLL_INTERVAL_S PROGRESS_EVERY_S=MIN_PROGRESS_REPORT_INTERVAL_S "
    "Leases=LeaseRenewer TimeLimits=JobTimeoutMonitor",
    "worker.outcome_reporter": "MOST_AT_ONCE=MAX_REPORTS_PER_REQUEST MOST_BYTES=MAX_REPORT_BYTES_PER_REQUEST "
    "COMPLETE=REPORT_KIND_COMPLETE FAIL=REPORT_KIND_FAIL RELEASE=REPORT_KIND_RELEASE Report=OutcomeReport "
    "Reporter=OutcomeReporter released=build_release_report",
    "worker.queue_client_interface": "LOG=LOGGER RETRY_FIRST_S=MIN_RETRY_DELAY_S RETRY_LONGEST_S=MAX_RETRY_DELAY_S "
    "Queues=QueueNamesOrWeights Queue=WorkerQueueClient Retry=RetryBackoff",
    "worker.signals": "SIGNALS=STOP_SIGNALS LEFT_BEHIND_S=FORCED_EXIT_DELAY_S handle=install_handler "
    "stopped_by_signals=stop_on_signals is_left_behind=has_leftover_threads_or_processes "
    "end_program_soon=schedule_forced_exit stop_with_parent=util.stop_with_parent:stop_with_parent",
    "worker.user_main_import_checks": "serve_jobs=mark_as_job_process "
    "is_started_again=is_called_by_child_process_import known_here_alone=find_unimportable_tasks "
    "changed_file=find_modified_task_file end_if_run_again=exit_if_reimporting_main",
    "worker.worker": "GRACE_S=SHUTDOWN_GRACE_PERIOD_S GIVE_BACK_S=JOB_RELEASE_TIMEOUT_S "
    "DELAY_LONGEST_S=MAX_REQUEUE_DELAY_S MOST_HANDED_ROUND=MAX_IMMEDIATE_REQUEUES PROCESSES=PROCESS_EXECUTOR "
    "THREADS=THREAD_EXECUTOR",
}
"""The renamed names of each current module, as `OLD=NEW`, or as `OLD=MODULE:NEW` if the name moved elsewhere."""
