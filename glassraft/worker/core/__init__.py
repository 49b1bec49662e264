"""The decisions of a worker, without I/O, threads or a clock.

`WorkerCore.step` takes an event and the time, and returns actions. A real worker performs them in threads
(../driver.py), and the simulator performs them in simulated time.

Read attempt.py first, for the states of an attempt, and then events.py, actions.py and worker_core.py. The core has
one part for each kind of request: claims.py, leases.py and outbox.py. process_pool.py starts job processes,
pending_starts.py replaces hung ones, and readiness.py limits the claims while they do not start. The other modules each
decide one question.
"""
