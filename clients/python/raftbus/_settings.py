# SPDX-License-Identifier: MPL-2.0
"""Where the nodes are, and the key that they ask for.

Owns: the defaults, and the forms of endpoints and key files. Must not know: sockets.
"""

import codecs
import os
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass

Endpoints = str | Sequence[str] | None
KeyPath = str | os.PathLike[str] | None

_ADDRESS = re.compile(r"(\[.+\]|[\w.-]+)(?::(\d+))?")
_URL = re.compile(r"^http://([^/]*)/?$")  # as etcd writes endpoints
_Z85_KEY = re.compile(rb"[0-9a-zA-Z.:+=^!/*?&<>()\[\]{}@%$#-]{40}")
_KEY_FILE_BYTES_MAX = 1 << 20
# The mark of UTF-32LE begins with that of UTF-16LE, so the order matters.
_MARKED_ENCODINGS = {codecs.BOM_UTF32_LE: "UTF-32LE", codecs.BOM_UTF32_BE: "UTF-32BE",
                     codecs.BOM_UTF16_LE: "UTF-16LE", codecs.BOM_UTF16_BE: "UTF-16BE"}


@dataclass(frozen=True, repr=False)
class Key:
    """The nodes' public CURVE key and this client's pair, in Z85."""
    server: bytes
    public: bytes
    secret: bytes


def _text_lines(content: bytes) -> list[bytes]:
    """Decodes a file by the rules of the program (base/os/text_file.hpp)."""
    if len(content) > _KEY_FILE_BYTES_MAX:
        raise ValueError("it is larger than the limit of 1 MiB")
    if encoding := next((name for mark, name in _MARKED_ENCODINGS.items() if content.startswith(mark)), None):
        try:
            content = content.decode(encoding).encode()
        except UnicodeDecodeError:
            raise ValueError(f"it begins as {encoding}, but has an invalid or incomplete character") from None
    if b"\0" in content:
        raise ValueError("it contains NUL bytes, like binary data or UTF-16 without a byte order mark")
    return [re.sub(rb"^(\xef\xbb\xbf)+", b"", line) for line in content.splitlines()]


def _key_on_line(name: str, lines: list[bytes]) -> bytes:
    found = [words for words in map(bytes.split, lines) if words[:1] == [name.encode()]]
    if len(found) != 1 or len(found[0]) < 2:
        raise ValueError(f'it must have exactly one line "{name} …"')
    if not _Z85_KEY.fullmatch(key := found[0][1]):
        raise ValueError(f'the line "{name}" does not contain 40 characters of Z85')
    return key


def read_name(given: str | None) -> bytes:
    """The client's name in traces. The default is the name of the script, or of the package that -m runs."""
    if given is not None and not isinstance(given, str):
        raise TypeError(f"name must be a str, not {given!r}")
    folder, script = os.path.split(sys.argv[0] if sys.argv else "")
    if script == "__main__.py":
        script = os.path.basename(folder)
    name = given or (script if script and not script.startswith("-") else "python")
    return name.encode(errors="backslashreplace")


def read_endpoints(given: Endpoints) -> list[str]:
    """ZeroMQ's form of each endpoint. A port alone belongs to the host before it."""
    if given is not None and not isinstance(given, str):
        items = list(given)
        if not items or not all(item and isinstance(item, str) for item in items):
            raise ValueError(f"endpoints must be 'host:port' or a list of such, not {given!r}")
        given = ",".join(items)
    given = given or os.environ.get("RAFTBUS_ENDPOINTS") or "127.0.0.1:7238,7248,7258"
    endpoints, host = [], "127.0.0.1"
    for item in given.split(","):
        item = _URL.sub(r"\1", item.strip().removeprefix("tcp://"))
        if item.startswith("ipc://"):
            endpoints.append(item)
        elif address := _ADDRESS.fullmatch(f"{host}:{item}" if item.isdigit() else item):
            host = address[1]
            endpoints.append(f"tcp://{host}:{address[2] or 7238}")
        else:
            raise ValueError(f"'{item}' is not host:port")
    return endpoints


def read_endpoint(given: str) -> str:
    """The same for an argument that selects one node."""
    endpoints = read_endpoints(given)
    if len(endpoints) > 1:
        raise ValueError(f"'{given}' must be the endpoint of one node")
    return endpoints[0]


def find_key_file(path: KeyPath, endpoint: str) -> str | None:
    """The file that is named, or the user's file for that endpoint or for all."""
    path = path or os.environ.get("RAFTBUS_KEY")
    if not path:
        config = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
        usual = f"{config}/raftbus/keys/{endpoint.removeprefix('tcp://')}", f"{config}/raftbus/key"
        path = next((file for file in usual if os.path.exists(file)), "none")
    return None if path == "none" else os.fspath(path)


def read_key(path: str) -> Key:
    with open(path, "rb") as file:
        content = file.read(_KEY_FILE_BYTES_MAX + 1)
    try:
        lines = _text_lines(content)
        return Key(*(_key_on_line(name, lines) for name in ("server", "public", "secret")))
    except ValueError as cause:
        raise ValueError(f"cannot use the key file {path}: {cause}; "
                         "an admin can create a key file with raftbus keys add") from None
