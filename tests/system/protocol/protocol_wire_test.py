# SPDX-License-Identifier: MPL-2.0
"""Frames, sockets, ids, pipelining, bad requests and limits: the protocol's edges, on every node."""

import random
import unittest
from socket import IPPROTO_TCP, TCP_NODELAY, create_connection

import msgpack
import zmq

from harness.client import Client, NoAnswer, pack, unpack
from harness.cluster import Cluster, eventually
from harness.scene import OnThreeNodes

KEY_MAX = 4 << 10
VALUE_MAX = 1 << 20
MESSAGE_MAX = 16 << 20


class UnknownFields(OnThreeNodes):
    def test_a_request_with_a_field_that_it_does_not_have_changes_nothing(self):
        client, key = self.clients[1], self.key("owner")
        revision = client.done("SET", key=key, value=b"first")["revision"]
        write = {"op": "SET", "key": key, "value": b"second"}
        for request, words in [
                ({**write, "if_absent": True}, "SET has no field 'if_absent': did you mean 'if_revision'?"),
                ({**write, "if_revison": 1}, "did you mean 'if_revision'?"),
                ({**write, "ttl": 30}, "did you mean 'ttl_ms'?"),
                ({**write, "colour": "red"}, "its fields are op, id, "),
                ({**write, "": 1}, "has no field ''"),
                ({"op": "DELETE", "key": key, "value": b"other"}, "did you mean 'if_value'?"),
                ({"op": "DELETE", "prefix": key, "reverse": True}, "DELETE has no field 'reverse'"),
                ({"op": "GET", "key": key, "revision": 1}, "did you mean 'at'?"),
                ({"op": "GET", "key": key, "keys": [key]}, "not both"),
                ({"op": "COUNT", "prefix": key, "limit": 1}, "COUNT has no field 'limit'"),
                ({"op": "WATCH", "key": key, "end": b"z"}, "neither 'key' nor 'prefix'"),
                ({"op": "LEASE", "ttl_ms": 1000, "lease": 7}, "'lease_id'"),
                ({"op": "STATUS", "node": 2}, "STATUS has no field 'node'"),
                ({"op": "TXN", "compare": [{"key": key, "present": False}], "then": [write]}, "did you mean 'if'?"),
                ({"op": "TXN", "if": [{"key": key, "present": True, "revison": 1}], "then": [write]},
                 "if[0]: a condition has no field 'revison'"),
                ({"op": "TXN", "if": [{"key": key, "compare": "revision", "to": revision, "value": b""}], "then": [write]},
                 "has no field 'value'"),
                ({"op": "TXN", "then": [{**write, "ttl": 30}]}, "then[0]: SET has no field 'ttl'"),
                ({"op": "TXN", "then": [{"op": "TXN", "compare": [], "then": [write]}]}, "then[0]: TXN has no field"),
                ({"op": "TXN", "then": [write], "else": [{"op": "TXN", "then": [{**write, "nx": 1}]}]},
                 "else[0].then[0]: SET has no field 'nx'")]:
            with self.subTest(words):
                self.assert_refused(client.ask(**request), "BAD_REQUEST", naming=[words])
        self.assertEqual(client.done("GET", key=key)["revision"], revision)

    def test_a_nil_field_counts_as_absent(self):
        self.clients[2].done("SET", key=self.key("k"), value=b"v", if_absent=None, limit=None)

    def test_a_get_may_have_an_empty_value_as_the_c_example_of_release_1_sends_it(self):
        self.clients[2].done("GET", key=self.key("k"), value=b"")
        self.assert_refused(self.clients[2].ask("GET", key=self.key("k"), value=b"v"), "BAD_REQUEST", naming=["'value'"])

    def test_a_request_for_a_newer_release_is_unsupported(self):
        for op in "SET", "TELEPORT":
            reply = self.clients[3].ask(op, key=self.key("k"), value=b"v", colour="red", needs_version=999)
            self.assert_refused(reply, "UNSUPPORTED", naming=[999])


