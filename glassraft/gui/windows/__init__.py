"""The Tk windows. This is the only package that imports tkinter.

Read `canvas.py` (painting), `panels.py`, `frame_loop.py` and `main.py` (input) first. `playground.py`, `lesson.py`
and `real_cluster_lesson.py` extend the main window. `page_window.py` and `course.py` form the course window.
"""
