# SPDX-License-Identifier: MPL-2.0
"""Every code block of README.md and docs/ is run, or says why not (docs/internals/development.md, "The docs").

Owns: which test runs which block, the reasons not to run one, and what a page takes for granted.
"""

import contextlib
import functools
import json
import re
import shutil
import subprocess
import unittest

from harness.cluster import NEWEST, PROGRAM, ROOT, Cluster, eventually, free_ports
from manual.pages import LOCAL_CLUSTER, REVISIONS, blocks_of, missing, pages
from manual.reader import Reader, file_of
from harness.secure import SecureCluster
from harness.terminal import Terminal
from harness.timing import ELECTION_TIMEOUT, about_timing

RUN_HERE = {"console", "sh", "python"}
NOTATIONS = {"mermaid", "abnf"}
# (page, the test that reads it, the languages that it takes)
RUN_ELSEWHERE = [
    ("docs/clients/python.md", "system/client_libraries/clients_test.py", "python"),
    ("docs/clients/javascript.md", "system/client_libraries/clients_test.py", "js"),
    ("docs/clients/testing.md", "system/client_libraries/clients_test.py", "python js"),
    ("docs/clients/cpp.md", "system/client_libraries/library_test.py", "cpp"),
    ("docs/clients/c.md", "system/client_libraries/library_test.py", "c"),
    ("docs/clients/raw-zeromq.md", "system/client_libraries/recipes_test.py", "python cpp"),
    *((f"docs/operations/{page}.md", "system/manual/runbooks_test.py", "sh")
      for page in ("deploy", "membership", "recovery", "credentials", "backup")),
    *((f"docs/etcd/{page}.md", "system/manual/runbooks_test.py", "sh") for page in ("operate", "members", "tls")),
    ("docs/operations/offsite.md", "packages/offsite.sh", "sh"),
    ("docs/operations/kubernetes.md", "system/k8s/kubernetes_soak.py", "sh"),
    ("docs/etcd/kubeadm.md", "system/k8s/kubeadm_soak.py", "sh"),
    ("docs/start/tutorials/machine.md", "system/user_machine/machine_examples_test.py", "cmake cpp diff console"),
    ("docs/reference/protocol.md", "messages/protocol_page_test.cpp", "hex"),
]
# reason: (the language of a block that may give it, what that block has to contain)
NOT_RUN = {
    "needs root": ("sh", r"\bsudo |^docker |^apt-get |cmake --install"),
    "needs other machines": ("sh", r"^(scp|ssh) "),
    "needs another store": ("sh", r"^etcd(ctl|utl) |db\.before-raftbus"),
    "takes minutes": ("sh", r"cluster\.sh up|tests/run\.sh|build/(dev|daily)/"),
    "a diagram": ("text", "─|--"),
    "for another program": ("yaml", "scrape_configs"),
}
SHORTER = {r"--seeds 1\.\.\d+": "--seeds 1..2 --duration 2s", "--seed 17": "--seed 17 --duration 2s",
           "raftbus sim$": "raftbus sim --seed 1 --duration 2s"}


def fate(block):
    """Where the block is run: "here", "elsewhere" or "nowhere"."""
    if block.mark.startswith("quoted from "):
        source = (ROOT / block.mark.removeprefix("quoted from ")).read_text()
        if block.mark.endswith(".md"):  # The blocks of a page are indented within its lists.
            source = re.sub(r"(?m)^   ", "", source)
        assert set(block.text.splitlines()) <= set(source.splitlines()), f"{block}: a wrong quotation"
        return "elsewhere"
    if block.mark == LOCAL_CLUSTER:
        assert block.language == "console", f"{block}: readme_test.py types only console blocks"
        return "elsewhere"
    if block.mark:
        reason = block.mark.removeprefix("not run: ")
        assert reason in NOT_RUN, f"{block}: the reasons are {list(NOT_RUN)}"
        language, sign = NOT_RUN[reason]
        assert block.language == language and re.search(sign, block.text, re.MULTILINE), \
            f"{block}: '{reason}' is not true of it"
        return "nowhere"
    if block.language in NOTATIONS:
        return "nowhere"
    for page, _, languages in RUN_ELSEWHERE:
        if page == block.page and block.language in languages.split():
            return "elsewhere"
    assert block.language in RUN_HERE, f"{block}: no test runs it, and it does not say why"
    return "here"


def blocks_run(where, page, text=None):
    return [block for block in blocks_of(page, text) if fate(block) == where]


@functools.cache
def help_of(verb):
    return subprocess.run([PROGRAM, verb, "--help"], capture_output=True, text=True, check=True).stdout


