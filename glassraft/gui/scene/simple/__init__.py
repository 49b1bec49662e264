"""The simple view's summary, hint and queue. Start with simple_view.py, which decides what that view omits."""
