"""The tests: a directory for each package of glassraft/, and cluster/ for real processes. Run `python -m tests`."""
