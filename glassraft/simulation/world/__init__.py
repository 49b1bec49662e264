"""The simulated environment: nodes, network, disks and clocks."""
