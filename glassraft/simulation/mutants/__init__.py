"""Mutation testing: clusters that each break one rule."""
