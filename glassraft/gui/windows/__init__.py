"""The Tk windows. This is the only package that imports tkinter."""
