# SPDX-License-Identifier: MPL-2.0
"""A small client of gRPC and HTTP/2, whose tests control the flow themselves, and the protobuf wire format."""

import collections
import ctypes
import socket

from harness.cluster import PATIENCE

DATA, HEADERS, RESET, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE = 3, 4
WINDOW_MAX = 2**31 - 1
_nghttp2 = ctypes.CDLL("libnghttp2.so.14")  # It decodes the compressed headers.


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(fields):
    """Takes {field number: integer or bytes}."""
    return b"".join(varint(number << 3 | 2) + varint(len(value)) + value if isinstance(value, bytes)
                    else varint(number << 3) + varint(value) for number, value in fields.items())


def decode(message):
    """Returns {field number: list of integers or bytes}."""
    fields, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            byte, at = message[at], at + 1
            value, shift = value | (byte & 127) << shift, shift + 7
            if byte < 128:
                return value
    while at < len(message):
        key, value = number(), number()
        if key & 7 == 2:
            value, at = message[at:at + value], at + value
        fields.setdefault(key >> 3, []).append(value)
    return fields


class _Header(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("value", ctypes.c_char_p), ("sizes", ctypes.c_size_t * 2),
                ("flags", ctypes.c_uint8)]


def _literal(text):
    """Returns a string of HPACK, whose length has a prefix of seven bits."""
    return (bytes([len(text)]) if len(text) < 127 else b"\x7f" + varint(len(text) - 127)) + text


class GrpcClient:
    """Uses one connection. The server may send `window` bytes on each stream before finish() is called."""

    def __init__(self, address, window=65_535, tls=None, awaits_settings=True):
        self.socket = socket.create_connection(address.split(":"), PATIENCE)
        if tls:
            tls.set_alpn_protocols(["http/1.1", "h2"])
            self.socket = tls.wrap_socket(self.socket, server_hostname=address.split(":")[0])
            assert self.socket.selected_alpn_protocol() == "h2", "the server has not selected HTTP/2"
        self.input = self.socket.makefile("rb")
        self.inflater = ctypes.c_void_p()
        _nghttp2.nghttp2_hd_inflate_new(ctypes.byref(self.inflater))
        self.window, self.last_stream, self.settings, self.ended = window, -1, {}, set()
        self.bodies, self.headers = collections.defaultdict(bytearray), collections.defaultdict(dict)
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, INITIAL_WINDOW_SIZE.to_bytes(2) + window.to_bytes(4))
        self.send(WINDOW_UPDATE, 0, 0, (WINDOW_MAX - 65_535).to_bytes(4))
        while awaits_settings and not self.settings:
            self.read_frame()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()
        _nghttp2.nghttp2_hd_inflate_del(self.inflater)

    def send(self, kind, flags, stream, payload=b""):
        self.socket.sendall(len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload)

    def open(self, method, token=""):
        """Sends only the headers of a call, and returns its stream."""
        headers = {b":method": b"POST", b":path": method.encode(), b"content-type": b"application/grpc"}
        if token:
            headers[b"token"] = token.encode()
        return self.send_headers(headers)

    def send_headers(self, headers):
        self.last_stream += 2
        headers = {b":scheme": b"https", b":authority": b"localhost", **headers}  # A proxy needs them.
        self.send(HEADERS, END_HEADERS, self.last_stream,
                  b"".join(b"\0" + _literal(name) + _literal(text) for name, text in headers.items()))
        return self.last_stream

    def begin(self, method, request, last=True, token=""):
        """Sends the first request of a call, and returns its stream."""
        stream = self.open(method, token)
        self.write(stream, request, last)
        return stream

    def write(self, stream, request, last):
        message = encode(request)
        self.send(DATA, END_STREAM if last else 0, stream, b"\0" + len(message).to_bytes(4) + message)

    def await_data(self, stream):
        while not self.bodies[stream]:
            self.read_frame()

    def finish(self, stream):
        """Reads the call to its end, and returns its messages, its status code and its status message."""
        self.send(WINDOW_UPDATE, 0, stream, (WINDOW_MAX - self.window).to_bytes(4))
        while stream not in self.ended:
            self.read_frame()
        body, messages, at = self.bodies.pop(stream, b""), [], 0
        while at < len(body):
            end = at + 5 + int.from_bytes(body[at + 1:at + 5])
            messages.append(bytes(body[at + 5:end]))
            at = end
        headers = self.headers.pop(stream, {})
        return messages, int(headers.get("grpc-status", -1)), headers.get("grpc-message", "")

    def call(self, method, request):
        return self.finish(self.begin(method, request))

    def begin_http(self, method, path, body=b"", **headers):
        """Sends a request that is not gRPC, and returns its stream."""
        fields = {":method": method, ":path": path, **headers}
        stream = self.send_headers({name.encode(): text.encode() for name, text in fields.items()})
        self.send(DATA, END_STREAM, stream, body)
        return stream

    def fetch(self, method, path, body=b"", **headers):
        """Returns the HTTP status and the text."""
        stream = self.begin_http(method, path, body, **headers)
        self.send(WINDOW_UPDATE, 0, stream, (WINDOW_MAX - self.window).to_bytes(4))
        while stream not in self.ended:
            self.read_frame()
        return int(self.headers[stream].get(":status", 0)), self.bodies[stream].decode()

    def read_frame(self):
        """Returns the type of the frame."""
        head = self.input.read(9)
        assert len(head) == 9, "the server has closed the connection"
        kind, flags, stream = head[3], head[4], int.from_bytes(head[5:])
        payload = self.input.read(int.from_bytes(head[:3]))
        if kind == DATA:
            self.bodies[stream] += payload
        elif kind == HEADERS:
            self.headers[stream].update(self.inflate(payload))
        elif kind == SETTINGS and not flags & ACK:
            self.settings = {int.from_bytes(payload[at:at + 2]): int.from_bytes(payload[at + 2:at + 6])
                             for at in range(0, len(payload), 6)}
            self.send(SETTINGS, ACK, 0)
        if kind == RESET or (kind in (DATA, HEADERS) and flags & END_STREAM):
            self.ended.add(stream)
        return kind

    def inflate(self, block):
        final, emitted = 1, 2
        header, flags = _Header(), ctypes.c_int()
        while not flags.value & final:
            used = _nghttp2.nghttp2_hd_inflate_hd2(self.inflater, ctypes.byref(header), ctypes.byref(flags), block,
                                                   ctypes.c_size_t(len(block)), 1)
            assert used >= 0, "the headers cannot be decoded"
            block = block[used:]
            if flags.value & emitted:
                yield header.name.decode(), header.value.decode()
        _nghttp2.nghttp2_hd_inflate_end_headers(self.inflater)
