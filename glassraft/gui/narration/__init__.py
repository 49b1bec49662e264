"""The text about the displayed moment, derived from the model whenever a panel needs it.

`glassraft.narration` describes single events instead, and also serves the nodes' logs.

1. `summary.py` chooses the simple view's headline and explanation, with `job_summary.py` for the latest job.
2. `submission_steps.py` lists the steps of a submission, and `unaccepted_requests.py` covers the time before them.
3. `job_cards.py` labels the jobs, and `configurations.py` the nodes' lists of voters.
4. `explanation_popup_text.py` and `message_text.py` explain what the user has clicked.
5. `lesson_text.py` supplies the Lesson tab, and `raft_rule_source_lookup.py` the source code in the Rules tab.
"""
