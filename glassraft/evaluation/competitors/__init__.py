"""A benchmark of Glassraft against other queues and replicated logs: `python -m glassraft.evaluation peers`.

base.py defines the interface that each competitor's module implements, and measurements.py the benchmarks. rounds.py
runs the competitors in turn, and cli.py prints the table. They listen on the loopback interface, and keep their files
in a temporary directory. task_queues/ uses the same rounds for whole task queues, each with its own worker command.
"""
