"""The pages to learn from, as pure pictures: each says how it looks, and what a click on it does.

sheet.py has what they share; page.py, beside this folder, shows them.
"""
