"""Lessons: scenarios that ask before they show. Their texts stand in lessons/, and can be translated.

lesson.py reads a script as steps with questions; guide.py leads somebody through them. No window: that is
gui/windows/lesson.py.
"""
