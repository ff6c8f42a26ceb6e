#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# toolchain.sh: installs the compiler, CMake and Node.js from conda-forge, where they are missing or too old.
#
# Owns: the places of these tools. Must not know: how a version is checked (platform.sh).
set -euo pipefail
launch=$(dirname -- "$(realpath -- "$0")")
# shellcheck source=launch/platform.sh
source "$launch/platform.sh"
# shellcheck source=launch/packages.sh
source "$launch/packages.sh"

tools=/opt/raftbus-toolchain

# install_package NAME PACKAGE: each tool has its own folder, so that its libraries do not replace Debian's.
install_package() {
    if ((EUID != 0)) || ! command -v micromamba >/dev/null; then
        { echo "$2 can be installed only by root, and with micromamba."; toolchain_advice; } >&2
        exit 1
    fi
    echo "installing $2 in $tools/$1"
    micromamba create --quiet --yes --root-prefix "$tools/downloads" --prefix "$tools/$1" \
        --override-channels --channel conda-forge "$2"
    rm -rf "$tools/downloads"
}

# add_to_path PROGRAM...: an existing file is kept as NAME~.
add_to_path() { ln --symbolic --backup=simple --target-directory=/usr/local/bin "$@"; }

# The compiler uses Debian's C library and headers, and its programs need its own C++ runtime.
install_gcc() {
    local name machine
    machine=$(uname -m)
    install_package gcc "gxx_impl_linux-${machine#x86_}=16"
    install_missing <(printf '%s\n' libc6-dev binutils)
    mkdir -p "$tools/bin"
    for name in gcc g++ cc c++; do
        printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$tools/gcc/bin/$machine-conda-linux-gnu-$name" >"$tools/bin/$name"
        chmod +x "$tools/bin/$name"
        add_to_path "$tools/bin/$name"
    done
    echo "$tools/gcc/lib" >/etc/ld.so.conf.d/0-raftbus-toolchain.conf
    ldconfig
}

if [[ $* != '' && $* != --node ]]; then
    echo "usage: launch/toolchain.sh [--node]" >&2
    echo "Installs GCC 16 and CMake 4.4, and with --node also Node.js 26 (docs/start/install.md)." >&2
    exit 2
fi
require_linux
umask 022
require_compiler 2>/dev/null || install_gcc
if ! require_cmake 2>/dev/null; then
    install_package cmake cmake=4.4
    add_to_path "$tools"/cmake/bin/{cmake,ctest}
fi
if (($#)) && ! require_nodejs 2>/dev/null; then
    install_package node nodejs=26
    add_to_path "$tools"/node/bin/{node,npm,npx}
fi
hash -r
if ! { require_compiler && require_cmake && { (($# == 0)) || require_nodejs; }; } 2>/dev/null; then
    echo "The tools are installed, but older ones hide them. Put /usr/local/bin first in PATH, and unset CXX." >&2
    exit 1
fi
echo "the toolchain is ready"
