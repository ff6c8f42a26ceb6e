#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# planted.sh: has the simulator search for every planted bug, and prints a table of the results.
#
# Owns: the table's head, and its place in tests/planted/results.md. Must not know: the single bugs.
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/planted.sh [--write]

Builds the planted bugs for release in build/ (or RAFTBUS_BUILD), plays seeds until each of them is
found, and prints a table. Begins with the seeds that found them last time, by the table in
tests/planted/results.md.
  --write   begins with seed 1, and writes the table into tests/planted/results.md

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
page=tests/planted/results.md
build=${RAFTBUS_BUILD:-build}
program=$build/tests/planted/planted
# shellcheck source=launch/jobs.sh
source launch/jobs.sh
jobs=$(build_jobs)

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if ! {
    cmake -S . -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Release &&
        cmake --build "$build" --target planted -j "$jobs"
} >"$scratch/build.log" 2>&1; then
    tail -n 30 "$scratch/build.log" >&2
    exit 1
fi

# hunt BUG: writes its row into a file of its own.
hunt() {
    local seed=
    [[ -n $write ]] || seed=$(sed -n "s/^| $1 |[^|]*|[^|]*| *\([0-9]*\) of .*/\1/p" "$page")
    "$program" hunt "$1" ${seed:+"$seed"} >"$scratch/$1.row" 2>&1 || touch "$scratch/failed"
}
export -f hunt
export program scratch write page

"$program" list | xargs -P "$jobs" -I {} bash -c 'hunt {}'

{
    echo "| bug | what goes wrong | planted in | seeds | virtual time | wall time | caught by |"
    echo "| --- | --- | --- | --- | --- | --- | --- |"
    "$program" list | while read -r bug; do cat "$scratch/$bug.row"; done
} | tee "$scratch/table.md"

if [[ -e $scratch/failed ]]; then
    echo "some bugs were not found, or a run without a bug failed: the table is not written" >&2
    exit 1
fi
if [[ -n $write ]]; then
    awk -v table="$scratch/table.md" '
        /<!-- end of planted bugs -->/ { skips = 0 }
        !skips { print }
        /<!-- planted bugs -->/ { skips = 1; while ((getline line < table) > 0) print line }
    ' "$page" >"$scratch/page.md"
    cat "$scratch/page.md" >"$page"
fi
