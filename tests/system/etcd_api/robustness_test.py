# SPDX-License-Identifier: MPL-2.0
"""Three members of `raftbus etcd` under random traffic and faults: every reply and event must match one model.

The program in robustness/ sends the traffic, causes the faults and checks the recorded history.
`tests/soak.sh robustness` runs many seeds, and also tests the checker with falsified histories.
Each of its runs ends with an import and a restore into new clusters, where watches resume.
With RAFTBUS_OLD_BIN, the members begin with that release, which must be the previous one, and are upgraded one by one.
"""

import os
import subprocess
import unittest

from harness.cluster import PROGRAM, ROOT, free_ports
from harness.go_build import build_go

SEEDS = int(os.environ.get("RAFTBUS_ROBUSTNESS_SEEDS", "0"))  # 0 selects the short run.
FIRST_SEED = int(os.environ.get("RAFTBUS_SEED", "1"))
OLD = os.environ.get("RAFTBUS_OLD_BIN", "") if SEEDS else ""
# An upgrade runs `raftbus node --etcd`, whose members cannot be replaced through etcd's API.
FAULTS = ["-faults", "kill,killall,term,pause,lag,freeze,move,cut"] if OLD else ["-moves"]


class Robustness(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.program = build_go("robustness", sorted((ROOT / "tests/system/etcd_api/robustness").glob("*.go")))

    def play(self, seed, seconds, *options):
        environment = {**os.environ, "RAFTBUS": str(PROGRAM), "PORT": str(free_ports(30)), "OLD": OLD}
        done = subprocess.run([self.program, "-seed", str(seed), "-seconds", str(seconds), *options],
                              env=environment, capture_output=True, text=True, timeout=seconds + 600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for checked in ("writes", "reads", "events"):
            self.assertRegex(done.stdout, rf"checked: (.*, )?{checked}=[1-9]")

    def test_every_reply_and_event_matches_the_model(self):
        if not SEEDS:
            return self.play(FIRST_SEED, 8, "-rate", "200", "-faults", "kill,killall,pause,lag,freeze,move")
        self.play(FIRST_SEED, 30, "-inject", *FAULTS)
        for seed in range(FIRST_SEED + 1, FIRST_SEED + SEEDS):
            with self.subTest(seed=seed):
                self.play(seed, 30, *FAULTS)


if __name__ == "__main__":
    unittest.main()
