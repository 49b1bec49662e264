"""The Raft algorithm as a state machine without I/O: it uses no socket, thread, clock, disk or global random state.

Start with glassraft/lab/reference.py, which is the paper's Figure 2 in one file. TOUR.md leads from there to this
package, and README.md maps each rule of Figure 2 to a function. Basic Raft is complete in these modules:

1. messages.py: the RPCs.
2. core.py: the state of a server, and its role changes.
3. dispatch.py: the rules for every role, such as that a higher term makes a server a follower.
4. election.py: leader election (§5.2, §5.4.1).
5. replication.py: log replication and commitment (§5.3, §5.4.2).
6. rules.py: the paper's conditions, as named predicates.

They use the data types in inputs.py, ready.py, log.py, progress.py and settings.py, and check the invariants in
assertions.py. server.py adds configuration.py and the modules in extensions/ to make the `Server` that a node runs.
Its `INPUT_HANDLERS` table lists the function that handles each input.

"§" refers to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)", and
"diss. §" to Ongaro's dissertation, "Consensus: Bridging Theory and Practice".
"""