class RoutingIds(OnThreeNodes):
    def test_clients_with_one_routing_id_each_get_their_own_replies(self):
        sockets = [self.enterContext(zmq.Context.instance().socket(zmq.DEALER)) for _ in range(3)]
        for number, socket in enumerate(sockets):
            socket.routing_id, socket.rcvtimeo, socket.linger = b"worker", 20_000, 0
            socket.connect(self.clients[1].address)
            socket.send_multipart([b"", pack({"op": "NO-OP", "id": number})])
        for number, socket in enumerate(sockets):
            self.assertEqual(unpack(socket.recv_multipart()[-1])["id"], number)

    def test_an_id_is_ignored_however_late_and_slowly_it_arrives(self):
        """Over a real network, the client's READY can follow the node's. The value that is named like the property stays."""
        def property_of(name, value):
            return bytes([len(name)]) + name + len(value).to_bytes(4, "big") + value

        greeting = b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(52, b"\0")
        ready = b"\x05READY" + property_of(b"Socket-Type", b"DEALER") + property_of(b"Identity", b"worker")
        host, _, port = self.clients[1].address.removeprefix("tcp://").partition(":")
        for number in range(2):
            connection = self.enterContext(create_connection((host, int(port)), timeout=20))
            connection.setsockopt(IPPROTO_TCP, TCP_NODELAY, 1)
            connection.sendall(greeting)
            self.receive_until(connection, b"READY")
            for byte in b"\x04" + bytes([len(ready)]) + ready[:-1]:
                connection.sendall(bytes([byte]))
            request = pack({"op": "SET", "key": f"late/{number}", "value": b"\x08Identity"})
            connection.sendall(ready[-1:] + b"\x01\x00\x00" + bytes([len(request)]) + request)
            self.receive_until(connection, b"revision")
            self.assertEqual(self.clients[2].done("GET", key=f"late/{number}")["value"], b"\x08Identity")

    def receive_until(self, connection, wanted):
        received = b""
        while wanted not in received:
            piece = connection.recv(4096)
            self.assertTrue(piece, received)
            received += piece


class Frames(OnThreeNodes):
    def test_req_socket(self):
        for client in self.on_every_node():
            with Client(client.address, zmq.REQ) as lockstep:
                for i in range(3):
                    lockstep.socket.send(pack({"op": "SET", "key": "req", "value": str(i)}))
                    self.assertTrue(lockstep.socket.poll(20_000))
                    self.assertIs(unpack(lockstep.socket.recv())["ok"], True)

    def test_req_with_correlation(self):
        for client in self.on_every_node():
            with Client(client.address, zmq.REQ) as lockstep:
                lockstep.socket.setsockopt(zmq.REQ_CORRELATE, 1)
                lockstep.socket.setsockopt(zmq.REQ_RELAXED, 1)
                lockstep.socket.send(pack({"op": "STATUS"}))
                self.assertTrue(lockstep.socket.poll(20_000))
                self.assertIs(unpack(lockstep.socket.recv())["ok"], True)

    def test_frames_before_the_empty_one_come_back(self):
        for client in self.on_every_node():
            for route in ([b"one"], [b"one", b"two"], [bytes(range(256)), b"x" * 1000, b"\0"]):
                client.send_frames(*route, b"", pack({"op": "GET", "key": "k"}))
                frames = client.receive_frames()
                self.assertEqual(frames[:-1], route + [b""])
                self.assertIs(unpack(frames[-1])["ok"], True)

    def test_no_empty_frame(self):
        for client in self.on_every_node():
            for frames in ([pack({"op": "STATUS"})], [b"a", b"b", b"c"]):
                client.send_frames(*frames)
                self.assert_refused(client.receive(), "BAD_REQUEST", naming=["['', body]"])

    def test_nothing_after_the_empty_frame(self):
        for client in self.on_every_node():
            client.send_frames(b"")
            self.assert_refused(client.receive(), "BAD_REQUEST", naming=["body"])
            client.send_frames(b"mine", b"")
            self.assertFalse(unpack(client.receive_frames()[-1])["ok"])

    def test_two_bodies(self):
        for client in self.on_every_node():
            body = pack({"op": "STATUS"})
            client.send_frames(b"", body, body)
            self.assertEqual(unpack(client.receive_frames()[-1])["error"], "BAD_REQUEST")

    def test_through_a_proxy(self):
        for client in self.on_every_node():
            context = zmq.Context.instance()
            with context.socket(zmq.ROUTER) as front, context.socket(zmq.DEALER) as back:
                front.linger = back.linger = 0
                port = front.bind_to_random_port("tcp://127.0.0.1")
                back.connect(client.address)
                with Client(f"tcp://127.0.0.1:{port}", zmq.REQ) as behind:
                    behind.socket.send(pack({"op": "STATUS"}))
                    back.send_multipart(front.recv_multipart())
                    self.assertTrue(back.poll(20_000))
                    front.send_multipart(back.recv_multipart())
                    self.assertIs(unpack(behind.socket.recv())["ok"], True)


