"""Drawing primitives that do not depend on Tk: shapes, colours, layout, rasterization and text.

Reading order: shapes.py, theme.py, layout.py, clipping.py, raster.py, shapes_to_polygons.py, typeface.py,
typesetting.py.
"""
