"""Interactive lessons: scenario scripts that ask the learner to predict each step before it runs.

The lesson files and their translations are in lessons/, and the window is in gui/windows/lesson.py. Read in this
order: lesson.py, course.py, runner.py, playground_runner.py, live_runner.py, live_commands.py, broken_rules.py,
comparison.py, progress.py, translations.py, ui_strings.py, __main__.py.
"""
