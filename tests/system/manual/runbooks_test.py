# SPDX-License-Identifier: MPL-2.0
"""Types the procedures word for word: those of docs/operations against the secured cluster of deploy.md, and
those of docs/etcd against members of `raftbus etcd`.

Owns: the failure that precedes each procedure, and the result that must follow it.
Must not know: how hosts are mapped to loopback (hosts.py).
"""

import json
import re
import shlex
import shutil
import signal
import sys
import unittest
from collections.abc import Callable

from manual import hosts
from harness.cluster import PATIENCE, PROGRAM, ROOT, Cluster, eventually, free_ports
from etcd_api.etcd_members import Member, WithMembers, cluster_of
from harness.namespaces import WORKSTATION, Network
from manual.pages import Block, blocks_of, missing
from manual.reader import Reader

PAGES = ["operations/deploy.md", "operations/membership.md", "operations/recovery.md", "operations/credentials.md",
         "operations/backup.md", "etcd/operate.md", "etcd/members.md", "etcd/tls.md"]
UNAUTHORIZED = 6  # exit code
# Collects the commands that fail. An `until …; do sleep 1; done` polls faster, and gives up in the end.
SHELL_SETUP = f"""set -o pipefail
trap 'failed+=("$BASH_COMMAND")' ERR
sleep() {{ ((SECONDS < {PATIENCE})) || exit; command sleep 0.1; }}"""
Scene = Callable[..., None]
tested: set[str] = set()


def read_procedures() -> dict[str, list[Block]]:
    """The shell blocks of PAGES, by the heading above them."""
    procedures: dict[str, list[Block]] = {}
    for page in (f"docs/{name}" for name in PAGES):
        lines = (ROOT / page).read_text().splitlines()
        for block in blocks_of(page):
            if block.language == "sh":
                heading = next(line for line in reversed(lines[:block.line]) if line.startswith("## "))
                procedures.setdefault(heading.removeprefix("## "), []).append(block)
    return procedures


PROCEDURES = read_procedures()


def covers(*headings: str) -> Callable[[Scene], Scene]:
    tested.update(headings)
    return lambda scene: scene


def type_block(shell: Reader, text: str) -> tuple[int | None, list[str]]:
    """Returns the exit code, which is 0 only if every command has succeeded, and the output."""
    return shell.enter(f'failed=() SECONDS=0\n{text}'
                       '((${#failed[@]} == 0)) || ! printf "failed: %s\\n" "${failed[@]}"')


class Coverage(unittest.TestCase):
    def test_every_procedure_has_a_scene(self) -> None:
        self.assertEqual(set(PROCEDURES), tested)


class Length(unittest.TestCase):
    def test_each_routine_takes_few_commands(self) -> None:
        """A loop counts once for each host. The commands of one ssh count as one."""
        limits = {"Set up three hosts": 12, "Replace a node": 5, "Recover from quorum loss": 15, "Restore": 10}
        for heading, limit in limits.items():
            text = "".join(block.text for block in PROCEDURES[heading])
            text = re.sub(r"<<END\n.*?END|'[^']*'", "", text, flags=re.S)
            text = re.sub(r"for n in ([\d ]+); do(.*?)done", lambda loop: f"{loop[2]}\n" * len(loop[1].split()),
                          text, flags=re.S)
            self.assertLessEqual(len([line for line in text.splitlines() if line.strip()]), limit, heading)


