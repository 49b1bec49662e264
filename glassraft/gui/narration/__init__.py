"""The English text that describes and explains a cluster's events in the window.

Reading order: narrator.py, event_text.py, bursts.py, phrases.py, link_text.py, explainers.py, explanations.py,
source_code.py.
"""
