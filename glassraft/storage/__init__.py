"""A node's two SQLite files: the persistent Raft state, and the job queue that results from applying the log.

Reading order: raft_store.py (term, vote, log and membership), queue_store.py (the state machine), node_identity.py
(ownership and format checks), node_files.py (opening both files), snapshot_file.py, then backup_restore.py and
forced_recovery.py (loss of a majority). sqlite_files.py has shared helpers. expected_tables.py compares a file's
tables with the code's, and unused_files.py recognises what a failed first start leaves behind.

For damaged disks, read raft_checksums.py and transaction_count.py (the Raft file), page_checksums.py (the queue file,
with queue_file.py, checksum_file.py, content_checksum.py and sqlite_pages.py), and then repair.py. scrub_schedule.py
paces the scrubs, and salvage.py is the last resort.

address_overrides.py stores changed addresses. stored_membership.py, inspection.py and offline_export.py read a stopped
node's files, the last two through node_files_copy.py.
"""

from typing import Final

DAMAGED_DIRECTORY: Final = "damaged"
"""The subdirectory of the data directory in which a repair keeps the damaged files."""
