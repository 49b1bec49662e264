"""The node list for a member of a cluster that `cluster.py --nodes` created, which differs from config.json's."""

from contextlib import suppress

from glassraft.config import Config, load
from glassraft.config.reader import apply_node_count_override
from glassraft.errors import GlassraftError
from glassraft.storage.node_identity import read_identity_from_file


def apply_saved_node_count(config: Config, id: int) -> Config:
    """Return `config` with the saved number of nodes, if this node's files were created with that number.

    A node without files always gets the list in config.json. An outdated, shorter list could otherwise let a wiped
    node bootstrap without asking the members that would reject it.
    """
    if not config.has_run_before(id) or not config.derived_file().exists():
        return config
    with suppress(GlassraftError):  # The node reports unusable files when it opens them.
        stored = read_identity_from_file(config.raft_file(id))
        if stored is not None and stored.members:
            saved = config.with_nodes(len(load(config.derived_file()).nodes))
            return saved if set(saved.members()) == stored.members.keys() else config
    # The Raft file is lost or damaged, or the membership has changed, so go by the files in the data directory.
    saved = apply_node_count_override(config)
    return saved if id in saved.members() else config
