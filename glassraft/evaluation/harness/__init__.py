"""Code that the benchmarks share.

cli_options.py defines their common options, and cluster_settings.py what they copy from a config.json.
client_threads.py, worker_processes.py and cluster_control.py generate load and control a cluster, and processes.py
manages workers and other systems' servers. process_usage.py reads their memory and CPU time. job_audit.py and
benchmark_tasks.py detect lost and duplicated jobs. event_metrics.py computes metrics, and load_test_results.py,
plots.py and report_document.py present them. kept_logs.py copies the logs of a run.
"""
