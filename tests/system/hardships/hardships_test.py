# SPDX-License-Identifier: MPL-2.0
"""No ordinary event stops a cluster, or fails a polite client. trial.py has the hardships and the tasks.

RAFTBUS_HARDSHIPS_SEED=N runs every pair of a hardship and a task instead of the usual few, with a link that is
four times as slow. The seed decides which pairs get a second task.
"""

import concurrent.futures
import os
import random
import unittest
import unittest.mock

from hardships.modes import MODES
from hardships.trial import HARDSHIPS, NEED_ETCD_PORT, TASKS
from harness.shaped_loopback import run_isolated
from harness.timing import about_timing

SEED = os.environ.get("RAFTBUS_HARDSHIPS_SEED")
AT_ONCE = 2  # Each trial runs three nodes with the shipped timeouts.
USUAL = ["plain slow_quorum largest_value", "curve slow_quorum replaced_member", "tls slow_link largest_value",
         "plain neighbours long_deletion", "plain slow_merges backup", "tls hanging_files renewed_certificate",
         "tls cpu_quota etcd_snapshot hash_of_keys"]


def all_trials(seed):
    draw = random.Random(seed)
    for mode in MODES:
        tasks = [task for task in TASKS if mode != "curve" or task not in NEED_ETCD_PORT]
        if mode == "tls":
            tasks.remove("huge_transaction")  # etcd's requests are smaller.
        # CURVE changes only how the bytes travel.
        for hardship in ("slow_link", "slow_quorum", "lossy_link") if mode == "curve" else HARDSHIPS:
            for task in tasks:
                second = draw.sample([other for other in tasks if other != task], draw.randrange(2))
                yield " ".join([mode, hardship, task, *second])


@about_timing
class Hardships(unittest.TestCase):
    def test_a_polite_client_loses_nothing_and_no_member_stalls(self):
        def attempt(trial):
            return run_isolated("hardships.trial", *trial.split(), seconds=1500)

        trials = list(all_trials(SEED)) if SEED else USUAL
        with unittest.mock.patch.dict(os.environ, RAFTBUS_SLOW_KILOBITS="256" if SEED else "1000"), \
                concurrent.futures.ThreadPoolExecutor(AT_ONCE) as threads:
            for trial, done in zip(trials, threads.map(attempt, trials)):
                with self.subTest(trial):
                    self.assertEqual(done.returncode, 0, done.stdout)


if __name__ == "__main__":
    unittest.main()