class Deployment(unittest.TestCase):
    def deploy(self, separate_machines: bool, program: str = PROGRAM) -> None:
        place = Cluster(size=0)
        self.addCleanup(place.close)
        first_port = 0 if separate_machines else free_ports(hosts.PORTS_PER_HOST * len(hosts.NAMES))
        top = place.directory / "hosts"
        commands = hosts.install(top, first_port, program)
        self.hosts = {name: hosts.Host(top, first_port, name) for name in hosts.NAMES}
        if separate_machines:
            self.network = self.enterContext(Network(place.directory, *hosts.NAMES))
            for name in self.network.pids:
                hosts.Host(top, 0, "" if name == WORKSTATION else name).move_into(self.network.on(name))
        self.shell = self.enterContext(Reader(place))  # Its end also ends the nodes.
        self.shell.succeed(f"PATH={commands}:$PATH\n{SHELL_SETUP}")
        if program == PROGRAM:
            self.follow("Set up three hosts")
        else:  # An earlier release needs its ID, and knows neither invitations nor --lock.
            self.follow("Set up three hosts", slice(2))
            self.output("cp raftbus.conf current.conf && sed -i /^invitation/d raftbus.conf")
            for n in 1, 2, 3:
                self.hosts[f"db{n}"].path("/etc/raftbus/has-run.env").write_text(f"RAFTBUS_ID={n}\n")
            self.follow("Set up three hosts", slice(2, 3))
            self.output("mv current.conf raftbus.conf")
            self.follow("Set up three hosts", slice(3, None), lambda text: text.replace("--lock ", "--write lock/"))
        self.output("raftbus set shop/greeting hello --key-file shop.key")

    def follow(self, heading: str, steps: slice = slice(None), edit: Callable[[str], str] = str) -> None:
        """Every command of these steps must succeed, and print what the page shows. `edit` adapts the commands."""
        for block in PROCEDURES[heading][steps]:
            code, printed = type_block(self.shell, edit(block.text))
            if code != 0 or missing(block.output.splitlines(), "\n".join(printed)):
                self.fail("\n".join([f"{block}:", *printed, self.log_tails()]))

    def restore_with_new_node_keys(self) -> None:
        self.follow("Restore", slice(2))
        self.follow("Restore with new node keys")
        self.follow("Restore", slice(2, None))

    def log_tails(self) -> str:
        return "\n".join(f"{name}: {line}" for name, host in self.hosts.items() if host.log().exists()
                         for line in host.log().read_text().splitlines()[-12:])

    def output(self, command: str) -> str:
        return "\n".join(self.shell.succeed(command))

    def lose(self, name: str) -> None:
        """Kills the node and destroys its data."""
        self.hosts[name].signal(signal.SIGKILL)
        shutil.rmtree(self.hosts[name].path("/var/lib/raftbus"))
        self.hosts[name].path("/var/lib/raftbus").mkdir()

    def assert_refused(self, command: str) -> None:
        code, printed = self.shell.enter(command)
        self.assertEqual(code, UNAUTHORIZED, printed)

    def assert_serves(self, *voters: int) -> None:
        """Exactly these nodes vote, and the application can read its old data and write at each."""
        for n in voters:
            options = f"-e db{n}:7238 --key-file shop.key --timeout 20s"
            self.output(f"raftbus set shop/at {n} {options}")
            self.assertEqual(self.output(f"raftbus get shop/greeting {options}"), "hello")
        members = json.loads(self.output("raftbus members -o json"))
        self.assertEqual([(m["node"], m["kind"]) for m in members], [(n, "voter") for n in voters])

    def write(self, key: str) -> int:
        """Returns the revision."""
        return json.loads(self.output(f"raftbus set {key} value -o json"))["revision"]

    def wait_for_archive(self, key: str) -> None:
        files = self.hosts["db1"].path("/var/lib/raftbus-archive").iterdir
        eventually(lambda: any(key.encode() in file.read_bytes() for file in files()), f"{key} is archived")

    def wait_for_credentials(self, *nodes: int) -> None:
        eventually(lambda: tuple(self.node_credentials()) == nodes, self.log_tails)

    def node_credentials(self) -> dict[int, str]:
        return {node["node"]: node["public_key"]
                for node in json.loads(self.output("raftbus keys list -o json"))["nodes"]}


