"""The pages of the window for the Raft course. Each produces shapes to draw and handles clicks, without tkinter.

Reading order: page_context.py, home.py, list_page.py, teaching_plan.py, rule_comparison.py.
"""
