"""Interactive lessons: scenario scripts that ask the learner to predict each step before it runs.

The lesson files and their translations are in lessons/, and the window is in gui/windows/lesson.py. Read in this order:
lesson.py, course.py, lesson_runner_base.py, playground_runner.py, real_cluster_runner.py, broken_rule_lessons.py,
broken_rule_comparison.py, progress.py, attempt.py, moved_steps.py, search.py, translations.py, ui_strings.py,
__main__.py.
"""
