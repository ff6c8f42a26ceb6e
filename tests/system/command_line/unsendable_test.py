# SPDX-License-Identifier: MPL-2.0
"""The command refuses what the struct of a request would silently drop or truncate."""

from harness.commands import WithClusters


class Unsendable(WithClusters):
    def test_such_commands_are_refused_and_change_nothing(self) -> None:
        node = self.cluster("--history", "1h")
        self.done(node, "SET", key="k", value="v")
        before = self.contents(node)
        wraps_to_1 = 2**32 + 1
        for line in ("get k --at 0", "scan --at 0", "count --at 0", "history k --at 0", "set k w --lease 0",
                     "delete --all --batch 0", "delete --all --prev", "delete --all --if-revision 1",
                     "delete --all --if-value w", f"elect {wraps_to_1}", f"members promote {wraps_to_1}"):
            with self.subTest(line):
                self.cli(node, *line.split(), exits=2)
        self.cli(node, "undo", 1, exits=1)  # Its predecessor 0 must not mean the newest revision.
        self.assertEqual(self.contents(node), before)
