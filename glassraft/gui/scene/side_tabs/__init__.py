"""The tabbed panel of the detailed view. Start with tabs.py, which selects the module that draws each tab."""