class SeparateMachines(Deployment):
    """Each host resolves its own name to 127.0.1.1, and the other names to an IPv4 and an IPv6 address."""

    def test_the_deployment_page(self) -> None:
        self.deploy(separate_machines=True)
        self.assert_serves(1, 2, 3)
        self.output("raftbus log-level info --key-file ops.key")  # It needs the trace ports.
        fetch = ("import http.client; probe = http.client.HTTPConnection('db2', 7242); "
                 "probe.request('GET', '/livez'); print(probe.getresponse().status)")
        self.assertEqual(self.output(shlex.join([*self.network.on(WORKSTATION), sys.executable, "-c", fetch])), "200")
        self.assertNotIn("only on loopback", self.hosts["db1"].log().read_text())
        self.lose("db2")
        self.follow("Replace a node")
        self.wait_for_credentials(1, 3, 4)
        self.assert_serves(1, 3, 4)
        self.output("raftbus log-level info --key-file ops.key")


class Runbooks(Deployment):
    def setUp(self) -> None:
        self.deploy(separate_machines=False)

    @covers("Set up three hosts", "Manage users", "Rotate a user's credential")
    def test_users(self) -> None:
        self.assert_refused("raftbus get shop/greeting --key-file none")
        self.assert_refused("raftbus set config/colour red --key-file shop.key")
        self.output("raftbus log-level info --key-file ops.key")  # It needs the trace ports.
        self.follow("Manage users")
        self.assert_refused("raftbus count billing/ --key-file billing.key")
        self.output("cp -p shop.key old.key")
        self.follow("Rotate a user's credential")
        self.output("! cmp -s shop.key old.key && raftbus get shop/greeting --key-file old.key")
        self.assert_serves(1, 2, 3)

    @covers("Rotate a node's credential", "Change the server key")
    def test_a_leaked_node_key_file(self) -> None:
        before = self.node_credentials()
        self.follow("Rotate a node's credential")
        self.assertEqual([n for n, key in self.node_credentials().items() if key != before[n]], [2])
        log = self.hosts["db2"].log()
        eventually(lambda: "now uses its new credential" in log.read_text(), self.log_tails)
        self.output("cp -p shop.key old.key")
        self.follow("Change the server key")
        self.assert_refused("raftbus status --key-file old.key")
        self.assert_serves(1, 2, 3)

    @covers("Replace a lost admin credential")
    def test_a_lost_admin_credential(self) -> None:
        self.output("mv keys/admin.key lost.key")
        self.follow("Replace a lost admin credential")
        self.assert_refused("raftbus keys list --key-file lost.key")
        self.assert_serves(1, 2, 3)

    @covers("Replace a node", "Remove a node")
    def test_replace_and_remove(self) -> None:
        self.lose("db2")
        self.follow("Replace a node")
        self.wait_for_credentials(1, 3, 4)
        self.follow("Replace a node", slice(1, 3))  # An operator may repeat the steps.
        self.output("ssh db4 systemctl restart raftbus")
        self.assert_serves(1, 3, 4)
        self.follow("Remove a node")
        self.assert_serves(1, 4)
        self.assertEqual(list(self.node_credentials()), [1, 4])

    def test_a_new_node_on_the_host_of_the_lost_one(self) -> None:
        self.lose("db2")
        self.output("ssh db2 'rm -r /var/lib/raftbus{-keys,-audit,-archive}/*' && raftbus members remove 2")
        for block in PROCEDURES["Replace a node"]:
            self.assertEqual(type_block(self.shell, block.text.replace("db4", "db2"))[0], 0, self.log_tails())
        self.wait_for_credentials(1, 3, 4)
        self.assertEqual(self.output("raftbus get shop/greeting -e db2:7238 --key-file shop.key"), "hello")

    @covers("Add a node")
    def test_add(self) -> None:
        [invite] = PROCEDURES["Replace a node"][0].commands()
        self.output(invite.replace("--replace 2", ""))
        self.follow("Replace a node", slice(1, 2))
        self.follow("Add a node")
        self.assert_serves(1, 2, 3, 4)

    @covers("Repair a node")
    def test_repair_of_a_damaged_node_and_of_an_empty_one(self) -> None:
        self.hosts["db2"].signal(signal.SIGTERM)
        self.hosts["db2"].path("/var/lib/raftbus/state/CURRENT").write_text("damaged")
        self.output("! ssh db2 systemctl start raftbus")
        self.follow("Repair a node")
        self.assert_serves(1, 2, 3)
        self.lose("db2")
        self.output("! ssh db2 systemctl start raftbus")
        self.follow("Repair a node")
        self.assert_serves(1, 2, 3)

    @covers("Back up without a quorum", "Recover from quorum loss")
    def test_quorum_loss(self) -> None:
        self.assert_serves(1, 2, 3)
        self.lose("db2")
        self.lose("db3")
        self.follow("Back up without a quorum")
        self.assertIn("shop/greeting", self.output("raftbus export --backup last.rbb"))
        self.follow("Recover from quorum loss")
        self.assert_serves(1, 4, 5)
        self.wait_for_credentials(1, 4, 5)

    @covers("Back up", "Restore")
    def test_restore(self) -> None:
        self.output("raftbus quota set shop/ --keys 50 && lease=$(raftbus lease grant 1h --key-file shop.key)")
        self.follow("Back up")
        last = self.write("shop/late")
        for name in "db1", "db2", "db3":
            self.lose(name)
        self.follow("Restore")
        self.assertEqual(self.output("raftbus scan shop/ --keys-only"), "shop/greeting")
        self.assertGreater(self.write("shop/new"), last)
        self.assertIn("shop/", self.output("raftbus quota"))
        self.output("raftbus lease renew $lease --key-file shop.key")
        self.assert_serves(1, 2, 3)

    @covers("Point-in-time restore", "Restore with new node keys")
    def test_restore_to_the_moment_before_a_mistake(self) -> None:
        self.follow("Back up")
        self.write("shop/late")
        self.wait_for_archive("shop/late")
        self.output("MOMENT=$(date '+%F %T.%6N'); raftbus delete --prefix shop/")
        self.write("shop/mistake")
        self.wait_for_archive("shop/mistake")
        self.follow("Point-in-time restore", slice(1))
        self.follow("Restore", slice(3))
        self.follow("Point-in-time restore", slice(1, 2))
        self.follow("Restore", slice(4, 5))
        self.assertEqual(self.output("raftbus scan shop/ --keys-only").split(), ["shop/greeting", "shop/late"])
        self.output("now=$(date +%s) SECONDS=0; until (($(date +%s) > now)); do sleep 1; done")
        self.restore_with_new_node_keys()  # The files of the first restore are still there.
        self.assertEqual(self.output("raftbus scan shop/ --keys-only"), "shop/greeting")
        self.assert_refused("raftbus keys list --key-file keys/admin.key")
        self.assert_serves(1, 2, 3)

    @covers("Restore volume snapshots")
    def test_volume_snapshots(self) -> None:
        def stop_all_and(command: str) -> None:
            self.output(f"for n in 1 2 3; do ssh db$n 'systemctl stop raftbus && {command}'; done")
        stop_all_and("cp -a /var/lib/raftbus volume")
        self.follow("Restore volume snapshots", slice(1))
        last = self.write("shop/late")
        stop_all_and("rm -r /var/lib/raftbus && mv volume /var/lib/raftbus")
        self.follow("Restore volume snapshots")
        self.assertEqual(self.output("raftbus scan shop/ --keys-only"), "shop/greeting")
        self.assertGreater(self.write("shop/new"), last + 2**39)
        self.assert_serves(1, 2, 3)


