# SPDX-License-Identifier: MPL-2.0
"""The recipes in clients/examples/coordination, which tests/system/client_libraries/clients_test.py copies beside this file.

Owns: what each recipe promises while several clients compete.
"""

import asyncio
import unittest

from fifo import dequeue, enqueue
from raftbus import Client
from raftbus.testing import Cluster
from stm import atomically


class Recipes(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        endpoints = self.enterContext(Cluster(3)).endpoints
        self.clients = [await self.enterAsyncContext(Client(endpoints, key="none", timeout=30)) for _ in range(4)]
        self.client = self.clients[0]

    async def test_no_transfer_between_accounts_is_lost(self):
        async def transfer(memory):
            runs.append(None)
            source, target = [int(await memory.get(key) or 0) for key in (b"from", b"to")]
            memory.put(b"from", b"%d" % (source - 1))
            memory.put(b"to", b"%d" % (target + 1))
            return target

        runs = []
        seen = await asyncio.gather(*(atomically(client, transfer) for client in 3 * self.clients))
        self.assertEqual(sorted(seen), list(range(12)))
        self.assertEqual((await self.client.get("from")).value, b"-12")
        self.assertGreater(len(runs), 12, "they have not competed")

    async def test_each_element_of_a_queue_is_taken_once_and_in_order(self):
        async def consume(client):
            return [int(await dequeue(client, b"q/")) for _ in range(10)]

        consumers = asyncio.gather(*map(consume, self.clients[1:]))
        for number in range(30):
            await enqueue(self.client, b"q/", b"%d" % number)
        taken = await asyncio.wait_for(consumers, 30)
        self.assertEqual(sorted(sum(taken, [])), list(range(30)))
        self.assertEqual(taken, list(map(sorted, taken)))


if __name__ == "__main__":
    unittest.main()
