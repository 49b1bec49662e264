"""The desktop's surface. This is the only package that imports tkinter.

`surface.py` implements `gui.surface.Surface` with one Tk root window. It paints with `canvas.py` and `fonts.py`.
"""
