"""Stands in for OpenTelemetry's API in tests: as much of it, by its names and rules, as a job's trace needs."""
