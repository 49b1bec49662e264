"""XML-RPC over persistent HTTP/1.1 connections. docs/wire.md specifies the protocol.

Reading order: xmlrpc_faults.py and codec.py (wire format); method_argument_checking.py, server.py, handler.py and
connection_limit.py (server); client.py, leader_search.py and leader_client.py (client); raft_codec.py (Raft messages);
authorization.py, client_credentials.py, tls.py and dns_rebinding.py (security). fast_codec.py and fast_http.py are
optional fast paths that can be skipped on a first reading.
"""
