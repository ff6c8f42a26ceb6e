#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run.sh: builds the Debian packages of this tree in a bare Debian, as the Dockerfile does, and tries
# them there. `tests/soak.sh packages` calls it. It needs root and micromamba, and leaves the packages
# in build/packages.
#
# Owns: the throwaway systems, and the order of the steps. RAFTBUS_BARE_DEBIAN names a folder that
# debootstrap has filled already; debian/rules says how to build faster.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=launch/packages.sh
source launch/packages.sh

results=$PWD/build/packages
containers() { /usr/bin/python3 tests/packages/containers.py "$1" "$work"; }
in_trial() { systemd-nspawn --quiet --register=no --keep-unit --console=pipe -D "$work/trial" "$@"; }

prepare() {
    install_missing <(printf '%s\n' debootstrap docker-compose iproute2 lintian python3-yaml \
        systemd-container)
    if [[ -n ${RAFTBUS_BARE_DEBIAN:-} ]]; then
        cp -a "$RAFTBUS_BARE_DEBIAN" "$work/bare"
    else
        debootstrap --variant=minbase bookworm "$work/bare"
    fi
    mkdir "$work/source"
    git ls-files -z | tar -c --null -T - | tar -x -C "$work/source"
}

build() {
    containers build
    rm -rf "$results"
    mkdir -p "$results"
    cp "$work"/build/build/*.deb "$results"
    lintian --fail-on error "$work"/build/build/*.changes
}

# The system has only Debian's own compiler and C++ runtime. It boots without a network, so apt
# fetches everything before.
try_under_systemd() {
    local trial=$work/trial/trial
    cp -a "$work/bare" "$work/trial"
    mkdir -p "$trial"/{first,later,machine}
    cp -r tests/packages/life.sh clients/cpp/tests/stranger docs/examples/bank/bank.cpp "$trial"
    cp "$results"/{raftbus,libraftbus1,libraftbus-dev,python3-raftbus}_*.deb "$trial/first"
    cp "$results"/libraftbus-machine-dev_*.deb "$trial/machine"
    dpkg-deb --raw-extract "$results"/raftbus_*.deb "$trial/unpacked"
    sed -i 's/^Version: .*/&+later/' "$trial/unpacked/DEBIAN/control"
    dpkg-deb -Znone --build "$trial/unpacked" "$trial/later"
    # A Debian that was set up for Docker starts no services, and forgets what apt has fetched.
    rm -f "$work"/trial/{usr/sbin/policy-rc.d,etc/apt/apt.conf.d/docker-clean}
    in_trial -E DEBIAN_FRONTEND=noninteractive sh -ec 'apt-get update
        apt-get install -y --no-install-recommends systemd systemd-sysv dbus man-db g++ cmake make \
            pkg-config bash-completion fish zsh
        apt-get install -y --no-install-recommends --download-only /trial/first/*.deb /trial/machine/*.deb' </dev/null
    in_trial --private-network --boot systemd.run=/trial/life.sh </dev/null || true
    cat "$trial/life.log"
    [[ -f $trial/passed ]]
}

try_in_containers() {
    docker-compose -f launch/compose.yaml config --quiet
    containers image
    unshare --net /usr/bin/python3 tests/packages/containers.py compose "$work"
}

if ((EUID != 0)); then
    echo "tests/soak.sh packages needs root, for debootstrap and systemd-nspawn" >&2
    exit 2
fi
work=$(mktemp -d /var/tmp/raftbus-packages.XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT
for step in prepare build try_under_systemd try_in_containers; do
    echo "==== $step (after $SECONDS s)"
    "$step"
done
echo "passed; the packages are in $results"
