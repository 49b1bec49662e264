"""Fault injection: the kinds of faults, and the plan that a seed draws."""
