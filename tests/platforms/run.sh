#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run.sh: builds raftbus for the other supported platforms, and compares those builds with this
# machine's. `tests/soak.sh platforms` calls it.
#
# Owns: the system with Debian testing, and the steps. Must not know: how a platform is built (build.sh).
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/soak.sh platforms [STEP...]

Tests the last commit in a Debian testing that debootstrap creates. Needs root, and micromamba,
which installs CMake there.

  gcc       builds with that system's GCC and libraries
  clang     builds with clang, and conda-forge's newest RocksDB, fmt and spdlog
  rocksdb   compiles the code that uses RocksDB against RocksDB 10
  arm64     cross-compiles for arm64
  crc       checks under qemu that CRC32C is correct on arm64, and uses the CPU's instructions
  seeds     compares the simulator's runs in each of the three builds with those of build/raftbus
  exchange  exchanges data directories, snapshots and backups between each build and build/raftbus
  readme    runs both commands of the README in that system
  extra     runs the other tests of CI there, which takes half an hour

By default all steps but extra run, in this order.
  RAFTBUS_SYSTEM    the folder of that system, which is kept (default /var/tmp/raftbus-testing)
  RAFTBUS_BIN       replaces build/raftbus, which must be built from the same commit
  RAFTBUS_BUILDS    the builds that seeds and exchange use (default "gcc clang arm64")
  RAFTBUS_SEEDS     the number of seeds (default 100)
  RAFTBUS_JOBS      the number of compiler processes
END
}

cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=launch/packages.sh
source launch/packages.sh

root=${RAFTBUS_SYSTEM:-/var/tmp/raftbus-testing}
tree=/root/raftbus # the clone's path inside that system
reference=$(realpath -m "${RAFTBUS_BIN:-build/raftbus}")
read -ra builds <<<"${RAFTBUS_BUILDS:-gcc clang arm64}"

# inside SCRIPT: runs the script in the clone. The mounts end with the script. After a chroot
# instead of pivot_root, the tests could not create their own namespaces.
inside() {
    # shellcheck disable=SC2016 # The inner shell expands the arguments.
    unshare --mount bash -ec 'mount --bind "$0" "$0"
        for folder in proc sys dev; do mount --rbind "/$folder" "$0/$folder"; done
        cd "$0"
        pivot_root . mnt
        umount --lazy /mnt
        exec "$@"' "$root" \
        env -i -C "$tree" HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin \
        RAFTBUS_JOBS="${RAFTBUS_JOBS:-}" bash -euo pipefail -c "$1"
}

prepare() {
    if [[ ! -x $root/usr/bin/git ]]; then
        install_missing <(echo debootstrap)
        debootstrap --variant=minbase --include=ca-certificates,git testing "$root"
    fi
    cp /etc/hosts /etc/resolv.conf "$root/etc/"
    # A proxy may need this machine's CAs, and its options for apt.
    cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
    apt-config dump Acquire >"$root/etc/apt/apt.conf.d/90host"
    conda cmake cmake=4.4
    ln -sf /opt/cmake/bin/{cmake,ctest} "$root/usr/local/bin/"
    git init --quiet "$root$tree"
    git -C "$root$tree" fetch --quiet "$PWD" HEAD
    git -C "$root$tree" checkout --quiet --force --detach FETCH_HEAD
}

# conda NAME ARGUMENT...: installs packages in /opt/NAME of that system.
conda() {
    [[ -d $root/opt/$1/lib ]] ||
        micromamba create -y -q -p "$root/opt/$1" --relocate-prefix "/opt/$1" -c conda-forge "${@:2}"
}

