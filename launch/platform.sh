# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=sh
# platform: refuses a system on which raftbus cannot be built or run.
#
# Owns: the requirements, and the advice for other systems. This file runs before anything is known
# about the system, so it uses only POSIX syntax, which the bash 3.2 of macOS also reads.

# refuse_platform LINE...: prints the lines and the alternative, and returns 1.
refuse_platform() {
    printf '%s\n' "$@" "Nothing was installed. To run three nodes in containers instead:" \
        "  docker compose -f launch/compose.yaml build" \
        "  docker compose -f launch/compose.yaml up -d" >&2
    return 1
}

# is_older_version VERSION MAJOR MINOR: false also for a version that does not begin with a number.
is_older_version() {
    echo "$1" | awk -F. -v major="$2" -v minor="$3" \
        '{ exit !(/^[0-9]/ && ($1 + 0 < major || ($1 + 0 == major && $2 + 0 < minor))) }'
}

# Fails unless the scripts and the program can run here.
require_linux() {
    if [ "$(uname -s)" != Linux ]; then
        refuse_platform "raftbus needs Linux, such as Debian 12, but this system is $(uname -s)."
    elif [ ! -d /proc/self/fd ]; then
        refuse_platform "raftbus needs Linux with /proc mounted, but this system has no /proc/self."
    elif is_older_version "${BASH_VERSION:-}" 4 4; then
        refuse_platform "This script needs bash 4.4 or later, but this system has $BASH_VERSION."
    elif ! realpath -ms / >/dev/null 2>&1; then
        refuse_platform "This script needs GNU coreutils, but this system has no realpath -m."
    fi
}

os_release_field() { sed -n "s/^$1=//p" /etc/os-release 2>/dev/null | tr -d "\"'"; }

# Distributions that derive from Debian have their own version numbers, so the C library shows their
# age. Without apt, the user supplies the libraries, and CMake checks them.
distribution_is_too_old() {
    command -v apt-get >/dev/null || return 1
    case $(os_release_field ID) in
    debian) is_older_version "$(os_release_field VERSION_ID)" 12 0 && return ;;
    ubuntu) is_older_version "$(os_release_field VERSION_ID)" 23 4 && return ;;
    esac
    is_older_version "$(getconf GNU_LIBC_VERSION 2>/dev/null | sed 's/^glibc //')" 2 36
}

# toolchain_advice [OPTION]: prints the commands that install the tools. The manual has the same ones.
toolchain_advice() {
    printf '%s\n' "To install the toolchain on Debian, run as root in the source tree (docs/start/install.md):" \
        "  apt-get update && apt-get install -y curl ca-certificates bzip2" \
        "  curl -fL https://micro.mamba.pm/api/micromamba/linux-$(uname -m | sed s/x86_//)/latest | tar -xj -C /usr/local bin/micromamba" \
        "  launch/toolchain.sh${1:+ $1}"
}

# require_tool NAME NEEDED PROGRAM FOUND [OPTION]: fails unless FOUND, the version of PROGRAM, is at
# least NEEDED. FOUND is empty if the program is missing. toolchain.sh needs OPTION for this tool.
require_tool() {
    if [ -z "$4" ]; then
        problem="$3 was not found"
    elif [ "$(printf '%s\n' "$2" "$4" | sort -V | head -n 1)" != "$2" ]; then
        problem="$3 is version $4"
    else
        return 0
    fi
    refuse_platform "raftbus needs $1 $2 or later, but $problem." "$(toolchain_advice "${5:-}")"
}

# cmake/toolchain.cmake checks the same versions. CXX may have options after the program.
require_compiler() {
    compiler=${CXX:-c++}
    case $($compiler --version 2>/dev/null) in
    *clang*) require_tool clang 22 "$compiler" "$($compiler -dumpversion)" ;;
    *) require_tool GCC 16 "$compiler" "$($compiler -dumpfullversion 2>/dev/null)" ;;
    esac
}

require_cmake() {
    require_tool CMake 4.4 cmake "$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')"
}

require_nodejs() {
    require_tool Node.js 26 node "$(node --version 2>/dev/null | tr -d v)" --node
}

# Fails unless raftbus can also be built here. Call it before installing any package.
require_build_platform() {
    require_linux || return
    if distribution_is_too_old; then
        refuse_platform "$(os_release_field PRETTY_NAME | grep . || echo This system) is too old to build raftbus." \
            "The build needs Debian 12 or later, or a distribution that is as recent," \
            "with OpenSSL 3 and RocksDB 7.8."
    else
        require_compiler && require_cmake
    fi
}
