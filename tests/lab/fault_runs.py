"""Simulated runs with faults, which look for a failure of a lab solution."""

from dataclasses import replace
from random import Random

from glassraft.lab.adapter import server_class, without_extensions
from glassraft.simulation.faults import kinds
from glassraft.simulation.faults.fault_schedule import draw_fault_schedule
from glassraft.simulation.single_run import draw_run_inputs, simulate
from glassraft.simulation.world.swappable_node_classes import NodeComponents

FAULTS = (
    kinds.CrashNode,
    kinds.CrashWhileHandlingInput,
    kinds.CrashNextElectedLeader,
    kinds.CutPowerToMajority,
    kinds.IsolateNode,
    kinds.PartitionNetwork,
    kinds.MakeNetworkUnreliable,
)


def find_failure(submission, seed, nodes=3):
    drawn = draw_run_inputs(seed).settings
    settings = replace(drawn, nodes=nodes, standby_hosts=0, raft=without_extensions(drawn.raft))
    schedule = draw_fault_schedule(Random(seed), preferred=[kind.create_random for kind in FAULTS], exclusive=True)
    return simulate(seed, settings, schedule=schedule, parts=NodeComponents(server=server_class(submission))).failure
