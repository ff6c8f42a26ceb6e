# SPDX-License-Identifier: MPL-2.0
"""The machines of docs/examples and of the tutorial, built outside the checkout against the installed library.

RAFTBUS_FETCH=1 builds the examples with FetchContent instead, from the last commit of the checkout. That
build is unoptimized, to save time.
"""

import concurrent.futures
import os
import pathlib
import re
import shlex
import shutil
import tempfile
import threading
import unittest

from harness.cluster import PROGRAM, ROOT, Cluster, eventually, free_ports
from user_machine.machines import MachineClient, run, with_machine
from manual.pages import blocks_of
from manual.reader import Reader
from raft.snapshot_test import SMALL

BUILD_SECONDS = 600


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.prefix = cls.folder / "prefix"
        run("cmake", "--install", os.path.dirname(PROGRAM), "--component", "machine", "--prefix", cls.prefix)

    def build(self, example):
        source = shutil.copytree(ROOT / "docs/examples" / example, self.folder / example)
        fetch = os.environ.get("RAFTBUS_FETCH")
        origin = ([f"-DRAFTBUS_GIT={ROOT.as_uri()}", "-DCMAKE_BUILD_TYPE=None"] if fetch
                  else [f"-DCMAKE_PREFIX_PATH={self.prefix}"])
        run("cmake", "-S", source, "-B", source / "build", "-G", "Ninja", "-DCMAKE_CXX_FLAGS=-Wall -Wextra", *origin)
        run("cmake", "--build", source / "build", "-j", "2", seconds=BUILD_SECONDS * (10 if fetch else 1))
        return source / "build" / example


class Examples(Installed):
    def test_the_package_has_two_headers_of_standard_types(self):
        headers = sorted(path for path in (self.prefix / "include").rglob("*") if not path.is_dir())
        self.assertEqual([header.name for header in headers], ["machine.hpp", "node.hpp"])
        for header in headers:
            self.assertFalse(header.is_symlink())
            for included in re.findall("#include (.*)", header.read_text()):
                self.assertRegex(included, r"^<(\w+|raftbus/machine\.hpp)>$")

    def test_the_bank_neither_loses_nor_doubles_a_transfer(self):
        bank = self.build("bank")
        run(bank, "sim", "--seeds", "1..4", "--duration", "5s")
        cluster = self.enterContext(with_machine(Cluster(options=SMALL), bank))
        client = MachineClient(cluster)
        client.apply("deposit vault 1000000")
        transfers, stop = dict.fromkeys(["ada", "bob", "eve"], 0), threading.Event()

        def transfer_to(name):
            teller = MachineClient(cluster)
            while not stop.is_set():
                self.assertEqual(teller.apply(f"transfer vault {name} 1"), "ok")
                transfers[name] += 1

        def wait_for_transfers():
            before = min(transfers.values())
            eventually(lambda: min(transfers.values()) > before + 10, "transfers continue", seconds=60)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            tellers = [pool.submit(transfer_to, name) for name in transfers]
            try:
                for _ in range(3):
                    wait_for_transfers()
                    cluster.node(cluster.wait_for_leader()).kill()
                    wait_for_transfers()
                    cluster.start()
                self.install_a_snapshot(cluster, wait_for_transfers)
            finally:
                stop.set()
            for teller in tellers:
                teller.result()

        balances = {**transfers, "vault": 1000000 - sum(transfers.values())}
        cluster.wait_until_equal()
        for number in cluster.nodes:
            self.assertEqual({name: int(cluster.ask(number, "QUERY", value=name, consistency="local")["value"])
                              for name in balances}, balances)
        backup = cluster.directory / "bank.rbb"
        run(bank, "backup", backup, cluster=cluster)
        client.apply("transfer vault ada 1000")
        with with_machine(Cluster(1), bank) as new:
            new.wait_until_ready()
            run(bank, "restore", backup, cluster=new)
            self.assertEqual({name: int(run(bank, "query", name, cluster=new)) for name in balances}, balances)

    def test_the_job_queue_hands_out_a_job_again_after_its_claim_has_expired(self):
        jobs = self.build("jobs")
        self.assertNotIn("warning", run(jobs, "sim", "--seeds", "1..2", "--duration", "5s", "--timer-since", 2))
        cluster = self.enterContext(with_machine(Cluster(1), jobs))
        client, worker = MachineClient(cluster), self.enterContext(cluster.client(1))
        worker.done("WATCH", key="machine/ready")
        self.assertEqual(client.apply("add resize a.png"), "1")
        self.assertEqual(worker.receive()["value"], b"1")
        self.assertEqual(client.apply("claim 1"), "1 resize a.png")
        self.assertEqual(worker.receive()["value"], b"1", "the claim expires without any command")
        self.assertEqual(client.query("counts"), "1 ready, 0 claimed, 0 finished")
        self.assertEqual(client.apply("claim 600"), "1 resize a.png")
        self.assertEqual(client.apply("claim 600"), "no job is ready")
        self.assertEqual(client.apply("finish 1"), "finished")
        self.assertEqual(client.query("counts"), "0 ready, 0 claimed, 1 finished")
        for image in '3 1 1700 2 0 "4 a" 3 0 "b"', '3 1 2 0 "4 a" 3 0 "b"':  # These are versions 1 and 2.
            self.assertFalse(cluster.ask(1, "LOAD", offset=0, value=image, image_bytes=len(image))["rejected"])
            self.assertEqual(client.query("counts"), "2 ready, 0 claimed, 1 finished")
            self.assertEqual([client.apply("claim 600") for _ in range(2)], ["2 4 a", "3 b"])

    def install_a_snapshot(self, cluster, wait_for_transfers):
        lost = cluster.node(cluster.others(cluster.wait_until_ready())[0])
        lost.kill()
        wait_for_transfers()
        for number in cluster.others(lost.number):
            with cluster.client(number) as client:
                client.ask_all([("SET", {"key": "filler", "value": os.urandom(1000)})] * 1000)
                client.done("SNAPSHOT")
        for number in cluster.others(lost.number):  # A node also keeps recent entries in memory.
            cluster.node(number).kill()
            cluster.start(number)
            wait_for_transfers()
        cluster.start(lost.number)
        eventually(lambda: "installed a snapshot" in lost.log.read_text(), lost.log_tail)
        wait_for_transfers()