# program BUILD NAME: prints the path of a script that runs that program of the build outside of its system.
program() {
    local binary=$root$tree/build/$1/$2 libraries=$root/usr/lib/x86_64-linux-gnu loader
    case $1 in
    gcc) loader=("$libraries/ld-linux-x86-64.so.2" --library-path "$libraries") ;;
    clang) loader=("$libraries/ld-linux-x86-64.so.2" --library-path "$root/opt/newest/lib:$libraries") ;;
    arm64) loader=("$root/usr/bin/qemu-aarch64" -L "$root/opt/arm64") ;;
    esac
    printf '#!/bin/bash\nexec %s "$@"\n' "${loader[*]@Q} ${binary@Q}" >"$binary.sh"
    chmod +x "$binary.sh"
    echo "$binary.sh"
}

step_gcc() { inside 'tests/platforms/build.sh gcc'; }

step_clang() {
    conda newest 'rocksdb>=11' 'fmt>=12' 'spdlog>=1.17'
    inside 'tests/platforms/build.sh clang'
}

step_rocksdb() {
    conda rocksdb10 --no-deps rocksdb=10
    inside 'printf "#include \"%s\"\n" storage/kv/rocksdb/*.cpp |
        g++ -std=c++23 -fsyntax-only -DMSGPACK_NO_BOOST -I. -isystem /opt/rocksdb10/include -x c++ -'
}

step_arm64() { inside 'tests/platforms/build.sh arm64'; }

# qemu's log lists the instructions that were executed.
step_crc() {
    inside 'aarch64-linux-gnu-g++ -std=c++23 -O2 -static -I. -o build/crc32c_check \
            tests/platforms/crc32c_check.cpp base/crc32c.cpp
        qemu-aarch64 -d in_asm -D build/crc32c_check.log build/crc32c_check
        grep -m 1 crc32cx build/crc32c_check.log'
}

# runs_of PROGRAM: prints each seed's report, which includes a hash of the whole run.
runs_of() {
    local seed
    for ((seed = 1; seed <= ${RAFTBUS_SEEDS:-100}; seed++)); do
        "$1" sim --seed "$seed" --duration 10s | sed "/^  time /d; s/^/$seed: /"
    done
}

step_seeds() {
    local build expected=$root$tree/build/seeds
    runs_of "$reference" >"$expected"
    for build in "${builds[@]}"; do
        # Under a loader or qemu, raftbus cannot start its simulator.
        runs_of "$(program "$build" raftbus-sim)" | diff "$expected" -
        echo "$build: $(grep -c ' hash ' "$expected") runs are identical"
    done
}

step_exchange() {
    local build
    install_missing <(printf '%s\n' python3-zmq python3-msgpack)
    for build in "${builds[@]}"; do
        echo "---- $build"
        RAFTBUS_BIN=$reference RAFTBUS_OTHER_BIN=$(program "$build" raftbus) PYTHONPATH=tests/platforms \
            /usr/bin/python3 tests/system/run.py exchange_test
    done
}

step_readme() {
    inside 'source launch/packages.sh
        install_missing <(echo g++)
        trap "launch/cluster.sh down && launch/cluster.sh wipe" EXIT
        launch/cluster.sh up
        build/raftbus set colour blue'
    inside tests/run.sh
}

step_extra() {
    conda node nodejs=26
    ln -sf /opt/node/bin/{node,npm,npx} "$root/usr/local/bin/"
    inside 'tests/run.sh extra'
}

steps=("$@")
(($#)) || steps=(gcc clang rocksdb arm64 crc seeds exchange readme)
for step in "${steps[@]}"; do
    if [[ $step == -h || $step == --help ]]; then
        usage
        exit 0
    elif ! declare -F "step_$step" >/dev/null; then
        echo "tests/soak.sh platforms: unknown step '$step'" >&2
        usage >&2
        exit 2
    fi
done
if ((EUID != 0)); then
    echo "tests/soak.sh platforms needs root, for debootstrap and chroot" >&2
    exit 2
fi
prepare
for step in "${steps[@]}"; do
    echo "==== $step (after $SECONDS s)"
    "step_$step"
done
echo "passed: ${steps[*]}"
