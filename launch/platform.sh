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
        refuse_platform "raftbus needs Linux, such as Debian 12 or 13, but this system is $(uname -s)."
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
# age. Without apt, the user supplies the tools, and CMake checks all of them but itself.
distribution_is_too_old() {
    if ! command -v apt-get >/dev/null; then
        is_older_version "$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')" 3 24
        return
    fi
    case $(os_release_field ID) in
    debian) is_older_version "$(os_release_field VERSION_ID)" 12 0 && return ;;
    ubuntu) is_older_version "$(os_release_field VERSION_ID)" 23 4 && return ;;
    esac
    is_older_version "$(getconf GNU_LIBC_VERSION 2>/dev/null | sed 's/^glibc //')" 2 36
}

# Fails unless raftbus can also be built here. Call it before installing any package.
require_build_platform() {
    require_linux || return
    distribution_is_too_old || return 0
    refuse_platform "$(os_release_field PRETTY_NAME | grep . || echo This system) is too old to build raftbus." \
        "The build needs Debian 12 or later, or a distribution that is as recent," \
        "with GCC 12, CMake 3.24, OpenSSL 3 and RocksDB 7.8."
}
