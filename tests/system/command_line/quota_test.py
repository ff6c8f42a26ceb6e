# SPDX-License-Identifier: MPL-2.0
"""`raftbus quota set` changes only the limits that it names."""

import unittest

from harness.commands import WithClusters


class Quota(WithClusters):
    def test_the_other_limit_stays(self) -> None:
        cluster = self.cluster()
        self.cli(cluster, "quota", "set", "", "--keys", 77, "--bytes", 7777)
        for typed, exits, limits in (("--bytes 100", 0, (0, 100)), ("--keys 5", 0, (5, 100)),
                                     ("--bytes 200", 0, (5, 200)), ("--keys 0", 0, (0, 200)),
                                     ("--bytes 0", 2, (0, 200)), ("--keys 3 --bytes 0", 0, (3, 0))):
            self.cli(cluster, "quota", "set", "app/", *typed.split(), exits=exits)
            quotas = self.done(cluster, "QUOTAS")["quotas"]
            self.assertEqual([(quota["keys_max"], quota["bytes_max"]) for quota in quotas], [(77, 7777), limits], typed)


if __name__ == "__main__":
    unittest.main()
