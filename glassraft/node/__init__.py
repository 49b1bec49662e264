"""What a node's process does around its server: how it begins, joins, and ends.

founding.py and lobby.py begin a cluster, joining.py brings a server into one. recovering.py goes on with what is left
of one, and retiring.py keeps its old nodes out. ending.py says why a process ends, and resources.py what it asks of the
system. node.py puts them together; before_start.py is cluster.py's.
"""
