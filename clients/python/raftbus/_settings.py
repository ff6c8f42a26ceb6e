# SPDX-License-Identifier: MPL-2.0
"""Where the nodes are, and the key that they ask for.

Owns: the defaults, and the forms of endpoints and key files. Must not know: sockets.
"""

import os
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

Endpoints = str | Sequence[str] | None
KeyPath = str | os.PathLike[str] | None

_ADDRESS = re.compile(r"(\[.+\]|[\w.-]+)(?::(\d+))?")
_URL = re.compile(r"^http://([^/]*)/?$")  # as etcd writes endpoints
_KEY_LINE = re.compile(rb"^(\w+) +([0-9a-zA-Z.:+=^!/*?&<>()\[\]{}@%$#-]{40})\s*$", re.MULTILINE)


@dataclass(frozen=True, repr=False)
class Key:
    """The nodes' public CURVE key and this client's pair, in Z85."""
    server: bytes
    public: bytes
    secret: bytes


def _ascii_lines(content: bytes) -> bytes:
    """Credentials are ASCII, so dropping the other bytes removes byte order marks and UTF-16."""
    return re.sub(rb"[^\x01-\x7f]", b"", content).replace(b"\r", b"\n")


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


def read_key(path: KeyPath, endpoint: str) -> Key | None:
    """The key in the file that is named, or in the user's file for that endpoint or for all."""
    path = path or os.environ.get("RAFTBUS_KEY")
    if not path:
        config = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
        usual = f"{config}/raftbus/keys/{endpoint.removeprefix('tcp://')}", f"{config}/raftbus/key"
        path = next((file for file in usual if os.path.exists(file)), "none")
    if path == "none":
        return None
    lines = dict(_KEY_LINE.findall(_ascii_lines(Path(path).read_bytes())))
    if not lines.keys() >= {b"server", b"public", b"secret"}:
        raise ValueError(f"{path} needs the lines server, public and secret, each with a Z85 key")
    return Key(lines[b"server"], lines[b"public"], lines[b"secret"])
