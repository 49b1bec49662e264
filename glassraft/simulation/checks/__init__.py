"""The promises of the queue that its model (queue_model/) cannot show, since it knows neither clocks nor workers.

outages.py: no lease is lost while nobody runs; schedules.py: the times that leaders work out; known_tasks.py: which
jobs they find for a worker. Who feeds them: ../queue_checks.py.
"""