class Parcels(OnThreeNodes):
    def exchange(self, client, requests):
        """Sends them as one parcel; returns the replies by their ids."""
        client.send_frames(b"", pack({"parcel": requests}))
        replies = []
        while len(replies) < len(requests):
            body = unpack(client.receive_frames()[-1])
            replies += body.get("parcel", [body])
        return {reply.get("id"): reply for reply in replies}

    def test_each_request_has_its_own_fate(self):
        for client in self.on_every_node():
            most = client.ask("STATUS")["parcel_max"]
            values = [b"v" * (size * 40) for size in range(most - 3)]
            writes = [{"op": "SET", "id": i, "key": f"p{i}", "value": v} for i, v in enumerate(values)]
            wrong = [{"op": "NOPE", "id": "op"}, {"op": "GET", "id": "key"}, {"parcel": writes[:1]}]
            replies = self.exchange(client, wrong + writes)
            self.assertEqual({name for name, reply in replies.items() if not reply["ok"]},
                             {"op", "key", None})
            replies = self.exchange(client, [{"op": "GET", "id": w["id"], "key": w["key"]} for w in writes])
            self.assertEqual([replies[i]["value"] for i in range(len(values))], values)

    def test_nothing_of_a_wrong_parcel_is_executed(self):
        write = {"op": "SET", "key": "never", "value": "v"}
        whole = pack({"parcel": [write, write]})
        for client in self.on_every_node():
            for body in (pack({"parcel": []}), pack({"parcel": [write] * 65}), pack({"parcel": write}),
                         whole[:-1], whole + b"\xc0"):
                client.send_frames(b"", body)
                self.assert_refused(client.receive(), "BAD_REQUEST", naming=["parcel", "64"])
            self.assertFalse(client.ask("GET", key="never")["found"])


class Ids(OnThreeNodes):
    def test_any_type_comes_back(self):
        ids = [0, 1, -1, 2**63, "text", b"bytes", None, True, 1.5, [1, [2, "x"]], {"a": {"b": [1]}},
               "", b"", msgpack.ExtType(5, b"ext")]
        for client in self.on_every_node():
            for id_ in ids:
                for request in ({"op": "GET", "key": "k"}, {"op": "NOPE"}, {"op": "STATUS"}):
                    client.send_body(pack({**request, "id": id_}))
                    reply = client.receive()
                    self.assertIn("id", reply)
                    self.assertEqual(reply["id"], id_)
                    self.assertIs(type(reply["id"]), type(id_))

    def test_none_asked_none_given(self):
        for client in self.on_every_node():
            client.send_body(pack({"op": "GET", "key": "k"}))
            self.assertNotIn("id", client.receive())


class Pipelining(OnThreeNodes):
    def test_five_thousand_deep_on_one_socket(self):
        for client in self.on_every_node():
            prefix = self.key(client.address)
            writes = [("SET", dict(key=prefix + b"%d" % i, value=b"v%d" % i)) for i in range(5000)]
            replies = client.ask_all(writes)
            self.assertEqual([r for r in replies if not r["ok"]], [])
            self.assertEqual(len({r["revision"] for r in replies}), 5000)
            reads = client.ask_all([("GET", dict(key=w["key"])) for _, w in writes])
            self.assertEqual([r["value"] for r in reads], [w["value"] for _, w in writes])

    def test_a_mixture_of_everything(self):
        rng = random.Random(1)
        for client in self.on_every_node():
            requests = [rng.choice([
                ("SET", dict(key=b"m%d" % rng.randrange(50), value=b"x" * rng.randrange(2000))),
                ("GET", dict(key=b"m%d" % rng.randrange(50))),
                ("DELETE", dict(key=b"m%d" % rng.randrange(50))),
                ("SCAN", dict(prefix=b"m", limit=10)),
                ("STATUS", {}), ("NO-OP", {}), ("HEARTBEAT", {}), ("MEMBERS", {}),
                ("LOG", {"from": 0, "limit": 3}),
            ]) for _ in range(2000)]
            self.assertEqual([r for r in client.ask_all(requests) if not r["ok"]], [])

    def test_all_nodes_at_once(self):
        sent = {i: [c.send("SET", key=self.key(f"{i}/{n}"), value=b"x") for n in range(2000)]
                for i, c in self.clients.items()}
        for i, numbers in sent.items():
            replies = [self.clients[i].receive(60) for _ in numbers]
            self.assertEqual({r["id"] for r in replies if r["ok"]}, set(numbers))

    def test_a_client_that_goes_away_in_the_middle(self):
        for client in self.on_every_node():
            with Client(client.address) as hasty:
                for i in range(1000):
                    hasty.send("SET", key=self.key(str(i)), value=b"x" * 1000)
            client.done("SET", key=self.key("after"), value=b"x")


