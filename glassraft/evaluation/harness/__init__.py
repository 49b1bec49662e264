"""Code that the benchmarks share: clients, workers, audits, results and plots."""
