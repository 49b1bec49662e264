"""The sources of the events that a window shows: live nodes, recorded files and simulations."""
