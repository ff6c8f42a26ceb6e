# SPDX-License-Identifier: MPL-2.0
"""The hosts db1 to db5 of docs/operations/deploy.md, as directories and loopback ports of one machine.

The runbooks are typed unchanged. This file is the `ssh`, `scp`, `systemctl`, `chown`, `install` and `raftbus` that
they find: each maps a host's paths and addresses, and then runs the real shell, copy or node.
With a Network, the addresses stay unchanged and each host's programs run in its namespaces.
Owns: that mapping, and what systemd does with launch/raftbus.service. Must not know: any runbook.
"""

import collections
import contextlib
import dataclasses
import os
import pathlib
import re
import select
import shlex
import signal
import socket
import subprocess
import sys

NAMES = ["db1", "db2", "db3", "db4", "db5"]
PORTS_PER_HOST = 5
CLIENT_PORT = 7238
UNIT = pathlib.Path(__file__).resolve().parents[3] / "launch/raftbus.service"
SMALL_FILES = {"RAFTBUS_DISK_RESERVE": "0", "RAFTBUS_SEGMENT_BYTES": "1MiB"}


@dataclasses.dataclass(frozen=True)
class Host:
    top: pathlib.Path  # contains a directory for each host
    first_port: int  # db1's port for clients; 0: each host has its own namespaces
    name: str  # empty: the workstation

    def other(self, name: str) -> "Host":
        assert name in NAMES, f"there is no host {name}"
        return dataclasses.replace(self, name=name)

    def path(self, path: str) -> pathlib.Path:
        """A relative path starts in root's home directory."""
        return self.top / self.name / os.path.join("/root", path).lstrip("/")

    def with_paths(self, text: str) -> str:
        return re.sub(r"(?:(?<![\w./-])|(?<=ipc://))/(?=(etc|var|run|root)/)", f"{self.top / self.name}/", text)

    def with_addresses(self, text: str) -> str:
        def loopback(address: re.Match[str]) -> str:
            index = NAMES.index(address[1] if address[1] in NAMES else self.name)
            return f"127.0.0.1:{self.first_port + PORTS_PER_HOST * index + int(address[2]) - CLIENT_PORT}"
        if not self.first_port:
            return text
        return re.sub(r"\b(db\d|0\.0\.0\.0|127\.0\.0\.1):(72(?:38|39|40|41|42))\b", loopback, text)

    def program(self) -> list[str]:
        """The command that runs the real raftbus on this host, in the current directory."""
        entry = self.top / self.name / "entry"
        prefix = [*shlex.split(entry.read_text()), "env", "-C", os.getcwd()] if entry.exists() else []
        return [*prefix, str(self.top / "raftbus")]

    def move_into(self, entry: list[str]) -> None:
        """`entry` is the prefix of a command that runs in this host's namespaces."""
        (self.top / self.name / "entry").write_text(shlex.join(entry))

    def environment(self) -> dict[str, str]:
        return {"PATH": os.environ["PATH"], "HOME": str(self.path("")), "TMPDIR": str(self.top),
                "HOST_NAME": self.name}

    def log(self) -> pathlib.Path:
        return self.path("/var/log/journal")

    def runs(self) -> bool:
        try:
            pid = self.path("/run/raftbus.pid").read_text()
            return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
        except (FileNotFoundError, ProcessLookupError):
            return False

    def signal(self, number: int) -> None:
        """Signals the node if it runs, and waits for its exit."""
        pid_file = self.path("/run/raftbus.pid")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            process = os.pidfd_open(int(pid_file.read_text()))
            signal.pidfd_send_signal(process, number)
            select.select([process], [], [])
            os.close(process)
        pid_file.unlink(missing_ok=True)


def install(top: pathlib.Path, first_port: int, program: str) -> pathlib.Path:
    """Creates the hosts as the package leaves them. Returns the directory to put first in PATH."""
    for name in NAMES:
        for directory in "/root", "/run", "/etc/raftbus", "/var/lib/raftbus", "/var/lib/raftbus-keys", "/var/log":
            Host(top, first_port, name).path(directory).mkdir(parents=True)
    commands = top / "bin"
    commands.mkdir()
    (top / "raftbus").symlink_to(os.path.abspath(program))
    for command in COMMANDS:
        words = shlex.join([sys.executable, "-IS", __file__, str(top), str(first_port), command])
        (commands / command).write_text(f'#!/bin/sh\nexec {words} "$@"\n')
        (commands / command).chmod(0o755)
    return commands


