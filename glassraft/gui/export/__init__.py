"""Export of a scene to a PNG or SVG file, without a display."""
