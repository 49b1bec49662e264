"""The Tk windows. This is the only package that imports tkinter.

Read `canvas.py` (painting), `panels.py`, `base.py` (the frame loop) and `main.py` (input) first. `playground.py`,
`lesson.py` and `live_lesson.py` extend the main window. `page_base.py` and `course.py` form the course window.
"""
