# SPDX-License-Identifier: MPL-2.0
"""The packages of clients/, installed in an empty folder as a stranger would: their types, their
own tests, the programs of their pages, and the torture.

Owns: the installation and the clusters. JavaScript is skipped where npm's registry cannot be
reached, as its recipe is. RAFTBUS_CLIENT_KILLS: how many leaders the torture kills (50);
RAFTBUS_CLIENT_WRITES: how many writes it awaits before each kill (0).
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from harness import nodejs
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from client_libraries.long_count_proxy import long_count_proxy
from client_libraries.lossy_proxy import lossy_proxy
from user_machine.machines import with_machine
from observability.metrics_test import figure
from process.configuration_test import ENCODINGS
from process.names_test import machines
from harness.namespaces import WORKSTATION
from client_libraries.recipes_test import LIMIT
from client_libraries.scenarios import Program, QueueScenarios, Scenarios
from harness.secure import SecureCluster
from client_libraries.shrinking_proxy import shrinking_proxy
from client_libraries.torture import torture

BUILT = shutil.ignore_patterns("node_modules", "dist", "build", "*.tgz", "*.egg-info", ".*_cache")
VERSION = re.search(r"project\(raftbus VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
LICENCE = (ROOT / "LICENSE").read_text()
RECIPES = "clients/examples/coordination"


class Package(Scenarios):
    """What is asked of each package. It is copied to `source`, and installed in `app`."""

    FOLDER = None  # in clients/, if it is not NAME

    @classmethod
    def setUpClass(cls):
        cls.set_up_package()
        cls.start_during_a_long_election()

    @classmethod
    def set_up_package(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.source = shutil.copytree(ROOT / "clients" / (cls.FOLDER or cls.NAME), folder / "source",
                                     ignore=BUILT)
        cls.app = shutil.copytree(cls.source / "tests", folder / "app")
        shutil.copy(ROOT / "docs/protocol-vectors.json", cls.app)
        cls.environment = {**os.environ, "RAFTBUS_KEY": "", "XDG_CONFIG_HOME": str(folder)}
        page = (ROOT / "docs/clients" / cls.PAGE).read_text()
        page += "".join(readme.read_text() for readme in cls.source.glob("README.md"))
        cls.examples = {}  # file: what it prints
        blocks = re.findall(rf"```{cls.NAME}\n(.*?)```\s*(?:```text\n(.*?)```)?", page, re.DOTALL)
        for number, (code, output) in enumerate(blocks):
            (cls.app / f"example{number}.{cls.SUFFIX}").write_text(code)
            cls.examples[f"example{number}.{cls.SUFFIX}"] = output
        cls.install()

    @classmethod
    def start_during_a_long_election(cls):
        """The first example waits beyond the usual default timeout, while the other tests run."""
        command = cls.command(f"example0.{cls.SUFFIX}")
        cluster = cls.enterClassContext(Cluster(options=["--lease-duration", "15s"]))
        eventually(lambda: cluster.ask(1, "ELECT")["ok"], "a node leads")
        cluster.node(cluster.wait_until_ready()).kill()
        endpoints = ",".join(node.client for node in cluster.nodes.values())
        cls.waiting = cls.enterClassContext(subprocess.Popen(
            command, cwd=cls.app, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
            env={**cls.environment, "RAFTBUS_ENDPOINTS": endpoints, "RAFTBUS_KEY": "none"}))
        cls.addClassCleanup(cls.waiting.kill)

    @classmethod
    def call(cls, *command, folder=None, **variables):
        done = subprocess.run(command, cwd=folder or cls.app, env={**cls.environment, **variables},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=LIMIT, check=False)
        assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    @classmethod
    def command(cls, file):
        """What runs this file of `app`."""
        return [cls.RUNNER, file]

    def start_cluster(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_until_ready()
        return [node.client for node in cluster.nodes.values()]

    def test_its_own_tests(self):
        endpoints = self.start_cluster()
        with lossy_proxy(endpoints[0], self.app / "proxy.key") as proxy:
            self.call(*self.command(f"client_test.{self.SUFFIX}"), LOSSY_PROXY=proxy,
                      RAFTBUS_ENDPOINTS=",".join(endpoints))

    def test_traces_show_its_name_and_process(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            endpoint, command = cluster.node(1).client, self.command(f"name_test.{self.SUFFIX}")
            self.call(*command, RAFTBUS_ENDPOINTS=endpoint)
            pid = int(cluster.ask(1, "GET", key="named/default")["value"])
            trace = subprocess.check_output([PROGRAM, "trace", "last", "10m", "--prefix", "named/", "--type", "Set",
                                             "-o", "json", "-e", endpoint, "-t", "20s"], text=True)
        senders = {mark["text"].split()[1]: (mark["program"], mark["pid"])
                   for mark in map(json.loads, trace.splitlines())}
        self.assertEqual(senders, {"named/default": (pathlib.Path(command[-1]).name, pid),
                                   "named/chosen": ("billing", pid)})

    def test_lowered_limits(self):
        with Cluster(1) as cluster, shrinking_proxy(cluster) as proxy:
            cluster.wait_until_ready()
            self.call(*self.command(f"limits_test.{self.SUFFIX}"), SHRINKING_PROXY=proxy,
                      RAFTBUS_ENDPOINTS=cluster.node(1).client)

    def test_a_machine_runs_a_command_whose_reply_is_lost_and_a_slow_query_once(self):
        with with_machine(Cluster(1)) as cluster, lossy_proxy(
                cluster.node(1).client, self.app / "machine.key", expects_parcels=False) as proxy:
            cluster.wait_until_ready()
            self.call(*self.command(f"machine_test.{self.SUFFIX}"), RAFTBUS_ENDPOINTS=proxy,
                      RAFTBUS_KEY=self.app / "machine.key")
            self.assertEqual(cluster.node(1).log.read_text().count("a slow query begins"), 1)

    def test_vectors(self):
        self.call(*self.command(f"vectors_test.{self.SUFFIX}"),
                  RAFTBUS_ENDPOINTS=",".join(self.start_cluster()))

    def test_the_programs_of_its_page_print_what_it_shows(self):
        endpoints = ",".join(self.start_cluster())
        self.assertTrue(self.examples)
        for file, output in self.examples.items():
            done = self.call(*self.command(file), RAFTBUS_ENDPOINTS=endpoints, RAFTBUS_KEY="none")
            self.assertEqual((done.stdout, done.stderr), (output, ""))

    def test_it_finds_its_key_and_tells_of_a_revocation(self):
        with SecureCluster(1) as cluster:
            endpoint, first = cluster.node(1).client, f"example0.{self.SUFFIX}"
            cluster.add("app", "--write", "")
            usual = cluster.directory / "raftbus/keys" / endpoint.removeprefix("tcp://")
            usual.parent.mkdir(parents=True)
            usual.write_text(pathlib.Path(cluster.file("app")).read_text(), "utf-16", newline="\r\n")  # as on Windows
            self.call(*self.command(first), RAFTBUS_ENDPOINTS=endpoint,
                      XDG_CONFIG_HOME=cluster.directory)
            cluster.cli("keys", "revoke", "app")
            with self.assertRaisesRegex(AssertionError, "the credential of app was revoked"):
                self.call(*self.command(first), RAFTBUS_ENDPOINTS=endpoint, RAFTBUS_KEY=usual)

    def test_it_tries_each_address_of_a_name(self):
        with machines() as site:
            network, program = site.network, self.command(f"example0.{self.SUFFIX}")
            network.publish("six", network.ipv6("db1"))
            site.start("six")
            for name in "six", "db1":  # The node does not listen on the IPv4 address of db1.
                self.call(*network.on(WORKSTATION), "env", "-C", self.app, *program,
                          RAFTBUS_ENDPOINTS=f"{name}:7238", RAFTBUS_KEY="none")

    def test_with_the_default_timeout_a_call_outlasts_an_election(self):
        output, _ = self.waiting.communicate(timeout=LIMIT)
        self.assertEqual((self.waiting.returncode, output), (0, self.examples[f"example0.{self.SUFFIX}"]))

    def test_torture(self):
        print(torture(self.command(f"torture.{self.SUFFIX}"), cwd=self.app, env=self.environment))


class ScriptPackage(Package, QueueScenarios):
    """What is asked of the packages for Python and JavaScript in addition."""

    def test_usage(self):
        with SecureCluster(1) as cluster:
            plain = f"ipc://{cluster.directory}/plain"
            cluster.node(1).options += ["--plain-client", plain]
            cluster.restart(1)
            cluster.done(1, "KEYS")
            self.call(*self.command(f"usage_test.{self.SUFFIX}"), RAFTBUS_KEY=cluster.key_file,
                      RAFTBUS_ENDPOINTS=cluster.node(1).client, PLAIN_ENDPOINT=plain)

    def test_a_key_file_is_read_as_the_program_reads_it(self):
        (self.app / f"keys.{self.SUFFIX}").write_text({
            "py": "import sys, raftbus\nfor path in sys.argv[1:]:\n    try:\n"
                  "        with raftbus.SyncClient(key=path, timeout=30) as client:\n"
                  "            client.noop()\n        print('ok')\n"
                  "    except ValueError as error:\n        print(error)\n",
            "mjs": "import { Client } from 'raftbus';\nfor (const key of process.argv.slice(2)) {\n  try {\n"
                   "    using client = new Client({ key, timeoutMs: 30_000 });\n"
                   "    await client.noop();\n    console.log('ok');\n"
                   "  } catch (error) {\n    console.log(error.message);\n  }\n}\n"}[self.SUFFIX])
        with SecureCluster(1) as cluster:
            text = cluster.key_file.read_text()
            valid = [*(encode("# café 😀\n" + text) for encode in ENCODINGS.values()),
                     *(f"\ufeff{text}".encode(encoding) for encoding in ("utf-8", "utf-16-be", "utf-32-be")),
                     text.replace("\n", "\n\ufeff").encode(), text.replace(" ", "\t").encode(),
                     f"# café\n  {text}".encode("latin-1")]
            invalid = [text.encode("utf-16-le"), text.encode("utf-32-be"), f"{text}\0".encode(),
                       f"{text}\0".encode("utf-16"), text.encode("utf-16")[:-1], text.encode("utf-32") + b"\xff" * 4,
                       f"{text}\ud83d".encode("utf-16", "surrogatepass"), text.replace("secret ", "secret é").encode(),
                       text.replace("public", "püblic").encode(), 2 * text.encode(), text.encode() + b"\n" * (1 << 20)]
            files = [cluster.file(f"variant{number}") for number in range(len(valid + invalid))]
            for file, content in zip(files, valid + invalid):
                file.write_bytes(content)
            outcomes = self.call(*self.command(f"keys.{self.SUFFIX}"), *files,
                                 RAFTBUS_ENDPOINTS=cluster.node(1).client).stdout.splitlines()
            self.assertEqual(outcomes[:len(valid)], ["ok"] * len(valid))
            for file in files[:len(valid)]:
                cluster.cli("no-op", key=file)
            for file, outcome in zip(files[len(valid):], outcomes[len(valid):], strict=True):
                self.assertIn("cannot use the key file", outcome)
                self.assertIn(outcome, cluster.cli("no-op", key=file, exits=2))

    def test_the_narrowest_permission_for_a_lock_covers_its_queue(self):
        (self.app / f"locks.{self.SUFFIX}").write_text({
            "py": "import sys, raftbus\nwith raftbus.SyncClient(timeout=30) as client:\n"
                  "    with client.lock(sys.argv[1]):\n        pass\n",
            "mjs": "import { Client } from 'raftbus';\nusing client = new Client({ timeoutMs: 30_000 });\n"
                   "await client.lock(process.argv[2], () => {});\n"}[self.SUFFIX])
        with SecureCluster(1) as cluster:
            cluster.add("app", "--write", "lock/job")
            command = self.command(f"locks.{self.SUFFIX}")
            variables = {"RAFTBUS_ENDPOINTS": cluster.node(1).client, "RAFTBUS_KEY": cluster.file("app")}
            self.call(*command, "job", **variables)
            with self.assertRaisesRegex(AssertionError, "UNAUTHORIZED.*raftbus keys grant app --lock"):
                self.call(*command, "other", **variables)

    def test_elections_and_local_copies(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            cluster.wait_for_version()
            self.call(*self.command(f"patterns_test.{self.SUFFIX}"), RAFTBUS_ENDPOINTS=cluster.node(1).client)

    def test_registrations_connection_states_and_the_test_kit(self):
        self.call(*self.command(f"services_test.{self.SUFFIX}"), RAFTBUS_BIN=PROGRAM)

    def test_the_page_on_testing(self):
        page = (ROOT / "docs/clients/testing.md").read_text()
        file = self.app / f"page_test.{self.SUFFIX}"
        file.write_text("".join(re.findall(rf"```{self.NAME}\n(.*?)```", page, re.DOTALL)))
        runner = {"py": ("/usr/bin/python3", "-m", "pytest"), "mjs": ("node", "--test")}[self.SUFFIX]
        self.assertRegex(self.call(*runner, file, RAFTBUS_BIN=PROGRAM).stdout, "5 passed|pass 1")

    def test_slow_acquisition_and_release(self):
        """A scenario: write once, print `ready`, and pause. Take the lock `job` with a TTL of 3 s,
        print its state, and pause. Print the outcome of its release."""
        cluster, endpoint = self.one_node()
        with self.scenario(endpoint) as program:
            program.expect("ready")
            for result in "held", "ok":
                cluster.node(1).pause()
                program.resume()
                time.sleep(3.5)  # The request waits for longer than the TTL.
                cluster.node(1).resume()
                program.expect(result)

    def test_a_refused_registration_keeps_its_lease(self):
        """The scenario `registration`: register the key `web/a` with the value `up` and a TTL of 600 s, print `ready`,
        and pause. Close the registration, and print `closed`."""
        def count(op, code="OK"):
            return figure(self.cluster.node(1), f'request_duration_seconds_count{{op="{op}",code="{code}"}}')

        def exhaust_quota():
            self.raw.done("QUOTA", prefix="web/", keys_max=1)
            self.raw.done("TXN", then=[{"op": "DELETE", "key": "web/a"}, {"op": "SET", "key": "web/b", "value": ""}])

        def withdraw_permission():
            self.cluster.cli("keys", "grant", "web", "--read", "web/", "--replace")
            self.raw.done("DELETE", key="web/a")

        self.start_node(SecureCluster)
        self.cluster.add("web", "--write", "web/")
        program = self.start_program(Program, "registration", key_file=self.cluster.file("web"))
        program.expect("ready")
        for refuse, code, permit in ((exhaust_quota, "QUOTA_EXCEEDED", "delete web/b"),
                                     (withdraw_permission, "UNAUTHORIZED", "keys grant web --write web/")):
            refuse()
            # A request that is refused on arrival has no op.
            eventually(lambda code=code: count("SET", code) + count("none", code) >= 2, "the second refusal")
            self.cluster.cli(*permit.split())
            eventually(lambda: self.raw.done("GET", key="web/a")["found"], "the key is back")
            self.assertEqual((count("LEASE"), count("REVOKE")), (1, 0))
        program.resume()
        program.expect("closed")
        self.assertEqual((self.raw.scan_all(b"web/"), self.raw.done("LEASES")["leases"]), ([], []))

    def test_a_registration_outlasts_a_restore(self):
        """The scenario `registration`. The backup has the key with another program's value and lease."""
        def command(cluster, *words):
            self.call(PROGRAM, *words, "-e", cluster.node(1).client, "-t", "60s", RAFTBUS_KEY="none")

        (old, endpoint), new = self.one_node(), self.unstarted_cluster(1)
        old.ask(1, "SET", key="web/a", value="former", lease=old.ask(1, "LEASE", ttl_ms=600_000)["lease"])
        command(old, "backup", backup := old.directory / "backup.rbb")
        with self.scenario(endpoint, new.node(1).client, name="registration") as program:
            program.expect("ready")
            old.node(1).kill()
            command(self.form(new), "restore", backup, "--successor")
            eventually(lambda: new.ask(1, "GET", key="web/a").get("value") == b"up", "the key is written again")
            program.resume()
            program.expect("closed")
        self.assertFalse(new.ask(1, "GET", key="web/a")["found"])

    def test_a_long_count_is_restarted_only_once(self):
        (self.app / f"count.{self.SUFFIX}").write_text({
            "py": "import raftbus\nwith raftbus.SyncClient(timeout=100) as client:\n    client.count('')\n",
            "mjs": "import { Client } from 'raftbus';\nconst client = new Client({ timeoutMs: 100_000 });\n"
                   "await client.count({ prefix: '' });\nawait client.close();\n"}[self.SUFFIX])
        with long_count_proxy() as (proxy, timed_out):
            self.call(*self.command(f"count.{self.SUFFIX}"), RAFTBUS_ENDPOINTS=proxy, RAFTBUS_KEY="none")
            self.assertEqual(len(timed_out), 1)

    def repository(self, *paths):
        """The URL of a new git repository with these files and folders of the tree."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path in ".gitignore", "LICENSE", "README.md", *paths:
            if (ROOT / path).is_dir():
                shutil.copytree(ROOT / path, top / path, symlinks=True, ignore=BUILT)
            else:
                shutil.copy(ROOT / path, top)
        git = "git", "-c", "user.name=test", "-c", "user.email=test@localhost"
        for words in ["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "test"]:
            self.call(*git, *words, folder=top)
        return f"git+file://{top}"

    def check_installation(self, folder):
        """Runs the README's program in a folder where only the package is installed."""
        program, output = list(self.examples.items())[-1]
        shutil.copy(self.app / program, folder)
        done = self.call(self.RUNNER, program, folder=folder, RAFTBUS_KEY="none",
                         RAFTBUS_ENDPOINTS=",".join(self.start_cluster()))
        self.assertEqual(done.stdout, output)


