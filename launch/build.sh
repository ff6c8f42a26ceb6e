# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# build: builds build/raftbus for cluster.sh, and tells the user how long that takes.
#
# Owns: the estimate and the progress bar. Must not know: anything about the cluster.
#
# unit_costs.tsv has the CPU time of each compilation unit on one reference machine. A short
# compilation shows how much faster or slower this machine is.

# shellcheck source=launch/jobs.sh
source "${BASH_SOURCE[0]%/*}/jobs.sh"

declare -A unit_costs=() # CPU seconds on the reference machine, by the name of the object file
pending_cost=0           # the sum over the units that this build compiles
largest_cost=0           # the maximum over those units

load_unit_costs() {
    local name seconds
    while read -r name seconds; do
        [[ $name == '#'* ]] || unit_costs[$name]=$seconds
    done <"${BASH_SOURCE[0]%/*}/unit_costs.tsv"
}

# cost_of LINE: sets `cost` for one line of Ninja's output. Steps without a recorded cost are short.
cost_of() {
    cost=0
    [[ $1 != '['*'] Building '* ]] || cost=${unit_costs[${1##*/}]:-1}
}

# A dry run of build.ninja itself would stop at the step that regenerates that file.
find_pending_units() {
    local line cost
    echo 'include build.ninja' >build/dry-run.ninja
    while read -r line; do
        cost_of "$line"
        pending_cost=$((pending_cost + cost))
        largest_cost=$((cost > largest_cost ? cost : largest_cost))
    done < <(ninja -C build -f dry-run.ninja -n raftbus)
}

# Prints the CPU time of the sample compilation in milliseconds, or fails.
sample_milliseconds() {
    local TIMEFORMAT='%3U %3S' times
    times=$({ time "${CXX:-c++}" -std=c++20 -O1 -x c++ -S -o /dev/null - >/dev/null 2>&1 \
        <<<$'#include <map>\n#include <string>\ntemplate class std::map<int, std::string>;'; } 2>&1) || return
    times=${times//[.,]/}
    echo $((10#${times% *} + 10#${times#* }))
}

# Prints the expected wall time in seconds, for an idle machine and an empty compiler cache.
estimate_seconds() {
    local reference=${unit_costs[sample_ms]} sample parallel shared
    sample=$(sample_milliseconds) || sample=$reference
    parallel=$(($(build_jobs) < $(nproc) ? $(build_jobs) : $(nproc)))
    shared=$((pending_cost / parallel))
    echo $(((shared > largest_cost ? shared : largest_cost) * sample / reference))
}

duration_text() {
    if (($1 < 90)); then echo "a minute or less"; else echo "about $((($1 + 30) / 60)) minutes"; fi
}

# draw_bar FINISHED_COST SECONDS
draw_bar() {
    local width=20 percent filled empty
    percent=$((100 * $1 / pending_cost))
    percent=$((percent < 99 ? percent : 99)) # The program is linked after the last unit.
    printf -v filled '%*s' $((width * percent / 100)) ''
    printf -v empty '%*s' $((width - ${#filled})) ''
    printf '\r\e[K[%s%s] %2d%%  %d:%02d' "${filled// /#}" "${empty// /.}" "$percent" $(($2 / 60)) $(($2 % 60))
}

# Replaces Ninja's lines of progress with one bar, and passes all other lines on. Ninja prints a
# line into a pipe when a step has ended.
show_progress() {
    local line='' piece status cost finished=0 started=$SECONDS
    while :; do
        draw_bar "$finished" $((SECONDS - started))
        status=0
        IFS= read -r -t 1 piece || status=$?
        line+=$piece
        ((status <= 128)) || continue # A second has passed.
        if [[ $line =~ ^\[[0-9]+/[0-9]+\] ]]; then
            cost_of "$line"
            finished=$((finished + cost))
        elif [[ -n $line ]]; then
            printf '\r\e[K%s\n' "$line"
        fi
        line=''
        ((status == 0)) || break
    done
    printf '\r\e[K'
}

# build_program LOG: builds in the current directory, and writes only to stderr and to LOG. An
# existing build directory keeps its build type.
build_program() {
    local options=() build
    unset NINJA_STATUS
    [[ -f build/CMakeCache.txt ]] || options=(-DCMAKE_BUILD_TYPE=Quick)
    if ! cmake -S . -B build -G Ninja "${options[@]}" >"$1" 2>&1; then
        tail -n 30 "$1" >&2
        return 1
    fi
    load_unit_costs
    find_pending_units
    # `raftbus sim` takes the same lock while it builds the simulator.
    build=(flock --close build cmake --build build --target raftbus -j "$(build_jobs)")
    if ((pending_cost > 0)); then
        echo "building build/raftbus; on this machine that takes $(duration_text "$(estimate_seconds)")" >&2
    fi
    if ((pending_cost > 0)) && [[ -t 2 && ${TERM:-dumb} != dumb ]]; then
        "${build[@]}" 2>&1 | show_progress >&2
        return "${PIPESTATUS[0]}"
    fi
    "${build[@]}" >&2
}
