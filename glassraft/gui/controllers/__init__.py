"""The code that turns keys, clicks and menu choices into actions on a cluster."""