class BadRequests(OnThreeNodes):
    def test_bodies_that_are_no_map(self):
        bodies = [b"", b"\xc1", b"\x81", b"hello", pack([]), pack("SET"), pack(7), pack(None),
                  pack({"op": "STATUS"}) + b"\x00", pack({"op": "STATUS"}) * 2,
                  pack({"op": "STATUS"})[:-1], pack({1: 2}), pack({"op": "GET", 5: 1, "key": "k"})]
        for client in self.on_every_node():
            for body in bodies:
                client.send_body(body)
                reply = client.receive()
                if body != bodies[-1]:  # of a stray key beside the named ones nothing is said
                    self.assert_refused(reply, "BAD_REQUEST")
            client.done("STATUS")

    def test_the_field_is_named(self):
        cases = [
            ("op", {}), ("op", {"op": 5}), ("op", {"op": None}),
            ("NOPE", {"op": "NOPE"}), ("get", {"op": "get", "key": "k"}),
            ("key", {"op": "GET"}), ("key", {"op": "GET", "key": 5}), ("key", {"op": "SET", "value": "v"}),
            ("key", {"op": "DELETE", "key": None}), ("key", {"op": "GET", "key": ["k"]}),
            ("value", {"op": "SET", "key": "k"}), ("value", {"op": "SET", "key": "k", "value": 5}),
            ("if_revision", {"op": "SET", "key": "k", "value": "v", "if_revision": "1"}),
            ("if_revision", {"op": "SET", "key": "k", "value": "v", "if_revision": -1}),
            ("if_value", {"op": "SET", "key": "k", "value": "v", "if_value": 5}),
            ("timeout_ms", {"op": "GET", "key": "k", "timeout_ms": "soon"}),
            ("timeout_ms", {"op": "GET", "key": "k", "timeout_ms": -1}),
            ("consistency", {"op": "GET", "key": "k", "consistency": "eventual"}),
            ("consistency", {"op": "GET", "key": "k", "consistency": 1}),
            ("prefix", {"op": "SCAN"}), ("prefix", {"op": "SCAN", "prefix": 5}),
            ("end", {"op": "SCAN", "start": "a"}),
            ("limit", {"op": "SCAN", "prefix": "a", "limit": "many"}),
            ("limit", {"op": "SCAN", "prefix": "a", "limit": -1}),
            ("keys_only", {"op": "SCAN", "prefix": "a", "keys_only": "yes"}),
            ("from", {"op": "LOG", "from": "start"}), ("limit", {"op": "LOG", "limit": []}),
            ("node", {"op": "ELECT", "node": "two"}),
        ]
        for client in self.on_every_node():
            for field, request in cases:
                with self.subTest(request=request):
                    client.send_body(pack({**request, "id": 9}))
                    reply = client.receive()
                    self.assert_refused(reply, "BAD_REQUEST", naming=[field])
                    self.assertEqual(reply["id"], 9)

    def test_deep_and_huge_claims(self):
        deep = b"\x81\xa2op" + b"\x91" * 100_000 + b"\xc0"
        claims = [b"\xdd\xff\xff\xff\xff", b"\xdf\xff\xff\xff\xff", b"\x81\xa2op\xc6\xff\xff\xff\xff",
                  b"\x82\xa2op\xa3GET\xa3key\xdb\x7f\xff\xff\xff", deep]
        for client in self.on_every_node():
            for body in claims:
                client.send_body(body)
                self.assert_refused(client.receive(), "BAD_REQUEST")
            client.done("STATUS")