class Tutorial(Installed):
    def test_it_leads_from_an_empty_folder_to_a_cluster(self):
        cluster = Cluster()
        self.addCleanup(cluster.close)
        reader = self.enterContext(Reader(cluster))
        reader.patience, reader.varying = BUILD_SECONDS, re.compile(r"\d[\d,.]*")
        port, folder = free_ports(30), cluster.directory / "empty"
        endpoints = ",".join(f"127.0.0.1:{port + 10 * i}" for i in range(3))
        reader.succeed(f"mkdir empty && cd empty && export CMAKE_PREFIX_PATH={self.prefix} RAFTBUS_PORT={port} "
                       f"RAFTBUS_HOME=$HOME/home RAFTBUS_ENDPOINTS={endpoints} RAFTBUS_KEY=none")
        reader.succeed(f"ln -s {shlex.quote(str(ROOT))} ~/raftbus")
        self.addCleanup(reader.enter, "~/raftbus/launch/cluster.sh down")
        for block in blocks_of("docs/start/tutorials/machine.md"):
            if block.language in ("cmake", "cpp"):
                file = folder / block.text.split()[1]
                file.write_text(block.text)
            elif block.language == "diff":
                lines = block.text.splitlines(keepends=True)
                old, new = ("".join(line[1:] for line in lines if line[0] != sign) for sign in "+-")
                self.assertIn(old, file.read_text())
                file.write_text(file.read_text().replace(old, new))
            elif block.language == "console":
                for command, shown in block.steps():
                    reader.expect(command.replace("1..100", "1..2 --duration 5s"), shown)


if __name__ == "__main__":
    unittest.main()
