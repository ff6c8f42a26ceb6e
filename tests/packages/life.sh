#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# life.sh: the packages from installation to purge. run.sh runs it in a throwaway Debian under
# systemd, with the packages in /trial/first and a later version in /trial/later.
#
# Owns: what an operator and a programmer may expect of the packages.
set -euxo pipefail
exec >/trial/life.log 2>&1
export DEBIAN_FRONTEND=noninteractive HOME=/root
cd /trial
packages=(raftbus libraftbus1 libraftbus-dev python3-raftbus)

not() { if "$@"; then return 1; fi; }
property() { systemctl show --value --property "$1" raftbus; }

# ---- install: nothing starts by itself
apt-get install -y --no-install-recommends ./first/*.deb
not systemctl is-active raftbus
not systemctl is-enabled raftbus
[[ $(stat -c %U:%a /var/lib/raftbus) == raftbus:750 ]]
[[ -z $(systemd-analyze verify raftbus.service 2>&1) ]]
man raftbus-set | grep -e --if-absent

systemctl enable --now raftbus
[[ $(stat -c %U "/proc/$(property MainPID)") == raftbus ]]
raftbus set before upgrade

# ---- the node has loaded only the private C++ runtime, which other programs do not see
[[ $(grep -o '/.*libstdc++.*' "/proc/$(property MainPID)/maps" | sort -u) == /usr/lib/raftbus/libstdc++.so.6 ]]
[[ $(ldd /usr/bin/apt-get) != *raftbus* ]]
cp /usr/bin/raftbus copy
[[ $(./copy get before) == upgrade ]]

# ---- each shell finds its completion
[[ $(fish -c 'complete --do-complete "raftbus hear"') == heartbeat ]]
[[ $(zsh -fc 'autoload compinit; compinit -D; echo $_comps[raftbus]') == _raftbus ]]
[[ $(bash -c '. /usr/share/bash-completion/bash_completion; __load_completion raftbus
              COMP_WORDS=(raftbus hear) COMP_CWORD=1; _raftbus; echo $COMPREPLY') == heartbeat ]]

# ---- a stranger's programs, without ZeroMQ's or msgpack's headers
[[ ! -e /usr/include/zmq.h ]]
time { cmake -S stranger -B made && cmake --build made; }
[[ $(made/stranger) == hello ]]
read -ra flags < <(pkg-config --cflags --libs raftbus)
g++ -std=c++20 stranger/main.cpp "${flags[@]}" -o with_pkg_config
[[ $(./with_pkg_config) == hello ]]
python3 -c 'import ctypes; ctypes.CDLL("libraftbus.so.1")'
[[ $(python3 -c 'import raftbus
with raftbus.SyncClient() as client: print(client.get("greeting").value)') == "b'hello'" ]]

# ---- a user's state machine
apt-get install -y --no-install-recommends ./machine/*.deb
cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 3.24)
project(bank CXX)
find_package(raftbus-machine REQUIRED)
add_executable(bank bank.cpp)
target_link_libraries(bank PRIVATE raftbus::machine)
END
cmake -S . -B bank && cmake --build bank
bank/bank --version
dpkg --purge libraftbus-machine-dev

# ---- upgrade: the node restarts, with its data and the operator's configuration
echo 'log-level = debug' >>/etc/raftbus/raftbus.conf
before=$(property MainPID)
apt-get install -y ./later/raftbus_*.deb
systemctl is-active raftbus
[[ $(property MainPID) != "$before" ]]
grep -x 'log-level = debug' /etc/raftbus/raftbus.conf
[[ $(raftbus get before) == upgrade ]]

# ---- a node that has lost its data does not begin anew
systemctl stop raftbus
mv /var/lib/raftbus /var/lib/away
not systemctl start raftbus
[[ $(property ExecMainStatus) == 2 ]]
rm -r /var/lib/raftbus
mv /var/lib/away /var/lib/raftbus
systemctl start raftbus

# ---- remove: the node stops, and the configuration stays
mapfile -t files < <(dpkg-query --listfiles "${packages[@]}" | grep raftbus)
apt-get remove -y "${packages[@]}"
not systemctl is-active raftbus
[[ ! -e /usr/bin/raftbus && -f /etc/raftbus/raftbus.conf ]]

# ---- purge: only the data stays, and a new installation finds it
dpkg --purge "${packages[@]}"
[[ ${files[*]} == */etc/raftbus* ]]
[[ -z $(ls -d "${files[@]}" /etc/systemd/system/*/raftbus.service 2>/dev/null) ]]
apt-get install -y ./later/raftbus_*.deb
systemctl start raftbus
[[ $(raftbus get before) == upgrade ]]
touch /trial/passed
