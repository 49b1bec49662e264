"""The wording of the window's own sentences, as typed values that do not depend on the model.

Each is a `Statement` (glassraft/narration/statement.py). The packages above this one decide which of them are true:

1. `model` records `fault_statements.py` and `leader_change_statements.py` as it replays the events.
2. It also lists past events, as `past_statements.py` and `link_statements.py`. In the short list, `shared_lines.py`
   merges repetitions, and `event_ranking.py` chooses the lines that stay.
3. `playback` reports `skip_statements.py`.
4. `narration` builds its summary from `leadership_statements.py` and `replication_statements.py`.
"""
