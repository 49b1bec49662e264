"""The disk fault sweep: damage one file of one node, and check that the cluster loses and changes nothing.

Reading order: cases.py turns a seed into a fault and its circumstances, file_damage.py changes the bytes, and trial.py
runs one case and judges it. A trial drives either kind of cluster through the interface in cluster.py: in_process.py
has simulated time and network on the real files of simulated_node_files.py, and real_cluster.py has node processes.
cli.py prints the table.

The operator sweep instead loses sets of files and runs maintenance, on one node or on all. operator_cases.py lists the
combinations, operator_actions.py acts on the files, and operator_trial.py follows the documented steps and judges the
result. The operated_*.py modules give it an operator's commands, and operator_sweep.py chooses among them.
"""
