"""The commands of the scenario language. The docstring of each handler is its line in the help text.

Read in this order: create_cluster.py, nodes.py, disks.py, messages.py, clients.py, workers.py, named_maps.py,
job_and_queue_admin.py, inspection.py, initial_state.py.
"""
