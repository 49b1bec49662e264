"""Export of the window's contents to a PNG or SVG file, without a display.

Reading order: screenshot.py, svg.py, png.py.
"""
