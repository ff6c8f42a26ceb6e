# SPDX-License-Identifier: MPL-2.0
"""The client of raftbus: `Client` for asyncio, `SyncClient` for programs that block.

Owns: which names are public.
"""

from ._client import Client
from ._lock import Lock
from ._sync import SyncClient
from ._txn import Op, Txn, TxnResult, When
from ._values import Change, Deleted, Error, Item, Member, Page

__all__ = ["Change", "Client", "Deleted", "Error", "Item", "Lock", "Member", "Op", "Page",
           "SyncClient", "Txn", "TxnResult", "When"]
