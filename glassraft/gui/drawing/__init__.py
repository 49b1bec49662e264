"""Drawing primitives that do not depend on Tk: shapes, colours, layout and rasterization.

Reading order: shapes.py, theme.py, layout.py, raster.py, outlines.py.
"""
