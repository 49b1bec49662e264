"""The pages of the course window. Each draws itself as a display list and handles clicks, without tkinter.

Reading order: context.py, home.py, list_page.py, teaching_plan.py, comparison.py.
"""
