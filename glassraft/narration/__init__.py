"""The English sentences that describe a cluster's events, for the window, the nodes' logs and the `logs` command.

The input is the typed records of `glassraft.events`. Text is rendered last, from a statement (statement.py) that tests
can check. entry_statements.py, job_statements.py and attempt_statements.py describe entries, jobs and workers.
single_event_descriptions.py chooses the statements about nodes, which are defined in
node_records.py, election_records.py and replication_records.py. For a student's Raft, student_event_descriptions.py
supplies records that give no reasons. entry_names.py and node_and_job_wording.py contain the shared vocabulary.

Three narrators select the statements:

- narrator.py makes the window's list of events, with the summaries of repeated_event_summaries.py.
- node_log.py writes the log that each node keeps for people. entry_narrator.py names or counts its jobs, by the rule in
  job_load.py.
- The `logs` command is log_command.py (options), log_printer.py (output), log_narrator.py (final lines),
  job_narrator.py (one job's life) and log_filter.py (selection).
"""