class Marks(unittest.TestCase):
    def test_other_tests_read_the_pages_that_are_left_to_them(self):
        for page, test, languages in RUN_ELSEWHERE:
            self.assertIn(page.rpartition("/")[2], (ROOT / "tests" / test).read_text())
            self.assertLessEqual(set(languages.split()), {one.language for one in blocks_of(page)})

    def test_commands_that_are_not_run_have_real_verbs_and_options(self):
        blocks = [one for page in pages() for one in blocks_run("nowhere", page) if one.language == "sh"]
        self.assertTrue(blocks)
        for block in blocks:
            subprocess.run(["bash", "-n"], input=block.text, text=True, check=True)
            for command in block.commands():
                if typed := re.match(r"raftbus (\S+)(.*)", command):
                    for option in re.findall(r" (--[\w-]+)", typed[2]):
                        self.assertRegex(help_of(typed[1]), rf" {option}\s", block)

    def test_a_block_cannot_slip_through(self):
        for text in ("```ruby\nputs 1\n```\n", "```\nls\n```\n", "~~~sh\nls\n~~~\n",
                     "<!-- not run: needs root -->\n```sh\nls\n```\n",
                     "<!-- not run: no time -->\n```sh\nls\n```\n",
                     "<!-- quoted from LICENSE -->\n```sh\nls\n```\n"):
            with self.assertRaises(AssertionError, msg=text):
                blocks_run("here", "docs/new.md", text)

    def test_blocks_in_numbered_steps_keep_their_marks_and_commands(self) -> None:
        text = ("1. Look.\n\n   ```console\n   $ echo a\n   a\n   ```\n\n"
                "2. Act.\n\n   <!-- not run: needs root -->\n   ```sh\n   sudo true\n   ```\n")
        [block] = blocks_run("here", "docs/new.md", text)
        self.assertEqual(list(block.steps()), [("echo a", ["a"])])
        self.assertEqual(len(blocks_run("nowhere", "docs/new.md", text)), 1)

    def test_the_reader_notices_differences(self):
        cluster = Cluster()
        self.addCleanup(cluster.close)
        reader = self.enterContext(Reader(cluster))
        reader.expect("echo revision 7; echo 20", ["revision 6", "20"])
        for command, shown in ("echo 19", ["20"]), ("echo a; echo b", ["a"]), ("false", []):
            self.assertRaises(AssertionError, reader.expect, command, shown)


class Scene:
    """One page and its cluster. A page that takes something for granted has a class of its own."""

    CLUSTER = Cluster

    def __init__(self, stack):
        self.stack = stack
        self.cluster = stack.enter_context(self.CLUSTER())
        eventually(lambda: all((self.cluster.status(i) or {}).get("cluster_version") == NEWEST
                               for i in self.cluster.nodes), "the cluster has formed")
        self.reader = stack.enter_context(Reader(self.cluster))
        self.instead = dict(SHORTER)  # a pattern in a command: what is typed in its place

    def before(self, command):
        """Does what has happened before a reader types this."""

    def follow(self, block):
        if block.language == "python":
            return self.reader.run_python(block)
        steps = block.steps() if block.language == "console" else [(c, None) for c in block.commands()]
        for command, shown in steps:
            self.before(command)
            for pattern, words in self.instead.items():
                command = re.sub(pattern, words, command)
            if shown is not None:
                self.reader.expect(command, shown)
            else:
                self.reader.succeed(command)


class Security(Scene):
    CLUSTER = SecureCluster

    def before(self, command):
        if command == "raftbus audit shop/price":
            self.cluster.add("shop", "--write", "shop/")
            self.cluster.cli("set", "shop/price", "12", key=self.cluster.file("shop"))
            self.cluster.wait_until_equal()
            self.reader.succeed(f"export RAFTBUS_KEY={self.cluster.key_file}")
            self.instead["--since 5000"] = "--since 1"


class Replay(Scene):
    def before(self, command):
        self.reader.varying = re.compile(r"\d[\d,]*")
        if "-w past.rbt" in command:
            for number in 1, 2:
                eventually(lambda: self.cluster.ask(number, "ELECT").get("leader") == number, "it leads")
            self.instead["term=5"] = f"term={self.cluster.status(2)['term']}"
        if "crash.rbt" in command:
            self.reader.succeed("cp past.rbt crash.rbt")