class Limits(OnThreeNodes):
    def test_key(self):
        for client in self.on_every_node():
            largest = b"k" * KEY_MAX
            client.done("SET", key=largest, value=b"x")
            self.assertEqual(client.done("GET", key=largest)["value"], b"x")
            client.done("DELETE", key=largest)
            for op in ("SET", "GET", "DELETE"):
                fields = dict(value=b"x") if op == "SET" else {}
                self.assert_refused(client.ask(op, key=largest + b"k", **fields), "TOO_LARGE",
                                    naming=[KEY_MAX, KEY_MAX + 1])

    def test_value(self):
        for client in self.on_every_node():
            largest = random.Random(3).randbytes(VALUE_MAX)
            client.done("SET", key=self.key("large"), value=largest)
            for other in self.clients.values():
                self.assertEqual(other.done("GET", key=self.key("large"))["value"], largest)
            self.assert_refused(client.ask("SET", key=self.key("large"), value=largest + b"x"),
                                "TOO_LARGE", naming=[VALUE_MAX, VALUE_MAX + 1])
            client.done("DELETE", key=self.key("large"))

    def test_many_large_values_at_once(self):
        for client in self.on_every_node():
            value = b"v" * VALUE_MAX
            replies = client.ask_all([("SET", dict(key=self.key(str(i)), value=value)) for i in range(24)])
            self.assertEqual([r for r in replies if not r["ok"]], [])
            items = client.scan_all(self.key(""))
            self.assertEqual([len(v) for _, v, _ in items], [VALUE_MAX] * 24)
            client.ask_all([("DELETE", dict(key=key)) for key, _, _ in items])

    def test_the_largest_message_is_answered(self):
        for client in self.on_every_node():
            head = len(pack({"op": "SET", "key": b"k", "value": b"x" * 100_000})) - 100_000
            client.send_body(pack({"op": "SET", "key": b"k", "value": b"x" * (MESSAGE_MAX - head)}))
            self.assert_refused(client.receive(), "TOO_LARGE")

    def test_a_larger_message_ends_the_connection(self):
        for client in self.on_every_node():
            with Client(client.address) as brute:
                monitor = brute.socket.get_monitor_socket(zmq.EVENT_DISCONNECTED)
                brute.done("STATUS")
                brute.send_body(b"x" * (MESSAGE_MAX + 1))
                self.assertTrue(monitor.poll(20_000), "the connection is closed")
                brute.socket.disable_monitor()
            client.done("STATUS")


class WithoutAMajority(unittest.TestCase):
    def test_answers_come_by_the_timeout_and_say_what_is_known(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            for i in cluster.others(leader):
                cluster.node(i).kill()
            with cluster.client(leader) as client:
                for op, fields in [("SET", dict(key=b"k", value=b"v")), ("DELETE", dict(key=b"k")),
                                   ("NO-OP", {}), ("GET", dict(key=b"k")), ("SCAN", dict(prefix=b"")),
                                   ("HEARTBEAT", {})]:
                    with self.subTest(op=op):
                        reply = client.ask(op, timeout_ms=400, **fields)
                        self.assertIs(reply["ok"], False)
                        self.assertIn((reply["error"], reply["executed"]),
                                      [("NO_LEADER", "no"), ("TIMEOUT", "unknown"), ("TIMEOUT", "no")])
                eventually(lambda: client.done("STATUS")["role"] != "leader",
                           "a leader without a majority steps down")
                self.assertEqual(client.ask("SET", key=b"k", value=b"v", timeout_ms=300)["error"],
                                 "NO_LEADER")
                self.assertIn("applied", client.done("GET", key=b"k", consistency="local"))
                for op in ("STATUS", "LOG", "MEMBERS"):
                    client.done(op)

    def test_it_serves_again_once_there_is_a_majority(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            for i in cluster.others(leader):
                cluster.node(i).kill()
            with cluster.client(leader) as client:
                waiting = client.send("SET", key=b"k", value=b"v", timeout_ms=60_000)
                with self.assertRaises(NoAnswer):
                    client.receive(seconds=0.3)
                cluster.start(cluster.others(leader)[0])
                reply = client.receive(60)
                self.assertEqual((reply["id"], reply["ok"]), (waiting, True), reply)


if __name__ == "__main__":
    unittest.main()
