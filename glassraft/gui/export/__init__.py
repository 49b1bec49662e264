"""Export of a scene to a PNG or SVG file, without a display.

Reading order: screenshot.py, svg.py, png.py, typeface.py.
"""