class Traces(Scene):
    """The page shows what a terminal prints, so its commands run on one."""

    CLUSTER = functools.partial(Cluster, options=["--election-timeout", "1s-2s", "--lease-duration", "900ms"])

    def follow(self, block):
        if "raftbus sim" in block.text:
            return super().follow(block)
        if "record -w election" in block.text:
            return self.record(*block.commands(), self.kill_the_leader)
        for command, shown in block.steps():
            wanted = [line for line in shown if line.strip() != "…"]
            printed = []

            def matches():  # Timers can change a step, such as the round of heartbeats that a read uses.
                printed[:] = [self.output_of(command)]
                return not missing(self.without_nodes(wanted), "\n".join(self.without_nodes(printed[0].splitlines())),
                                   in_order=False)
            eventually(matches, lambda: f"$ {command}\n{printed[0]}")

    def output_of(self, command: str) -> str:
        return self.trace_a_write() if command == "raftbus trace" else self.terminal(command).finish()[1]

    @staticmethod
    def without_nodes(lines):
        """Which nodes take part, and the delays, depend on the races of the run."""
        return [re.sub(r"n\d→|[↪│├┤┼─►◄●?]| (wire|queued) .*", "", line) for line in lines]

    def terminal(self, command):
        endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        script = f"cd {self.reader.folder} && exec build/{command} -e {endpoints} -t 20s"
        return self.stack.enter_context(Terminal(["bash", "-c", script]))

    def wait_until_traced(self, key, is_traced):
        for number in [number for number, node in self.cluster.nodes.items() if node.runs()]:
            mark = f"{key}-{number}"
            eventually(lambda: self.cluster.ask(number, "GET", key=mark, consistency="local") and is_traced(mark),
                       f"{mark} is traced")

    def trace_a_write(self):
        eventually(lambda: self.cluster.ask(2, "ELECT").get("leader") == 2, "n2 leads")
        terminal = self.terminal("raftbus trace")
        self.wait_until_traced("beginning", terminal.shows)
        self.reader.succeed("raftbus set colour blue -t 20s")
        self.cluster.wait_until_equal()
        self.wait_until_traced("end", terminal.shows)
        terminal.type("\x03")
        return terminal.finish()[1]

    def kill_the_leader(self):
        self.cluster.node(self.cluster.wait_until_ready()).kill()

    def record(self, command, cause_the_event):
        file = self.reader.folder / command.split()[-1]
        terminal = self.terminal(command)

        def is_recorded(mark):
            return file.exists() and mark.encode() in file.read_bytes()
        self.wait_until_traced("beginning", is_recorded)
        cause_the_event()
        self.cluster.wait_until_ready()
        self.cluster.wait_until_equal()
        self.wait_until_traced("end", is_recorded)
        terminal.type("\x03")
        terminal.finish()


class WatchRaft(Traces):
    """From the page's first command of the launcher on, all commands go to a cluster of the launcher."""

    launched_port = 0

    def output_of(self, command: str) -> str:
        if command == "launch/cluster.sh up":
            for node in self.cluster.nodes.values():
                node.kill()
            self.launched_port = free_ports(30)
            self.stack.callback(self.launched, "launch/cluster.sh down")
            command = f"RAFTBUS_ELECTION_TIMEOUT={ELECTION_TIMEOUT} {command}"
        if not self.launched_port:
            return super().output_of(command)
        if command.endswith(" cut 2"):
            eventually(lambda: self.cuts_off_the_leader(command), "n2 leads when it is cut off")
        if " red " in command:  # The step is repeated if its request has expired before n2 appended it.
            printed = self.launched(command)
            return printed if "= red" in self.launched("raftbus log -e :7248") else ""
        # On a slow machine, further elections add entries.
        return self.launched(command.replace("--limit 3", "--limit 15"))

    def cuts_off_the_leader(self, command: str) -> bool:
        self.launched("raftbus no-op")  # This commits all earlier entries.
        self.launched(command)
        if re.search(r"(?m)^2 +leader", self.launched("raftbus status -o text")):
            return True
        self.launched("launch/cluster.sh heal")
        self.launched("raftbus elect 2")
        return False

    def launched(self, command: str) -> str:
        first = self.launched_port
        command = re.sub(r":(72\d8)", lambda port: f":{int(port[1]) - 7238 + first}", command)
        script = (f"export PATH={self.reader.folder}/build:$PATH RAFTBUS_BIN={PROGRAM} RAFTBUS_PORT={first} "
                  f"RAFTBUS_HOME={self.reader.folder}/launched RAFTBUS_TIMEOUT=20s "
                  f"RAFTBUS_ENDPOINTS=127.0.0.1:{first},{first + 10},{first + 20}; cd {ROOT} && {command}")
        with Terminal(["bash", "-c", script]) as terminal:
            code, printed = terminal.finish()
        assert code == 0 or "launch/cluster.sh" not in command, f"$ {command}\n{printed}"
        return printed


