"""The XML-RPC methods and HTTP pages that a node serves to its peers, clients, workers and tools.

Start with raft_rpcs.py (RequestVote, AppendEntries), then read service.py and queue_rpc_method_table.py (the method
tables), rpc_names.py, queue_write_rpcs.py, queue_read_rpcs.py, name_resolver.py and replica_access.py.
worker_registry.py, task_modules.py and declaration_choice.py handle what workers report about themselves.
`system.methodHelp` serves the methods' docstrings, and docs/wire.md is generated from them.
"""
