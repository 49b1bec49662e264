"""Other queues and replicated logs, measured by the same work as Glassraft: `python -m glassraft.evaluation peers`.

peer.py says what each of them offers, work.py what is measured; each has a file of its own with its settings. They run
on this machine's loopback, with their files in a temporary folder, and only where they are installed. command.py
takes them by turns and prints the table.
"""
