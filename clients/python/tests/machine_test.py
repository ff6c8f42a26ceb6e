# SPDX-License-Identifier: MPL-2.0
"""The package against a counter machine. tests/system/client_libraries/clients_test.py runs it."""

from raftbus import SyncClient

with SyncClient(timeout=30) as client:
    added = client.apply("add 2")
    assert (added.value, added.rejected) == (b"2", False)
    refused = client.apply(b"\xff\x00")
    assert (refused.value, refused.rejected) == (b"unknown command", True)
    assert added and not refused
    total = client.query("total")
    assert (total.value, total.rejected) == (b"2", False)
    assert total.revision >= refused.revision > added.revision
    assert client.query("nothing", consistency="local").rejected
    assert client.query("sleep 1500").value == b"slept"
