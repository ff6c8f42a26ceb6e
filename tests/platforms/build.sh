#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# build.sh PLATFORM [TARGET...]: builds raftbus without optimization in build/PLATFORM. run.sh calls
# this script inside Debian testing.
#
# Owns: each platform's compiler and libraries. Must not know: what is done with the programs.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=launch/packages.sh
source launch/packages.sh
# shellcheck source=launch/jobs.sh
source launch/jobs.sh

sysroot=/opt/arm64

# Unpacks the arm64 libraries. Some of them cannot be installed beside those for this machine.
fill_sysroot() {
    local libraries package apt=$sysroot.apt
    local options=(-qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::Cache=$apt"
        -o "Dir::State::lists=$apt/lists" -o Dir::State::status=/dev/null)
    ! cmp -s cmake/packages.txt "$sysroot/packages.txt" || return 0
    mapfile -t libraries < <(grep -e '-dev$' cmake/packages.txt)
    mkdir -p "$apt"/{lists,archives}/partial "$sysroot/usr/lib"
    ln -sfn usr/lib "$sysroot/lib"
    apt-get "${options[@]}" update
    apt-get "${options[@]}" install --download-only --no-install-recommends libc6-dev "${libraries[@]}"
    for package in "$apt"/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$sysroot"
    done
    # Some CMake packages, such as Snappy's, contain absolute paths.
    find "$sysroot/usr/lib" -name '*.cmake' -exec sed -i "s|\"/usr\b|\"$sysroot/usr|g" {} +
    cp cmake/packages.txt "$sysroot"
}

platform=$1
shift
install_missing cmake/packages.txt <(echo g++)
case $platform in
gcc) options=(-DCMAKE_CXX_COMPILER=g++) ;;
clang)
    install_missing <(echo clang-22)
    # Each library is named, so that the other libraries in that prefix do not replace Debian's.
    options=(-DCMAKE_CXX_COMPILER=clang++-22 -DRocksDB_DIR=/opt/newest/lib/cmake/rocksdb
        -Dfmt_DIR=/opt/newest/lib/cmake/fmt -Dspdlog_DIR=/opt/newest/lib/cmake/spdlog
        -DCMAKE_EXE_LINKER_FLAGS=-L/opt/newest/lib)
    ;;
arm64)
    install_missing <(printf '%s\n' g++-aarch64-linux-gnu qemu-user)
    fill_sysroot
    options=(--toolchain "$PWD/cmake/arm64.cmake" "-DCMAKE_SYSROOT=$sysroot")
    ;;
*)
    echo "tests/platforms/build.sh: unknown platform '$platform'; use gcc, clang or arm64" >&2
    exit 2
    ;;
esac
cmake -S . -B "build/$platform" -G Ninja --log-level=WARNING "${options[@]}" -DRAFTBUS_TESTS=OFF \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0
cmake --build "build/$platform" --target "${@:-raftbus_sim_program}" -j "${RAFTBUS_JOBS:-$(build_jobs)}" -- -k 0