class Recipes(Traces):
    """Stages the problem of each recipe before its command."""

    CLUSTER = Cluster

    def follow(self, block):
        [(command, _), *_] = block.steps()
        if command == "raftbus scan lock/builds":
            self.stuck_semaphore(block)
        if command.startswith(("holder=", "raftbus scan lock/")):
            Scene.follow(self, block)
            assert self.holder.finish()[0] == 74, "the holder has not lost its lock"
            return
        if command == "raftbus trace why":
            self.dead_node_and_malformed_request()
            super().follow(block)
            self.cluster.heal()
            self.cluster.wait_until_ready()
            return
        stages = {"--errors": self.failed_request, "--key colour": self.overwritten_key, "get lock/": self.stuck_lock}
        [stage] = [stage for words, stage in stages.items() if words in command]
        stage()
        super().follow(block)

    def dead_node_and_malformed_request(self):
        eventually(lambda: self.cluster.ask(1, "ELECT").get("leader") == 1, "n1 leads")
        self.cluster.ask(1, "SET", key="size")
        self.cluster.node(3).kill()

    def failed_request(self):
        self.cluster.ask(1, "SET", key="price", value="1")
        self.cluster.ask(1, "SET", key="price", value="3", if_value="2")

    def overwritten_key(self):
        for _ in range(3):
            self.cluster.ask(2, "SET", key="colour", value="red")

    def stuck_semaphore(self, block):
        self.stuck_lock("builds", "--limit", "3")
        shown, real = (re.search(r"holder/(\w+)", text)[1]
                       for text in (block.text, "\n".join(self.reader.succeed("raftbus scan lock/builds"))))
        self.instead[shown] = real
        self.reader.varying = re.compile(rf"{shown}|{real}|{self.reader.varying.pattern}")

    def stuck_lock(self, name="nightly", *options):
        command = [PROGRAM, "-e", self.cluster.node(1).client, "lock", name, *options, "--", "sleep", "600"]
        self.holder = self.stack.enter_context(Terminal(command))
        eventually(lambda: self.cluster.ask(1, "GET", key=f"lock/{name}").get("value"), "the lock is held")


class Backups(Scene):
    def before(self, command):
        if command.startswith("raftbus history "):
            self.reader.varying = re.compile(rf"^\d+(?= +(set|delete) )|{REVISIONS.pattern}")
            newest = json.loads(self.reader.succeed(f"{command} -o json")[0])[0]
            self.instead["undo 12"] = f"undo {newest['revision']}"


class MovingIn(Scene):
    def before(self, command):
        if " dump.rdb " in command:
            self.reader.succeed(f"cp {ROOT}/tests/system/dumps/redis-8.8.rdb dump.rdb")
        if " mirror " in command:
            target = self.stack.enter_context(Cluster(size=1))
            target.wait_until_ready()
            self.reader.succeed("raftbus set config/colour red")
            self.instead.update({"a1,a2,a3": self.cluster.node(1).client,
                                 "b1,b2,b3": target.node(1).client + " --once"})


SCENES = {
    "docs/start/import.md": MovingIn,
    "docs/start/watch-raft.md": WatchRaft,
    "docs/operations/backup.md": Backups,
    "docs/operations/troubleshooting.md": Recipes,
    "docs/operations/security.md": Security,
    "docs/operations/replay.md": Replay,
    "docs/operations/mirror.md": MovingIn,
}


class Pages(unittest.TestCase):
    """Has a test for each page with blocks to run, such as test_docs_start_tutorials_lock."""

    def follow(self, page):
        blocks = blocks_run("here", page)
        typed = "".join(block.text for block in blocks if block.language == "console")
        linked = re.findall(r"examples/tutorials/(\w+\.py)", (ROOT / page).read_text())
        for file in [*filter(None, map(file_of, blocks)), *linked]:
            self.assertIn(f"python3 {file}", typed, "no command runs this program")
        with contextlib.ExitStack() as stack:
            scene = SCENES.get(page, Scene)(stack)
            for file in linked:
                shutil.copy(ROOT / "docs/examples/tutorials" / file, scene.reader.folder)
            for block in blocks:
                try:
                    scene.follow(block)
                except AssertionError as failure:
                    raise AssertionError(f"{block}: {failure}") from None

    @about_timing
    def test_docs_operations_troubleshooting(self):
        """On a busy machine, `trace why` would rightly report a stall instead of the staged cause."""
        self.follow("docs/operations/troubleshooting.md")

    @about_timing
    def test_docs_start_watch_raft(self):
        """The client leaves a stalled node, so its write would take another path than the page shows."""
        self.follow("docs/start/watch-raft.md")


for name in pages():
    method = "test_" + re.sub(r"\W", "_", name.removesuffix(".md").lower())
    if blocks_run("here", name) and not hasattr(Pages, method):
        setattr(Pages, method, lambda self, page=name: self.follow(page))

if __name__ == "__main__":
    unittest.main()
