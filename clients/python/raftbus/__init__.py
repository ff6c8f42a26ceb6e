# SPDX-License-Identifier: MPL-2.0
"""The client of raftbus: `Client` for asyncio, `SyncClient` for programs that block.

Owns: which names are public, and the package's version.
"""

from ._client import Client
from ._election import Election, Leadership
from ._lease import Lease
from ._local_copy import LocalCopy, Snapshot, Update
from ._lock import Lock
from ._nodes import ConnectionState
from ._registration import Registration
from ._sync import SyncClient
from ._sync_handles import Stream, SyncLease, SyncLock
from ._sync_patterns import SyncElection, SyncLeadership, SyncLocalCopy, SyncRegistration
from ._txn import Op, Txn, TxnResult, When
from ._values import (Appended, Change, Counted, Deleted, DeletedKeys, Error, History, Incremented,
                      Item, LeaseInfo, Lifetime, MachineResult, Member, Page, Quota, Taken,
                      VersionedChange, VersionedItem, Written)
from ._watch import Watch

__version__ = "3.0.0"

__all__ = ["Appended", "Change", "Client", "ConnectionState", "Counted", "Deleted", "DeletedKeys",
           "Election", "Error", "History", "Incremented", "Item", "Leadership", "Lease", "LeaseInfo",
           "Lifetime", "LocalCopy", "Lock", "MachineResult", "Member", "Op", "Page", "Quota",
           "Registration", "Snapshot", "Stream", "SyncClient", "SyncElection", "SyncLeadership",
           "SyncLease", "SyncLocalCopy", "SyncLock", "SyncRegistration", "Taken", "Txn", "TxnResult",
           "Update", "VersionedChange", "VersionedItem", "Watch", "When", "Written"]