class Python(ScriptPackage, unittest.TestCase):
    NAME, PAGE, SUFFIX, RUNNER = "python", "python.md", "py", sys.executable
    INSTALL = ("/usr/bin/python3", "-m", "pip", "install", "--no-index", "--no-build-isolation",
               "--no-deps", "--target")

    @classmethod
    def install(cls):
        cls.call(*cls.INSTALL, cls.app, cls.source)
        cls.recipes = [shutil.copy(file, cls.app) for file in (ROOT / RECIPES).glob("*.py")]

    def test_the_page_links_to_every_recipe(self):
        linked = re.findall(rf"{RECIPES}/([\w.]+)", (ROOT / "docs/clients/coordination.md").read_text())
        self.assertCountEqual(linked, map(os.path.basename, self.recipes))

    def test_the_plugin_loads_by_its_name_with_and_without_an_installation(self):
        option = re.search(r"`pytest (-p \S+)`", (ROOT / "docs/clients/testing.md").read_text())[1].split()
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(self.app / "raftbus", folder / "raftbus")
        for place in folder, self.app:
            listed = self.call("/usr/bin/python3", "-m", "pytest", *option, "--fixtures", folder, folder=place)
            self.assertIn("raftbus_cluster", listed.stdout)

    def test_the_recipes_of_etcd(self):
        self.call(*self.command("concurrency_test.py"), RAFTBUS_BIN=PROGRAM)

    def test_it_installs_from_a_git_url_with_readme_licence_and_version(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        url = self.repository("clients/python")
        self.call(*self.INSTALL, folder, f"{url}#subdirectory=clients/python")
        self.check_installation(folder)
        metadata = folder / f"raftbus-{VERSION}.dist-info"
        self.assertIn((self.source / "README.md").read_text(), (metadata / "METADATA").read_text())
        self.assertEqual([path.read_text() for path in metadata.rglob("LICENSE")], [LICENCE])

    def test_it_builds_without_a_warning(self):
        source = shutil.copytree(self.source, self.app / "fresh", ignore=BUILT)
        built = self.call("/usr/bin/python3", "-c", "from setuptools import build_meta; build_meta.build_wheel('.')",
                          folder=source)
        self.assertNotRegex(built.stdout + built.stderr, r"\wWarning")

    def test_types(self):
        self.assertTrue((self.app / "raftbus/py.typed").exists())
        self.call("/usr/bin/mypy", "--strict", "--config-file", self.source / "pyproject.toml",
                  "--cache-dir", os.devnull, "raftbus", *self.examples, *self.recipes)


class JavaScript(ScriptPackage, unittest.TestCase):
    NAME, PAGE, SUFFIX, RUNNER = "js", "javascript.md", "mjs", "node"

    @classmethod
    def install(cls):
        nodejs.install(cls.source)
        nodejs.npm(cls.source, "pack")
        cls.tarball, = cls.source.glob("*.tgz")
        nodejs.npm(cls.app, "install", "--ignore-scripts", cls.tarball)
        # V8 would let its young heap grow for a while, which the torture could take for a leak.
        cls.environment["NODE_OPTIONS"] = "--max-semi-space-size=4"

    def test_the_package_has_readme_licence_and_version(self):
        package = self.app / "node_modules/raftbus"
        self.assertTrue((package / "README.md").exists())
        self.assertEqual((package / "LICENSE").read_text(), LICENCE)
        done = self.call("node", "-e", 'import("raftbus").then((m) => console.log(m.version))')
        self.assertEqual(done.stdout.strip(), VERSION)
        own, top = (json.loads((path / "package.json").read_text()) for path in (package, ROOT))
        self.assertEqual(own["version"], VERSION)
        for field in "name", "version", "license", "engines", "dependencies", "devDependencies":
            self.assertEqual(top[field], own[field], field)

    def new_folder(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def latest_npm(self):
        return nodejs.install(self.new_folder(), "npm") / "npm"

    def git_arguments(self):
        """The arguments of the page's npm command for a git URL, with that of a new repository."""
        page = (ROOT / "docs/clients" / self.PAGE).read_text()
        command = re.search(r"`npm (install [^`]*)git\+URL`", page)
        return [*command[1].split(), self.repository("package.json", "clients/js")]

    def check_as_a_user(self, npm, *arguments):
        """Installs the package in an empty folder, and runs and type-checks the page's programs there."""
        folder = self.new_folder()
        nodejs.npm(folder, *arguments, program=npm)
        endpoints = ",".join(self.start_cluster())
        for file, output in self.examples.items():
            shutil.copy(self.app / file, folder)
            done = self.call("node", file, folder=folder, RAFTBUS_ENDPOINTS=endpoints, RAFTBUS_KEY="none")
            self.assertEqual((done.stdout, done.stderr), (output, ""))
        nodejs.npm(folder, "install", "--save-dev", nodejs.pinned("typescript"), nodejs.pinned("@types/node"),
                   program=npm)
        shutil.copy(self.app / "types_test.mts", folder)
        self.call(folder / "node_modules/.bin/tsc", "--strict", "--noEmit", "--allowJs", "--checkJs",
                  "--module", "nodenext", "types_test.mts", *self.examples, folder=folder)

    def test_the_npm_of_node_installs_it_from_a_tarball(self):
        self.check_as_a_user("npm", "install", self.tarball)

    def test_the_npm_of_node_installs_it_from_a_git_url(self):
        self.check_as_a_user("npm", *self.git_arguments())

    def test_the_latest_npm_installs_it_from_a_tarball(self):
        self.check_as_a_user(self.latest_npm(), "install", self.tarball)

    def test_the_latest_npm_installs_it_from_a_git_url(self):
        self.check_as_a_user(self.latest_npm(), *self.git_arguments())


if __name__ == "__main__":
    unittest.main()
