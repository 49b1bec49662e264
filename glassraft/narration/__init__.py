"""The English sentences that describe a cluster's events, for the window and for the `logs` command.

Start with narrator.py, which turns events into sentences. It uses single_event_descriptions.py,
repeated_event_summaries.py, node_and_job_wording.py and network_fault_text.py. why_question_for_event.py and
history_position.py link a sentence to its explanation and its point in time. For a student's Raft,
student_event_descriptions.py supplies sentences that give no reasons. The records about nodes are in
node_records.py, election_records.py and replication_records.py, and failed_elections.py detects a lost majority.

The `logs` command is log_command.py (options), log_printer.py (output), log_narrator.py (sentences as final lines),
job_narrator.py (one job's life) and log_filter.py (selection). node_log.py and entry_narrator.py write the log that
each node keeps for people.
"""
