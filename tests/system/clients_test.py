# SPDX-License-Identifier: MPL-2.0
"""The packages of clients/, installed in an empty folder as a stranger would: their types, their
own tests, the programs of their pages, and the torture.

Owns: the installation and the clusters. JavaScript is skipped where npm's registry cannot be
reached, as its recipe is. RAFTBUS_CLIENT_KILLS: how many leaders the torture kills (50);
RAFTBUS_CLIENT_WRITES: how many writes it awaits before each kill (0).
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from cluster import ROOT, Cluster
from lossy_proxy import lossy_proxy
from recipes_test import LIMIT, NO_REGISTRY
from secure import SecureCluster
from shrinking_proxy import shrinking_proxy
from torture import torture

BUILT = shutil.ignore_patterns("node_modules", "dist", "build", "*.tgz", "*.egg-info", ".*_cache")


class Package:
    """What is asked of each package. It is copied to `source`, and installed in `app`."""

    FOLDER = None  # in clients/, if it is not NAME

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.source = shutil.copytree(ROOT / "clients" / (cls.FOLDER or cls.NAME), folder / "source",
                                     ignore=BUILT)
        cls.app = shutil.copytree(cls.source / "tests", folder / "app")
        shutil.copy(ROOT / "docs/protocol-vectors.json", cls.app)
        cls.environment = {**os.environ, "RAFTBUS_KEY": "", "XDG_CONFIG_HOME": str(folder)}
        page = (ROOT / "docs/clients" / cls.PAGE).read_text()
        cls.examples = {}  # file: what it prints
        blocks = re.findall(rf"```{cls.NAME}\n(.*?)```\s*(?:```text\n(.*?)```)?", page, re.DOTALL)
        for number, (code, output) in enumerate(blocks):
            (cls.app / f"example{number}.{cls.SUFFIX}").write_text(code)
            cls.examples[f"example{number}.{cls.SUFFIX}"] = output
        cls.install()

    @classmethod
    def call(cls, *command, folder=None, **variables):
        done = subprocess.run(command, cwd=folder or cls.app, env={**cls.environment, **variables},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=LIMIT, check=False)
        if done.returncode and command[0] == "npm" and (why := NO_REGISTRY.search(done.stderr)):
            raise unittest.SkipTest(f"npm's registry cannot be reached: {why[1]}")
        assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    def command(self, file):
        """What runs this file of `app`."""
        return [self.RUNNER, file]

    def start_cluster(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_until_ready()
        return [node.client for node in cluster.nodes.values()]

    def test_its_own_tests(self):
        endpoints = self.start_cluster()
        with lossy_proxy(endpoints[0], self.app / "proxy.key") as proxy:
            self.call(*self.command(f"client_test.{self.SUFFIX}"), LOSSY_PROXY=proxy,
                      RAFTBUS_ENDPOINTS=",".join(endpoints))

    def test_lowered_limits(self):
        with Cluster(1) as cluster, shrinking_proxy(cluster) as proxy:
            cluster.wait_until_ready()
            self.call(*self.command(f"limits_test.{self.SUFFIX}"), SHRINKING_PROXY=proxy,
                      RAFTBUS_ENDPOINTS=cluster.node(1).client)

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
            usual.symlink_to(cluster.file("app"))
            self.call(*self.command(first), RAFTBUS_ENDPOINTS=endpoint,
                      XDG_CONFIG_HOME=cluster.directory)
            cluster.cli("keys", "revoke", "app")
            with self.assertRaisesRegex(AssertionError, "the key of app was revoked"):
                self.call(*self.command(first), RAFTBUS_ENDPOINTS=endpoint, RAFTBUS_KEY=usual)

    def test_torture(self):
        print(torture(self.command(f"torture.{self.SUFFIX}"), cwd=self.app, env=self.environment))


class Python(Package, unittest.TestCase):
    NAME, PAGE, SUFFIX, RUNNER = "python", "python.md", "py", sys.executable

    @classmethod
    def install(cls):
        cls.call("/usr/bin/python3", "-m", "pip", "install", "--no-index", "--no-build-isolation",
                 "--no-deps", "--target", cls.app, cls.source)
        page = (ROOT / "docs/clients/coordination.md").read_text()
        cls.recipes = dict(re.findall(r"```python\n# (\w+\.py)\n(.*?)```", page, re.DOTALL))
        for file, code in cls.recipes.items():
            (cls.app / file).write_text(code)

    def test_the_recipes_of_etcd(self):
        self.call(*self.command("concurrency_test.py"),
                  RAFTBUS_ENDPOINTS=",".join(self.start_cluster()))

    def test_types(self):
        self.assertTrue((self.app / "raftbus/py.typed").exists())
        self.call("/usr/bin/mypy", "--strict", "--config-file", self.source / "pyproject.toml",
                  "--cache-dir", os.devnull, "raftbus", *self.examples, *self.recipes)


class JavaScript(Package, unittest.TestCase):
    NAME, PAGE, SUFFIX, RUNNER = "js", "javascript.md", "mjs", "node"

    @classmethod
    def install(cls):
        # zeromq brings its binaries; its install script would only compile what is missing.
        install = ("npm", "install", "--prefix", ".", "--ignore-scripts", "--no-audit", "--no-fund",
                   "--prefer-offline", "--fetch-retries=1")
        cls.call(*install, folder=cls.source)
        cls.call("npm", "pack", folder=cls.source)
        cls.call(*install, *cls.source.glob("*.tgz"))
        # V8 would let its young heap grow for a while, which the torture could take for a leak.
        cls.environment["NODE_OPTIONS"] = "--max-semi-space-size=4"

    def test_types(self):
        modules = self.source / "node_modules"
        self.call(modules / ".bin/tsc", "--strict", "--noEmit", "--allowJs", "--checkJs",
                  "--skipLibCheck", "--module", "node16", "--lib", "es2022",
                  "--typeRoots", modules / "@types", *self.examples)


if __name__ == "__main__":
    unittest.main()
