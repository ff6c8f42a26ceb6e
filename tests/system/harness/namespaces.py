# SPDX-License-Identifier: MPL-2.0
"""Machines on one network, as namespaces that each have their own hosts file. Needs root.

Owns: the namespaces, which end with their processes. Must not know: what runs in them.
"""

import contextlib
import os
import pathlib
import subprocess
import unittest

WORKSTATION = "workstation"
# What Debian's installer writes.
DEBIAN_HOSTS = """127.0.0.1\tlocalhost
127.0.1.1\t{name}

::1     localhost ip6-localhost ip6-loopback
ff02::1 ip6-allnodes
ff02::2 ip6-allrouters
"""


def enter(pid: int) -> list[str]:
    """The prefix of a command that runs in the namespaces of that process."""
    # Without --root, entering the mount namespace would leave a chroot.
    return ["nsenter", f"--target={pid}", "--net", "--mount", "--uts", "--root", "--wd"]


class Network(contextlib.ExitStack):
    """A workstation and the named machines. Each machine has an IPv4 and an IPv6 address. Its hosts
    file is Debian's, followed by both addresses of every other machine."""

    def __init__(self, directory: pathlib.Path, *names: str) -> None:
        super().__init__()
        probe = "ip link add lan type bridge && ip link add type veth && ip address add fd00::1/64 dev lan"
        if subprocess.run(["unshare", "--net", "--mount", "sh", "-c", probe], capture_output=True).returncode:
            raise unittest.SkipTest("this test needs root, iproute2, and a kernel with veth, bridges and IPv6")
        self._directory, self._names = directory, [*names, WORKSTATION]
        self._numbers = {name: number for number, name in enumerate(self._names, 1)}  # They end the addresses.
        self.pids = {name: self._boot(name) for name in self._names}
        switch = ["link add lan type bridge mcast_snooping 0"]
        for name in names:
            switch += [f"link add to-{name} type veth peer name lan netns {self.pids[name]}",
                       f"link set to-{name} master lan up"]
        for name in WORKSTATION, *names:
            self.ip(name, *(switch if name == WORKSTATION else []), "link set lo up", "link set lan up",
                    f"address add {self.ipv4(name)}/24 dev lan", f"address add {self.ipv6(name)}/64 dev lan nodad")

    def ipv4(self, name: str) -> str:
        return f"10.72.0.{self._numbers[name]}"

    def ipv6(self, name: str) -> str:
        return f"fd00:72::{self._numbers[name]}"

    def on(self, name: str) -> list[str]:
        """The prefix of a command that runs on that machine, in the root directory."""
        return enter(self.pids[name])

    def ip(self, name: str, *commands: str) -> None:
        subprocess.run([*self.on(name), "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)

    def publish(self, host_name: str, *addresses: str) -> None:
        """Adds a name to the hosts files of all machines."""
        for name in self._names:
            with self._hosts_file(name).open("a") as file:
                file.writelines(f"{address} {host_name}\n" for address in addresses)

    def withdraw(self, host_name: str) -> None:
        """Removes a name from the hosts files of all machines, except for a machine's own name."""
        for name in set(self._names) - {host_name}:
            lines = self._hosts_file(name).read_text().splitlines(keepends=True)
            self._hosts_file(name).write_text("".join(line for line in lines if line.split()[1:] != [host_name]))

    def renumber(self, name: str) -> None:
        """Gives the machine new addresses under its old name. Its old addresses become silent."""
        self.ip(name, f"address del {self.ipv4(name)}/24 dev lan", f"address del {self.ipv6(name)}/64 dev lan")
        self._numbers[name] = max(self._numbers.values()) + 1
        self.ip(name, f"address add {self.ipv4(name)}/24 dev lan", f"address add {self.ipv6(name)}/64 dev lan nodad")
        self.withdraw(name)
        for other in set(self._names) - {name}:
            with self._hosts_file(other).open("a") as file:
                file.write(f"{self.ipv4(name)} {name}\n{self.ipv6(name)} {name}\n")

    def drop_packets(self, name: str, drop: bool = True) -> None:
        self.ip(WORKSTATION, f"link set to-{name} {'nomaster' if drop else 'master lan'}")

    def _hosts_file(self, name: str) -> pathlib.Path:
        return self._directory / f"{name}.hosts"

    def _boot(self, name: str) -> int:
        self._hosts_file(name).write_text(DEBIAN_HOSTS.format(name=name) + "".join(
            f"{self.ipv4(other)} {other}\n{self.ipv6(other)} {other}\n" for other in self._names if other != name))
        # Without duplicate address detection, IPv6 works as soon as a link is up.
        script = ('mount --bind "$1" /etc/hosts && echo "$2" >/proc/sys/kernel/hostname && '
                  'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad && echo ready && exec cat')
        holder = self.enter_context(subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "sh", "-c", script, "-", os.fspath(self._hosts_file(name)), name],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd="/"))
        self.callback(holder.kill)
        assert holder.stdout and holder.stdout.readline(), f"cannot create the namespaces of {name}"
        return holder.pid
