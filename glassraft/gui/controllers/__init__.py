"""The code that turns keys, clicks and menu choices into actions on a cluster.

Read `base.py` for the `ClusterControls` protocol, then its implementations in `node_processes.py` and
`playground.py`. `node_and_network_actions.py` runs the actions, and `key_bindings.py` and `menus.py` offer them to
the user. `playground_worker.py` runs the workers of a playground. `slow_submitter.py` submits the button's job, and
`submission_hold.py` holds it while the window is paused.
"""
