"""The Cluster panel: the nodes, their links, their messages and their clients. Start with cluster_panel.py."""
