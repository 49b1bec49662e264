"""Small utilities that do not depend on Raft or the queue. They can be read in any order."""