class EtcdRunbooks(WithMembers):
    """The members m1 to m3 of `raftbus etcd` stand for those on the hosts db1 to db3."""

    REPLACE = "Replace a member"
    RECOVER = "Recover from the loss of most members"

    def deploy(self, size: int) -> list[Member]:
        self.members = self.start(*(self.member("--bcrypt-cost", "4") for _ in range(size)))
        return self.open_shell()

    def open_shell(self) -> list[Member]:
        first = self.members[0]
        eventually(lambda: all("name" in one for one in first.members().values()), "all members have started")
        place = Cluster(size=0)
        self.addCleanup(place.close)
        self.shell = self.enterContext(Reader(place))
        self.shell.succeed(f"export ETCDCTL_ENDPOINTS={first.url} ETCDCTL_COMMAND_TIMEOUT={PATIENCE}s "
                           f"ETCDCTL_DIAL_TIMEOUT={PATIENCE}s\nDATA={first.data}\n{SHELL_SETUP}")
        return self.members

    def on_loopback(self, text: str) -> str:
        for n, member in enumerate(self.members, 1):
            text = text.replace(f"http://db{n}:2379", member.url).replace(f"http://db{n}:2380", member.peer_url)
        return text.replace("/var/lib/etcd", str(self.members[0].data))

    def follow(self, heading: str, steps: slice = slice(None), compare: bool = True) -> str:
        """Returns the output of the last step."""
        for block in PROCEDURES[heading][steps]:
            code, lines = type_block(self.shell, self.on_loopback(block.text))
            printed, shown = "\n".join(lines), self.on_loopback(block.output).splitlines()
            self.assertEqual((code, missing(shown, printed) if compare else []), (0, []), f"{block}: {printed}")
        return printed

    def lose(self, member: Member) -> None:
        member.kill()
        shutil.rmtree(member.data)

    def join(self, member: Member, added: str) -> None:
        """Starts the member as the output of `etcdctl member add` describes it."""
        member.start(re.search('ETCD_INITIAL_CLUSTER="(.*)"', added)[1], ["--initial-cluster-state", "existing"])
        self.assertEqual(member.wait().value("greeting"), "hello")
        eventually(lambda: "name" in self.members[0].members()[member.peer_url], "the new member has started")
        self.follow(self.REPLACE, slice(3, 4))

    @covers("Start a cluster", "Use raftbus's commands")
    def test_the_first_start(self) -> None:
        self.members = [self.member() for _ in range(3)]
        [command] = PROCEDURES["Start a cluster"][0].commands()
        own_flags, flag, cluster = command.removeprefix("raftbus ").partition("--initial-cluster ")
        for n, member in enumerate(self.members, 1):
            flags = re.sub(r"db1|0\.0\.0\.0", f"db{n}", own_flags).replace("m1", member.name)
            flags = flags.replace("/var/lib/etcd", str(member.data))
            member.arguments = [PROGRAM, *self.on_loopback(flags + flag + cluster).split()]
        for member in self.start(*self.members):
            member.wait_for_line("ready to serve client requests")
        self.open_shell()
        self.follow("Start a cluster", slice(1, 2))
        [status] = PROCEDURES["Use raftbus's commands"]
        eventually(lambda: not missing(status.output.splitlines(),
                                       self.follow("Use raftbus's commands", compare=False)),
                   "the status shows three members without trouble")

    @covers(REPLACE, RECOVER)
    def test_the_loss_of_one_member_and_then_of_two(self) -> None:
        first, second, third = self.deploy(3)
        first.ctl("put", "greeting", "hello")
        self.lose(second)
        first.wait()
        self.join(second, self.follow(self.REPLACE, slice(3)))

        self.lose(second)
        self.lose(third)
        first.stop()
        self.follow(self.RECOVER, slice(1))
        first.start(cluster_of(*self.members), ["--force-new-cluster"])
        first.wait()
        self.follow(self.RECOVER, slice(1, 2))
        self.join(second, self.follow(self.REPLACE, slice(2, 3), compare=False))

    @covers("Manage passwords")
    def test_passwords(self) -> None:
        [member] = self.deploy(1)
        self.shell.succeed("ROOT_PASSWORD=top SHOP_PASSWORD=till")
        self.follow("Manage passwords")
        self.assertEqual(member.value("shop/greeting", "--user", "root:top"), "hello")
        self.assertIn("user name is empty", member.ctl("get", "shop/greeting", fails=True))
        self.assertIn("permission denied", member.ctl("put", "bank", "1", "--user", "shop:till", fails=True))


if __name__ == "__main__":
    unittest.main()
