# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# build: builds build/raftbus for cluster.sh.
#
# Owns: the calls of CMake and Ninja. Must not know: anything about the cluster.

# shellcheck source=launch/jobs.sh
source "${BASH_SOURCE[0]%/*}/jobs.sh"

# A dry run of build.ninja itself would stop at the step that regenerates that file.
program_is_current() {
    echo 'include build.ninja' >build/dry-run.ninja
    [[ $(ninja -C build -f dry-run.ninja -n raftbus) == *'no work to do'* ]]
}

# build_program LOG: builds in the current directory, and writes only to stderr and to LOG. An
# existing build directory keeps its build type.
build_program() {
    local options=()
    [[ -f build/CMakeCache.txt ]] || options=(-DCMAKE_BUILD_TYPE=Quick)
    if ! cmake -S . -B build -G Ninja "${options[@]}" >"$1" 2>&1; then
        tail -n 30 "$1" >&2
        return 1
    fi
    if program_is_current; then return 0; fi
    if [[ -e build/raftbus ]]; then
        echo "updating build/raftbus" >&2
    else
        echo "building build/raftbus; the first build takes several minutes" >&2
    fi
    # `raftbus sim` takes the same lock while it builds the simulator.
    flock --close build cmake --build build --target raftbus -j "$(build_jobs)" >&2
}
