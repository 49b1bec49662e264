"""Deterministic simulation of a whole cluster in one thread, driven by one random seed.

The real `Server`, Raft loop and queue state machine run on a simulated network, disks and clocks. Faults are
injected from a schedule that the seed determines, and the invariants are checked after every step. Run it with
`python -m glassraft.simulation`; docs/correctness.md describes it.

Some seeds use real SQLite files, or make the limits in world/production_limit_catalog.py tiny to reach rare branches.

Reading order:
    single_run.py, settings.py: one run from start to finish, and its parameters.
    world/: the event loop, nodes, network, disks and clocks, and damage to the disks.
    random_world.py: a world with the load and the faults that a seed draws.
    actors/: the clients, workers and administrators that generate load.
    real_workers/: runs with the real worker's core, and their checks.
    faults/: the kinds of fault, fault schedules and scripted fault sequences.
    checks/, queue_model/: the invariants, and the reference model of the job queue.
    coverage.py, transcript_format.py, client_outcome.py: coverage counters, and the formatting of transcripts.
    multi_seed_runner.py, shrink.py, __main__.py: running many seeds, shrinking a failure, and the command line.
    mutants/: deliberately broken rules, which the checks must detect.
    scenario/: hand-written scripts that control every step of a cluster.
    exhaustive/: a model checker that visits every state of a small cluster.
"""
