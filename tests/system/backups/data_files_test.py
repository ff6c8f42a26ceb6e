# SPDX-License-Identifier: MPL-2.0
"""Data files as people and other tools save them: the result is that of the clean file, or the
message names the cause."""

import base64
import contextlib
import gzip
import importlib.util
import json
import pathlib
import subprocess
import tempfile
import unittest
from typing import Any, Iterator

from harness.cluster import PROGRAM, ROOT, Cluster

DUMPS = ROOT / "tests/system/dumps"
LINES = [{"key": "a", "value": "grün 😀"}, {"key": "b}", "value": "plain"}, {"key": "c", "value": "7"}]
KEYS = {line["key"].encode(): line["value"].encode() for line in LINES}
WIDE_ENCODINGS = "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"


def saved_forms(values: list[Any]) -> Iterator[tuple[str, bytes]]:
    text = "".join(json.dumps(value, ensure_ascii=False) + "\n" for value in values)
    yield "byte order marks", "".join("\ufeff" + line for line in text.splitlines(True)).encode()
    yield "CRLF and blank lines", (" \n" + text).replace("\n", "\r\n\t\r\n").encode()
    yield "no last line break", text.rstrip().encode()
    yield "indented", "\n".join(json.dumps(value, indent=2) for value in values).encode()
    for encoding in WIDE_ENCODINGS:
        yield encoding, ("\ufeff" + text).replace("\n", "\r\n").encode(encoding)


def rdb(key: bytes, auxiliary: bytes = b"") -> bytes:
    """A dump of one key, without a checksum."""
    flag = b"\xfa%c%s\xc0\x01" % (len(auxiliary), auxiliary) if auxiliary else b""
    return b"REDIS0011" + flag + b"\0%c%s\x01v\xff" % (len(key), key) + bytes(8)


