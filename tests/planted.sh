#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# planted.sh: has the simulator search for every planted bug, and prints a table of the results.
#
# Owns: the columns of tests/planted/results.tsv. Must not know: the single bugs.
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/planted.sh [--write]

Builds the planted bugs for release in build/ (or RAFTBUS_BUILD), plays seeds until each of them is
found, and prints a tab-separated table. Begins with the seeds that found them last time, from
tests/planted/results.tsv.
  --write   begins with seed 1, and writes the table into tests/planted/results.tsv

Exit code 1 if a bug was not found within its bound, or if a run without a bug failed.
END
}

write=
case ${1:-} in
'') ;;
--write) write=1 ;;
-h | --help)
    usage
    exit 0
    ;;
*)
    usage >&2
    exit 2
    ;;
esac

cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
results=tests/planted/results.tsv
build=${RAFTBUS_BUILD:-build}
program=$build/tests/planted/planted
# shellcheck source=launch/jobs.sh
source launch/jobs.sh
jobs=$(build_jobs)

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if ! {
    cmake -S . -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Quick &&
        cmake --build "$build" --target planted -j "$jobs"
} >"$scratch/build.log" 2>&1; then
    tail -n 30 "$scratch/build.log" >&2
    exit 1
fi

# hunt BUG: writes its row into a file of its own.
hunt() {
    local seed=
    [[ -n $write ]] || seed=$(awk -F '\t' -v bug="$1" '$1 == bug { print $4 }' "$results")
    "$program" hunt "$1" ${seed:+"$seed"} >"$scratch/$1.row" 2>&1 || touch "$scratch/failed"
}
export -f hunt
export program scratch write results

"$program" list | xargs -P "$jobs" -I {} bash -c 'hunt {}'

# as_tsv: converts the program's rows, "| bug | what | where | 4 of 50 | 1.0 s | 0.1 s | rule |".
# Any other line reports a failure, and passes unchanged.
as_tsv() {
    awk -F ' *[|] *' -v OFS='\t' '
        !/^[|] / { print; next }
        { split($5, seeds, " of "); sub(/ s$/, "", $6); sub(/ s$/, "", $7) }
        { print $2, $3, $4, seeds[1], seeds[2], $6, $7, $8 }
    '
}

{
    printf 'bug\twhat_goes_wrong\tplanted_in\tseed\tseeds_max\tvirtual_seconds\twall_seconds\tcaught_by\n'
    "$program" list | while read -r bug; do cat "$scratch/$bug.row"; done | as_tsv
} | tee "$scratch/table.tsv"

if [[ -e $scratch/failed ]]; then
    echo "some bugs were not found, or a run without a bug failed: the table is not written" >&2
    exit 1
fi
if [[ -n $write ]]; then
    cat "$scratch/table.tsv" >"$results"
fi
