"""Simulated clients, workers and administrators."""
