# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# packages: installs the Debian packages that are missing. Sourced by cluster.sh and tests/run.sh.
#
# Owns: the one place that calls apt. Must not know: what the packages are for; that is in the
# lists.

# install_missing LIST...: each LIST is a file with one requirement a line:
#   NAME              a package
#   NAME | OTHER      the first of these packages that this release of Debian has
#   NAME (optional)   a package that some releases lack
# Installs what dpkg does not list as installed; does nothing, and needs neither root nor network,
# if none is missing. Asks no questions. If it fails, it prints what to type by hand, and returns 1.
install_missing() {
    local line unmet=() missing=() as_root=()
    if ! command -v apt-get >/dev/null; then
        require_build_tools "$@"
        return
    fi
    while read -r line; do
        [[ -z $line || $line == '#'* ]] || requirement_met "$line" || unmet+=("$line")
    done < <(cat "$@")
    mapfile -t missing < <(choose_packages "${unmet[@]}")
    ((${#missing[@]})) || return 0

    if ((EUID != 0)); then
        if ! command -v sudo >/dev/null; then
            echo "packages are missing and there is no sudo. As root, type:" >&2
            echo "  apt-get update && apt-get install -y ${missing[*]}" >&2
            return 1
        fi
        as_root=(sudo)
    fi
    apt_quietly "${as_root[@]}" -- update || return 1
    mapfile -t missing < <(choose_packages "${unmet[@]}") # The update may change the choice.
    echo "installing ${#missing[@]} packages: ${missing[*]}" >&2
    apt_quietly "${as_root[@]}" -- install -y --no-install-recommends "${missing[@]}"
}

# requirement_met LINE: succeeds if one of the line's packages is installed.
requirement_met() {
    local names package
    IFS='| ' read -ra names <<<"${1% (optional)}"
    for package in "${names[@]}"; do
        ! package_installed "$package" || return 0
    done
    return 1
}

# choose_packages LINE...: prints the package to install for each line. If apt knows none of a
# line's packages, an optional line prints nothing, and any other line prints its first package.
choose_packages() {
    local line names package
    for line; do
        IFS='| ' read -ra names <<<"${line% (optional)}"
        if [[ $line != "${names[0]}" ]]; then
            for package in "${names[@]}"; do
                if [[ $(LC_ALL=C apt-cache policy "$package") == *'Candidate: '[0-9]* ]]; then
                    echo "$package"
                    continue 2
                fi
            done
        fi
        [[ $line == *' (optional)' ]] || echo "${names[0]}"
    done
}

# require_build_tools LIST...: replaces the installation on a system without apt. Fails if a build
# tool of the lists is missing. CMake reports the missing libraries (cmake/require.cmake), because
# only CMake knows where it searches.
require_build_tools() {
    local line tool missing=()
    while read -r line; do
        case $line in
        ninja-build) tool=ninja ;;
        pkg-config) tool=$line ;;
        *) continue ;;
        esac
        command -v "$tool" >/dev/null || missing+=("$tool")
    done < <(cat "$@")
    ((${#missing[@]})) || return 0
    echo "These build tools are missing: ${missing[*]}" >&2
    echo "This system has no apt-get. Install them with its package manager, then try again." >&2
    return 1
}

# Debian's, or one that provides it: NodeSource's nodejs has npm in it, and conflicts with Debian's.
package_installed() {
    grep -qx installed <<<"$(dpkg-query -W -f '${db:Status-Status}\n' "$1" 2>/dev/null)" ||
        grep -q "^installed.* $1," <<<"$(dpkg-query -W -f '${db:Status-Status} ${Provides},\n')"
}

# apt_quietly [PREFIX...] -- ARGUMENTS: apt-get without questions; prints its output only if it
# fails.
apt_quietly() {
    local prefix=() words
    while [[ $1 != -- ]]; do
        prefix+=("$1")
        shift
    done
    shift
    words=$(mktemp)
    if "${prefix[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q \
        -o DPkg::Lock::Timeout=300 "$@" </dev/null >"$words" 2>&1; then
        rm -f "$words"
        return 0
    fi
    tail -n 30 "$words" >&2
    rm -f "$words"
    echo "apt-get $1 failed (above). Fix that, or install the packages by hand, then try again." >&2
    return 1
}