def ssh(here: Host, name: str, *words: str) -> None:
    host = here.other(name)
    os.chdir(host.path(""))
    os.execvpe("bash", ["bash", "-c", host.with_paths(" ".join(words))], host.environment())


def scp(here: Host, *words: str) -> None:
    def local(word: str) -> str:
        name, remote, path = word.partition(":")
        return str(here.other(name).path(path)) if remote else word
    os.execvp("cp", ["cp", *map(local, words)])


def chown(_: Host, owner: str, *files: str) -> None:
    """Every file of a test belongs to the same user, so this only checks the arguments."""
    assert owner == "raftbus:" and files and all(map(os.path.exists, files)), (owner, files)


def install_file(_: Host, option: str, owner: str, *words: str) -> None:
    """Runs the real install without the owner, for the reason that chown() gives."""
    assert (option, owner) == ("-o", "raftbus"), (option, owner)
    os.execv("/usr/bin/install", ["install", *words])


def raftbus(here: Host, *words: str) -> None:
    environment = {name: here.with_addresses(value) for name, value in os.environ.items()}
    command = [*here.program(), *map(here.with_addresses, words)]
    os.execvpe(command[0], command, environment)


def assignments(*files: pathlib.Path) -> dict[str, list[str]]:
    """The values of each name in the `name = value` lines of those files that exist."""
    values = collections.defaultdict(list)
    for file in filter(pathlib.Path.exists, files):
        for name, value in re.findall(r"^([\w-]+) *= *(.*)", file.read_text(), re.M):
            values[name].append(value)
    return values


def start(host: Host) -> None:
    """Starts the node as its unit describes, and waits for its readiness notification."""
    unit = assignments(UNIT)
    writable = [f"/var/lib/{name}" for name in " ".join(unit["StateDirectory"]).split()]
    for directory in *writable, f"/run/{unit['RuntimeDirectory'][0]}":
        host.path(directory).mkdir(exist_ok=True)
    words = unit["ExecStart"][0].split()[1:]
    config = host.path(words[words.index("--config") + 1])
    assert os.path.dirname(assignments(config)["keys"][0]) in writable, "an invited node cannot create its key file"
    for option in "audit", "archive", "backup-dir":
        assert set(assignments(config)[option]) <= set(writable), f"{option} is read-only under the unit"
    host.path("/run/raftbus.conf").write_text(host.with_paths(host.with_addresses(config.read_text())))
    words[words.index("--config") + 1] = "/run/raftbus.conf"
    variables = assignments(*(host.path(file.lstrip("-")) for file in unit["EnvironmentFile"]))
    for name, _, value in (assignment.partition("=") for assignment in unit["Environment"]):
        variables[name].insert(0, host.with_paths(value))

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, host.log().open("ab") as log:
        host.path("/run/notify").unlink(missing_ok=True)
        notifications.bind(str(host.path("/run/notify")))
        environment = {**SMALL_FILES, **{name: values[-1] for name, values in variables.items()},
                       "NOTIFY_SOCKET": notifications.getsockname(), "PATH": os.environ["PATH"]}
        node = subprocess.Popen([*host.program(), *map(host.with_paths, words)], env=environment,
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        host.path("/run/raftbus.pid").write_text(str(node.pid))
        exited = os.pidfd_open(node.pid)
        while notifications in select.select([notifications, exited], [], [])[0]:
            if b"READY=1" in notifications.recv(4096):
                break
        else:
            sys.exit(f"raftbus.service on {host.name} failed with exit code {node.wait()}")
    for command in unit["ExecStartPost"]:
        subprocess.run(host.with_paths(command.lstrip("+")), shell=True, check=True)


def systemctl(here: Host, *words: str) -> None:
    match words:
        case ["start", "raftbus"] | ["enable", "--now", "raftbus"]:
            if not here.runs():
                start(here)
        case ["stop", "raftbus"] | ["disable", "--now", "raftbus"]:
            here.signal(signal.SIGTERM)
        case ["restart", "raftbus"]:
            here.signal(signal.SIGTERM)
            start(here)
        case _:
            sys.exit(f"hosts.py does not implement systemctl {shlex.join(words)}")


COMMANDS = {command.__name__: command for command in (ssh, scp, chown, raftbus, systemctl)} | {"install": install_file}

if __name__ == "__main__":
    COMMANDS[sys.argv[3]](Host(pathlib.Path(sys.argv[1]), int(sys.argv[2]), os.environ.get("HOST_NAME", "")),
                          *sys.argv[4:])
