#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# service.sh: launch/raftbus.service under a real systemd. unit.sh runs it in a throwaway system
# that has the program, the unit and the default configuration installed.
#
# Owns: what an operator may expect of the unit.
set -euxo pipefail
exec >/trial/log 2>&1
trap 'journalctl --no-pager --unit raftbus --lines 30' ERR
set -o errtrace
# shellcheck source=tests/packages/checks.sh
source /trial/checks.sh
export HOME=/root
config=/etc/raftbus/raftbus.conf
cp "$config" /trial/default.conf

property() { systemctl show --value --property "$1" raftbus; }
has() { [[ $(property "$1") == *"$2"* ]]; }
# configure LINE...: the default configuration, in which these lines replace those of the same name.
configure() {
    cp /trial/default.conf "$config"
    for line; do
        sed -i "/^${line%% *} =/d" "$config"
        echo "$line" >>"$config"
    done
}
# The node has given up with exit code 2, and systemd has not scheduled a restart.
is_refused() {
    not systemctl restart raftbus
    [[ $(property ExecMainStatus) == 2 && $(property SubState) == failed && $(property NRestarts) == 0 ]]
}
scene() {
    echo "==== $*"
    systemctl stop raftbus
    systemctl reset-failed
}

[[ -z $(systemd-analyze verify --man=no raftbus.service 2>&1) ]]
systemctl start raftbus
raftbus set place default

scene a file without data uses /var/lib/raftbus
sed -i '/^data =/d' "$config"
systemctl start raftbus
[[ $(raftbus get place) == default ]]

scene the file selects the data directory
install -d -o raftbus -g raftbus /mnt/ssd/raftbus
configure 'data = /mnt/ssd/raftbus'
is_refused # The directory is empty, although the node has run.
mv /var/lib/raftbus/* /mnt/ssd/raftbus
systemctl start raftbus
[[ $(raftbus get place) == default && -z $(ls /var/lib/raftbus) ]]
systemctl stop raftbus
mv /mnt/ssd/raftbus/* /var/lib/raftbus

scene the paths of the example are writable
mapfile -t paths < <(raftbus node --print-example | sed -nE 's/^# ((audit|archive|log-file|backup-dir) = )/\1/p')
((${#paths[@]} == 4))
configure "${paths[@]}" 'backup-every = 6h'
systemctl start raftbus
raftbus set written everywhere
eventually grep -rq written /var/lib/raftbus-audit
eventually grep -rq written /var/lib/raftbus-archive
grep 'serves clients' /var/log/raftbus/node.log
nsenter --target "$(property MainPID)" --mount setpriv --reuid raftbus touch /var/lib/raftbus-backup/probe

echo "==== reload reopens the log file, and keeps the process"
before=$(property MainPID)
mv /var/log/raftbus/node.log{,.1}
systemctl reload raftbus
eventually test -f /var/log/raftbus/node.log
[[ $(property MainPID) == "$before" ]]

scene the node waits for a port that is taken
configure
systemd-run --unit other --service-type notify raftbus node --id 1 --data /trial/other \
    --peers 1=tcp://127.0.0.1:7249 --client tcp://127.0.0.1:7238
systemctl start --no-block raftbus
eventually has StatusText 'Address already in use'
systemctl stop other
eventually systemctl is-active raftbus
[[ $(raftbus get place) == default && -z $(property StatusText) ]]

scene the node waits for its name and its address, also beyond the start timeout
mkdir -p /etc/systemd/system/raftbus.service.d
printf '[Service]\nTimeoutStartSec=3\n' >/etc/systemd/system/raftbus.service.d/impatient.conf
systemctl daemon-reload
configure 'client = tcp://late:7238' 'insecure-bind = true'
systemctl start --no-block raftbus
eventually has StatusText 'cannot resolve late'
echo '10.72.0.1 late' >>/etc/hosts
eventually has StatusText 'does not have that address'
eventually not has NRestarts 0
rm -r /etc/systemd/system/raftbus.service.d
systemctl daemon-reload
ip link add lan type bridge
ip address add 10.72.0.1/24 dev lan
ip link set lan up
eventually systemctl is-active raftbus
[[ $(raftbus get place -e late:7238) == default ]]

scene a node that waits stops cleanly
configure 'client = tcp://10.72.0.2:7238' 'insecure-bind = true'
systemctl start --no-block raftbus
eventually has StatusText 'does not have that address'
systemctl stop raftbus
[[ $(property Result) == success ]]

scene an invalid configuration is not retried
for line in 'heartbeat = often' 'client = tcp://0.0.0.0:7238' 'keys = /etc/raftbus/missing.key'; do
    configure "$line"
    is_refused
done

scene a node that has crashed is restarted
configure
systemctl start raftbus
systemctl kill --signal KILL raftbus
eventually has NRestarts 1
eventually systemctl is-active raftbus
[[ $(raftbus get place) == default ]]

scene an invited node creates its key file
raftbus keys init /trial/keys --nodes 1
systemd-run --unit founder --service-type notify raftbus node --data /trial/founder --keys /trial/keys/n1.key \
    --peers 1=tcp://127.0.0.1:7239
export RAFTBUS_KEY=/trial/keys/admin.key
raftbus members invite 2 tcp://127.0.0.1:7249 tcp://127.0.0.1:7248 --replace 1 --out /etc/raftbus/invitation
rm -r /var/lib/raftbus/*
printf '%s\n' 'keys = /var/lib/raftbus-keys/node.key' 'invitation = /etc/raftbus/invitation' >"$config"
is_refused # Only root can read the invitation.
chown raftbus: /etc/raftbus/invitation
systemctl start raftbus
is_alone() { [[ $(raftbus keys list -e 127.0.0.1:7248 | awk '$2 == "node" { print $1 }') == n2 ]]; }
eventually is_alone
systemctl restart raftbus
eventually is_alone
touch /trial/passed
