"""Who belongs to a cluster: its file of secrets, its certificates, and what programs make of them.

accounts.py reads the file, cluster_access.py says what a program calls or serves with, making.py makes both anew.
The bytes on the wire are rpc's.
"""
