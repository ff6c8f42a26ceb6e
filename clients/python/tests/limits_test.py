# SPDX-License-Identifier: MPL-2.0
"""The package against a cluster whose limits are lowered. tests/system/client_libraries/clients_test.py runs it."""

import os
import time
import unittest

from raftbus import Error, SyncClient
from raftbus._window import BYTES_MAX, Place, Window


class LoweredLimits(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(SyncClient(timeout=30))

    def test_a_refused_retry_leaves_the_write_unknown(self):
        with SyncClient(os.environ["SHRINKING_PROXY"], discover=False, timeout=30) as proxied:
            with self.assertRaisesRegex(Error, "^TOO_LARGE.*earlier attempt.*executed: unknown"):
                proxied.append("doubt", "12345678")
            self.assertEqual(self.client.take("doubt").previous.value, b"12345678")
            with self.assertRaisesRegex(Error, "^TOO_LARGE.*executed: no"):
                proxied.append("doubt", "12345678")

    def test_all_keys_are_scanned_under_a_lower_key_limit(self):
        self.client.request("CONFIG", name="key-bytes-max", value=48)
        keys = [b"a", b"b", b"\xff", b"\xff" * 48]
        for key in keys:
            self.client.set(key, "")
        for prefix, found in (b"", keys), (b"\xff", keys[2:]):
            for reverse in False, True:
                items = self.client.scan(prefix, page_size=1, reverse=reverse)
                self.assertEqual([item.key for item in items], sorted(found, reverse=reverse))
        self.client.delete_range(all=True)


class FullWindow(unittest.IsolatedAsyncioTestCase):
    async def test_a_request_that_has_waited_too_long_gets_no_number(self):
        now, window = time.monotonic(), Window()
        window.enter(full := Place(BYTES_MAX, now, now + 3600))
        minutes = {"early": (10, 50), "late": (59, 1), "similar": (10, 50), "patient": (10, 300)}
        places = [Place(1, now - 60 * waited, now + 60 * left) for waited, left in minutes.values()]
        for place in places:
            window.enter(place)
        window.latency = 60
        window.leave(full)
        self.assertEqual([place.number for place in places], [2, 0, 0, 3])
        self.assertTrue(all(place.turn.done() for place in places))


if __name__ == "__main__":
    unittest.main()
