# SPDX-License-Identifier: MPL-2.0
"""The client of raftbus: `Client` for asyncio, `SyncClient` for programs that block.

Owns: which names are public.
"""

from ._client import Client
from ._lease import Lease
from ._lock import Lock
from ._sync import SyncClient
from ._txn import Op, Txn, TxnResult, When
from ._values import (Appended, Change, Counted, Deleted, DeletedKeys, Error, History, Incremented,
                      Item, LeaseInfo, Member, Page, Written)

__all__ = ["Appended", "Change", "Client", "Counted", "Deleted", "DeletedKeys", "Error", "History",
           "Incremented", "Item", "Lease", "LeaseInfo", "Lock", "Member", "Op", "Page",
           "SyncClient", "Txn", "TxnResult", "When", "Written"]
