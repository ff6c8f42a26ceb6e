# SPDX-License-Identifier: MPL-2.0
"""The etcd port ignores no field of a request in etcd's rpc.proto, unless the design note lists that field."""

import http.client
import json
import pathlib
import re
import unittest

from harness.cluster import PATIENCE
from etcd_api.etcd_port import EtcdCluster, JsonClient

SOURCES = pathlib.Path("/usr/share/gocode/src/go.etcd.io/etcd")  # golang-etcd-server-dev installs them.
PROTOS = ("*/etcdserverpb/rpc.proto", "*/authpb/auth.proto")  # The first folder differs between etcd 3.4 and 3.5.
DESIGN_NOTE = pathlib.Path(__file__).resolve().parents[3] / "etcd/port_design.md"
# etcd has added these methods and fields up to version 3.6. In 3.4, HashKV has the path of Hash.
NEWER_METHODS = {"/v3/auth/status": "AuthStatusRequest", "/v3/maintenance/downgrade": "DowngradeRequest",
                 "/v3/maintenance/hash": "HashRequest", "/v3/maintenance/hashkv": "HashKVRequest"}
NEWER_FIELDS = {"MemberListRequest": {"linearizable": "bool"},
                "AuthStatusRequest": {},
                "AuthUserAddRequest": {"hashedPassword": "string"},
                "AuthUserChangePasswordRequest": {"hashedPassword": "string"},
                "DowngradeRequest": {"action": "DowngradeAction", "version": "string"}}
WRONG_FOR_EVERY_TYPE = [[1]]


def read_api():
    """Returns the request of each JSON path, and each message's fields as {name: type}."""
    text = re.sub(r"//.*", "", "".join(next(SOURCES.glob(name)).read_text() for name in PROTOS))
    methods = {path: request for request, path in re.findall(r'rpc \w+\((?:stream )?(\w+)\)[^"]*"(.*?)"', text)}
    messages = {name: {field: kind for kind, field in re.findall(r"((?:repeated )?[\w.]+) (\w+) = \d+", body)}
                for name, body in re.findall(r"^message (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL)}
    for name, fields in NEWER_FIELDS.items():
        messages.setdefault(name, {}).update(fields)
    return methods | NEWER_METHODS, messages


def probes(messages, name, outer=()):
    """Yields each field of the message and of those inside it, with a request that gives it a wrong type."""
    for field, kind in messages[name].items():
        yield f"{name}.{field}", {field: WRONG_FOR_EVERY_TYPE}
        inner = re.split("[ .]", kind)[-1]
        if inner in messages and inner not in (name, *outer):
            for inner_field, request in probes(messages, inner, (name, *outer)):
                yield inner_field, {field: [request] if kind.startswith("repeated") else request}


def first_response(address, path, request):
    connection = http.client.HTTPConnection(address, timeout=PATIENCE)
    try:
        connection.request("POST", path, json.dumps(request))
        return connection.getresponse().readline().decode()
    finally:
        connection.close()


class Fields(unittest.TestCase):
    @unittest.skipUnless(SOURCES.is_dir(), "golang-etcd-server-dev is not installed")
    def test_the_design_note_lists_exactly_the_fields_that_are_neither_read_nor_refused(self):
        address = self.enterContext(EtcdCluster(1)).node(1).etcd
        methods, messages = read_api()
        checked, ignored = set(), set()
        for path, name in methods.items():
            for field, request in probes(messages, name):
                checked.add(field)
                if not re.search("cannot be decoded|is not implemented", first_response(address, path, request)):
                    ignored.add(field)
        self.assertLessEqual({"RangeRequest.count_only", "Compare.range_end", "WatchCreateRequest.fragment",
                              "Permission.permType", "HashKVRequest.revision"}, checked)
        section = DESIGN_NOTE.read_text().partition("### Fields without effect")[2].partition("\n#")[0]
        self.assertEqual(ignored, set(re.findall(r"^\| `([\w.]+)` \|", section, re.MULTILINE)))

    def test_a_user_with_only_a_hashed_password_is_refused(self):
        client = self.enterContext(JsonClient(self.enterContext(EtcdCluster(1)).node(1).etcd))
        _, refusal = client.raw("/v3/auth/user/add", json.dumps({"name": "eve", "hashedPassword": "eA=="}))
        self.assertIn("send the password", refusal.get("error", ""))
        self.assertNotIn("users", client.done("auth/user/list"))


if __name__ == "__main__":
    unittest.main()