class DataFiles(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cluster = cls.enterClassContext(Cluster(1, ["--archive", str(cls.home / "archive")]))
        cls.cluster.wait_until_ready()
        cls.client = cls.enterClassContext(cls.cluster.client(1))
        cls.cluster.wait_for_version()

    def command(self, *words: object) -> list[str]:
        endpoints = [] if words[0] == "trace" else ["-e", self.cluster.node(1).client]
        return [PROGRAM, *map(str, words), *endpoints]

    def outcome(self, data: bytes, *words: object, exits: int = 0) -> tuple[dict[bytes, bytes], str]:
        """Runs the command on an empty cluster, and returns the keys and the command's stderr."""
        self.client.done("DELETE", prefix=b"")
        done = subprocess.run(self.command(*words), input=data, capture_output=True, timeout=120, check=False)
        self.assertEqual(done.returncode, exits, (data[:200], done.stderr))
        return {key: value for key, value, _ in self.client.done("SCAN", prefix=b"")["items"]}, done.stderr.decode()

    def refused(self, data: bytes, cause: str, *words: object) -> None:
        keys, message = self.outcome(data, *words, exits=2)
        self.assertIn(cause, message)
        self.assertEqual(keys, {})

    def test_no_output_replaces_a_backup_or_the_input(self) -> None:
        def exit_of(*words: object) -> int:
            command = [PROGRAM, *map(str, words), "-e", self.cluster.node(1).client]
            return subprocess.run(command, capture_output=True, stdin=subprocess.DEVNULL, check=False).returncode

        backup, export, report = (self.home / f"kept.{suffix}" for suffix in ("rbb", "jsonl", "report"))
        self.client.done("SET", key="kept", value="v")
        self.assertEqual([exit_of("backup", backup), exit_of("export", export), exit_of("export", export, "--force")],
                         [0, 0, 0])
        before = backup.read_bytes(), export.read_bytes()
        for words in (["export", backup, "--force"], ["export", "--backup", backup, backup, "--force"],
                      ["import", export, "--report", export], ["import", export, "--report", backup],
                      ["import", "--report", export]):
            self.assertEqual(exit_of(*words), 2, words)
        self.assertEqual((backup.read_bytes(), export.read_bytes()), before)
        for _ in range(2):  # A report replaces an earlier report.
            self.assertEqual(exit_of("import", "--from", "redis", DUMPS / "redis-7.0.rdb", "--dry-run",
                                     "--accept-loss", "--report", report), 0)
            self.assertIn("reason", report.read_text())

    def test_each_json_format_is_read_however_it_was_saved(self) -> None:
        def values_in(name: str) -> list[Any]:
            return [json.loads(line) for line in (DUMPS / name).read_text().splitlines()]

        for words, values in [(["import"], LINES), (["txn"], [{"then": [{"op": "SET", **line} for line in LINES]}]),
                              (["import", "--from=etcd", "--accept-loss"], values_in("etcd-3.4.json")),
                              (["import", "--from=zookeeper", "--accept-loss"], values_in("zookeeper-3.8.jsonl"))]:
            clean, _ = self.outcome("\n".join(map(json.dumps, values)).encode(), *words)
            self.assertGreaterEqual(len(clean), 3)
            for form, data in saved_forms(values):
                with self.subTest(words=words, form=form):
                    self.assertEqual(self.outcome(data, *words)[0], clean)

    def test_an_encoding_without_a_byte_order_mark_is_not_guessed(self) -> None:
        for words, text in [(["import"], json.dumps(LINES[0])), (["import"], json.dumps(LINES)),
                            (["txn"], json.dumps({"then": [{"op": "SET", **LINES[0]}]})),
                            (["import", "--from=etcd"], (DUMPS / "etcd-3.4.json").read_text()),
                            (["import", "--from=zookeeper"], (DUMPS / "zookeeper-3.8.jsonl").read_text())]:
            for encoding in WIDE_ENCODINGS:
                with self.subTest(words=words, encoding=encoding):
                    self.refused(text.encode(encoding), "byte order mark", *words)

    def test_base64_may_be_wrapped_or_unpadded(self) -> None:
        value = bytes(range(256))
        clean, wrapped = base64.b64encode(value).decode(), base64.encodebytes(value).decode()
        for words, document in [
                (["import"], lambda text: {"key": "/k", "value": {"base64": text}}),
                (["txn"], lambda text: [{"op": "SET", "key": "/k", "value": {"base64": text}}]),
                (["import", "--from=etcd"], lambda text: {"header": {}, "kvs": [{"key": "L2s", "value": text}]}),
                (["import", "--from=zookeeper"],
                 lambda text: [{"path": "/k", "data": text, "open": True}, {"end": True}])]:
            for text in clean, clean.rstrip("="), wrapped, wrapped.replace("\n", "\r\n"), wrapped.replace("\n", " "):
                with self.subTest(words=words, text=text[70:]):
                    self.assertEqual(self.outcome(json.dumps(document(text)).encode(), *words)[0], {b"/k": value})
            for text in clean[:-1], clean[:-3], clean + clean, base64.urlsafe_b64encode(value).decode():
                with self.subTest(words=words, text=text[-10:]):
                    self.refused(json.dumps(document(text)).encode(), "base64", *words)

    def test_arrays_and_spellings_with_one_meaning_are_read(self) -> None:
        self.assertEqual(self.outcome(json.dumps(LINES, indent=1).encode(), "import")[0], KEYS)
        loose = (b'{"Key": 1, "VALUE": -2, "ttlMs": "60000", "revision": null}'
                 b'{"key": "b", "value": {"base64": "AP\\n8="}, "ttl_ms": 6e4}')
        self.assertEqual(self.outcome(loose, "import")[0], {b"1": b"-2", b"b": b"\0\xff"})
        gateway = b'{"header": {"revision": "2"}, "kvs": [{"key": "YQ==", "value": "MQ==", "lease": "0"}],"count":"1"}'
        self.assertEqual(self.outcome(gateway, "import", "--from=etcd")[0], {b"a": b"1"})
        tree = b'[{"path": "app/", "data": "MQ=="}, {"path": "/e", "data": "", "ephemeral": "true"}, {"end": true}]'
        self.assertEqual(self.outcome(tree, "import", "--from=zookeeper", "--accept-loss")[0], {b"/app": b"1"})
        steps = (b'[{"op": "set", "Key": "n", "value": 3, "if_absent": false},'
                 b' {"op": "INCREMENT", "key": "n", "by": "-1"}]')
        self.assertEqual(self.outcome(steps, "txn")[0], {b"n": b"2"})

    def test_a_line_may_be_longer_than_one_read(self) -> None:
        values = {"text": 'é"\n😀'.encode() * 30_000, "binary": bytes(range(256)) * 2_500, "short": b"v"}
        lines = [{"key": "text", "value": values["text"].decode(), "revision": 1, "ttl_ms": 3_600_000},
                 {"key": "binary", "value": {"base64": base64.b64encode(values["binary"]).decode()}},
                 {"key": "short", "value": "v"}]
        for ensure_ascii in True, False:
            data = "\n".join(json.dumps(line, ensure_ascii=ensure_ascii) for line in lines).encode()
            keys, _ = self.outcome(data, "import", "--keep-revisions")
            self.assertTrue(keys == {key.encode(): value for key, value in values.items()})
            self.assertGreater(self.client.done("GET", key="text", with_ttl=True)["ttl_ms"], 0)

    def test_a_character_may_span_two_reads_of_utf16(self) -> None:
        for key in "k", "kk":
            line = json.dumps({"key": key, "value": "😀" * 50_000}, ensure_ascii=False)
            self.assertEqual(self.outcome(line.encode("utf-16"), "import")[0], {key.encode(): "😀".encode() * 50_000})

    def test_a_mistake_in_json_is_named_with_its_line(self) -> None:
        for line, cause in [(b'{"key": "k", "value": "M\xfcller"}', "not UTF-8"),
                            (b'{"key": "k", "value": "v",}', "line 2: not JSON at column 27: a comma"),
                            (b"{'key': 'k'}", "double quotes"),
                            ('{“key”: "k"}'.encode(), "typographic"),
                            (b'{"key": "C:\\dir"}', "backslash"),
                            (b'{"key": "k" // note', "no comments"),
                            (b'{"key": "k}\n', "not closed on line 2"),
                            (b'{"key": "k"\n{"key": "l"}', "line 2: not JSON at line 3"),
                            (b'[\n{"key": "k", "value": ""},\n{"key": "l"}]', "line 4: the field 'value' is missing"),
                            (b'[{"key": "k", "value": ""}', "cut short"),
                            (b'{"key": "k", "value": "v", "value": "w"}', '"value" occurs twice'),
                            (b'{"key": "k", "value": {"base64": "AAAAA"}}', "not valid base64"),
                            (b'[{"key": "k", "flags": 0, "value": "dg=="}]', 'unknown field "flags"'),
                            (b"key,value", '"key,value"')]:
            with self.subTest(line):
                self.refused(b'{"key": "a", "value": "v"}\n' + line, cause, "import")
        self.refused('{"key": "k"}'.encode("utf-16")[:-1], "UTF-16", "import")
        self.refused('{"key": "k\ud83d", "value": ""}'.encode("utf-16", "surrogatepass"), "UTF-16", "import")

    def test_txn_drops_no_field(self) -> None:
        step = {"op": "SET", "key": "lock", "value": "you"}
        for text, cause in [({"then": [step | {"if_absent": True}]}, '"present": false'),
                            ({"then": [step | {"ttl": 5}]}, "ttl_ms"),
                            ({"then": [step | {"limit": 1}]}, 'then[0]: SET has no field "limit"'),
                            ({"then": [step | {"Key": "other"}]}, "twice"),
                            ({"then": [step | {"ttl_ms": 0.5}]}, "unsigned integer"),
                            ({"then": [step], "else": [step | {"op": "APPEND", "ttl_ms": 5}]}, "else[0]"),
                            ({"if": [{"key": "k", "revison": 3}], "then": [step]}, "did you mean revision")]:
            with self.subTest(text):
                self.refused(json.dumps(text).encode(), cause, "txn")
        whole = json.dumps({"then": [step]}).encode()
        self.refused(whole + whole, "more text follows", "txn")
        self.refused(whole + b"\0" + whole, "NUL byte", "txn")
        self.refused(b'{"if": [{"key": "k", "present": true}], "if": [], ' + whole[1:], "twice", "txn")

    def test_a_dump_with_only_a_part_of_the_data_is_not_taken_for_all(self) -> None:
        redis, command = ["import", "--from=redis"], b"*2\r\n$3\r\ndel\r\n$1\r\na\r\n"
        self.refused(rdb(b"a") + rdb(b"b"), "second dump", *redis)
        self.refused(rdb(b"a", b"aof-preamble") + command, "append-only", *redis)
        self.refused(rdb(b"a") + b"junk", "after the end", *redis)
        for complete in rdb(b"a", b"aof-preamble"), rdb(b"a") + b"0f" * 20, rdb(b"a") + b"\n":
            self.assertEqual(self.outcome(complete, *redis), ({b"a": b"v"}, ""))
        base, increment = self.home / "appendonly.aof.2.base.rdb", self.home / "appendonly.aof.2.incr.aof"
        base.write_bytes(rdb(b"a", b"aof-base"))
        self.refused(b"", "lacks all writes after", *redis, base)
        increment.touch()
        self.assertEqual(self.outcome(b"", *redis, base), ({b"a": b"v"}, ""))
        increment.write_bytes(command)
        self.refused(b"", increment.name, *redis, base)
        self.refused(b"", "no keys", "import")
        etcd = ["import", "--from=etcd"]
        self.refused(b'{"header": {}, "members": []}', "not from etcdctl get", *etcd)
        self.refused(b'{"header": {}, "kvs": ["YQ=="]}', "has no key", *etcd)
        self.refused(b'{"header": {}, "kvs": [{"key": "YQ=="}], "more": true}', "--limit", *etcd)
        self.refused(b'{"header": {}, "kvs": [{"key": "YQ=="}]}', "--keys-only", *etcd)

    def test_a_file_of_another_kind_is_named(self) -> None:
        self.client.done("SET", key="k", value="v")
        backup = subprocess.check_output(self.command("backup", "-"), stderr=subprocess.DEVNULL)
        etcd = (DUMPS / "etcd-3.4.json").read_bytes()
        for words in ["import"], ["import", "--from=redis"], ["txn"], ["restore", "-"], ["trace", "read", "-"]:
            self.refused(gzip.compress(backup), "gzip", *words)
        self.refused(backup, "raftbus restore", "import")
        self.refused(etcd, "--from etcd", "import")
        self.refused(rdb(b"a"), "--from redis", "restore", "-")
        self.refused(backup.decode("latin-1").encode("utf-16"), "PowerShell", "restore", "-")
        self.refused(b"", "Is a directory", "restore", self.home)
        self.refused(b"", "Is a directory", "trace", "read", self.home)
        self.assertEqual(self.outcome(backup, "backup", "--verify", "-"), ({}, ""))

    def test_a_converted_copy_of_an_archive_is_named(self) -> None:
        backup = subprocess.check_output(self.command("backup", "-"), stderr=subprocess.DEVNULL)
        revision = self.client.done("SET", key="k", value="v")["revision"]
        self.client.done("SNAPSHOT")
        original = min((self.home / "archive").glob("*.tsv"))
        copy = self.home / "copy"
        copy.mkdir()
        for file in original.parent.glob("*.tsv"):
            (copy / file.name).write_bytes(file.read_bytes())
        self.refused(backup, "takes a directory", "restore", "-", "--archive", original)
        self.refused(backup, "no files named", "restore", "-", "--archive", DUMPS)
        later = copy / f"archive-{revision + 1000:016}.tsv.gz"
        later.touch()
        self.refused(backup, f"{later.name} is not read", "restore", "-", "--archive", copy)
        later.unlink()
        for file in copy.iterdir():
            file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
        self.refused(backup, "CRLF", "restore", "-", "--archive", copy)

    def test_input_without_an_end_is_refused_at_a_limit(self) -> None:
        for words, head, repeated, cause in [
                (["import"], b'{"key": "k", "value": "', b"x", "limit of 32 MiB"),
                (["txn"], b'{"then": [', b"0,", "limit of 100000 fields"),
                (["import", "--from=etcd"], b'{"kvs": [{"key": [', b"0,", "limit of 10000 fields"),
                (["import", "--from=zookeeper"], b"", b"[", "limit of 64 levels")]:
            with self.subTest(words), subprocess.Popen(self.command(*words), stdin=subprocess.PIPE,
                                                       stderr=subprocess.PIPE, bufsize=0) as process:
                with contextlib.suppress(BrokenPipeError):
                    process.stdin.write(head)
                    for _ in range(64):
                        process.stdin.write(repeated * 2**20)
                self.assertIn(cause, process.communicate()[1].decode())

    def test_the_limits_apply_to_each_item_of_an_array(self) -> None:
        dump = {"header": {}, "kvs": [{"key": "YQ==", "value": "MQ=="}] * 5_000}
        self.assertEqual(self.outcome(json.dumps(dump).encode(), "import", "--from=etcd")[0], {b"a": b"1"})
        self.assertEqual(self.outcome(json.dumps(LINES * 2_000).encode(), "import")[0], KEYS)


class ZookeeperPaths(unittest.TestCase):
    def test_slashes_are_optional(self) -> None:
        spec = importlib.util.spec_from_file_location("zookeeper_dump", ROOT / "launch/zookeeper_dump.py")
        script = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(script)
        self.assertEqual({script.znode_path(typed) for typed in ("a/b", "/a/b", "a/b/", "//a//b/")}, {"/a/b"})
        self.assertEqual({script.znode_path(typed) for typed in ("", "/")}, {"/"})


if __name__ == "__main__":
    unittest.main()
