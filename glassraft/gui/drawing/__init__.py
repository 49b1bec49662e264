"""Drawing primitives: shapes, colours, layout and rasterization."""
