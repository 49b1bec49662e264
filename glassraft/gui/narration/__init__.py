"""The English text that describes and explains a cluster's events in the window.

Reading order: narrator.py, event_text.py, event_summaries.py, phrases.py, network_fault_text.py,
event_explainers.py, explanation_content.py, source_code.py.
"""
