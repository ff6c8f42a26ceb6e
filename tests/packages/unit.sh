#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# unit.sh SCRIPT [FILE...]: runs the script under a real systemd, with launch/raftbus.service and an
# existing program (RAFTBUS_BIN, or build/raftbus). The script finds the files in /trial.
# `tests/soak.sh unit` and `offsite` call it. It needs root, and builds nothing.
#
# Owns: the throwaway system, which has no network and sees this machine's /usr through an overlay.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=launch/packages.sh
source launch/packages.sh

if ((EUID != 0)); then
    echo "this test needs root, for systemd-nspawn" >&2
    exit 2
fi
install_missing <(printf '%s\n' iproute2 systemd-container)
work=$(mktemp -d /var/tmp/raftbus-unit.XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root added=$work/added

install -D "${RAFTBUS_BIN:-build/raftbus}" "$added/bin/raftbus"
# The runtime of GCC 16 can be installed outside /usr.
for library in $(ldd "$added/bin/raftbus" | awk '$2 == "=>" && $3 !~ "^/(usr|lib)/" { print $3 }'); do
    install -D "$library" "$root$library"
done
install -Dm644 launch/raftbus.service "$added/lib/systemd/system/raftbus.service"
install -Dm644 launch/raftbus.sysusers "$added/lib/sysusers.d/raftbus.conf"
install -Dm644 launch/raftbus.tmpfiles "$added/lib/tmpfiles.d/raftbus.conf"
install -Dm644 launch/raftbus.conf "$root/etc/raftbus/raftbus.conf"
install -Dt "$root/trial" tests/packages/checks.sh "$@"
mkdir "$root"/{usr,var,root,mnt}
ln -s usr/{bin,sbin,lib,lib64} "$root"
cp -a /etc/{alternatives,ld.so.cache} "$root/etc"
echo '127.0.0.1 localhost' >"$root/etc/hosts"
systemd-id128 new >"$root/etc/machine-id" # At a first boot, systemd would enable all units of /usr.

# shellcheck disable=SC2016 # The inner shell expands its arguments.
unshare --mount sh -ec 'mount -t overlay -o "ro,lowerdir=$1:/usr" overlay "$2/usr"
    exec systemd-nspawn --quiet --register=no --keep-unit --console=pipe --private-network -D "$2" \
        --boot systemd.firstboot=off "systemd.run=/trial/$3"' - "$added" "$root" "${1##*/}" </dev/null || true
cat "$root/trial/log"
[[ -f $root/trial/passed ]]
echo passed
