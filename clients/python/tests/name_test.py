# SPDX-License-Identifier: MPL-2.0
"""Writes under the default name and under a chosen one. tests/system/client_libraries/clients_test.py runs it."""

import os

from raftbus import SyncClient

with SyncClient() as client:
    client.set("named/default", str(os.getpid()))
with SyncClient(name="billing") as client:
    client.set("named/chosen", "")
