"""The code that turns keys, clicks and menu choices into actions on a cluster.

Read `base.py` for the `Controls` protocol, then its implementations in `live.py` and `playground.py`.
`actions.py` runs the actions, and `keys.py` and `menus.py` offer them to the user.
"""
