#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# clang_tidy.sh: looks for suspicious code (.clang-tidy). Builds nothing.
#
# Owns: which sources are looked at. Those of one floor are read together, which is many times faster.
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/clang_tidy.sh [REVISION | --all]

Checks the sources that have changed since REVISION, also those that git does not track yet. The
default is the commit named in tests/lint/clang_tidy_base.txt. A source that has passed on this
machine is not checked again until it changes; ~/.cache/raftbus/clang-tidy lists those sources.
--all checks every source. The base may move only to a commit that has passed with --all.
The exit code is 1 if anything is found, and 2 if the revision is missing.
END
}

cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
git() { command git -c safe.directory="$PWD" "$@"; }
# Each line of this file has the hash and the name of a source that has passed with this configuration.
passed=${XDG_CACHE_HOME:-$HOME/.cache}/raftbus/clang-tidy/$(git hash-object .clang-tidy)

# changed_since REVISION: lists the sources whose content is new. A file that was only moved is left out.
changed_since() {
    if ! git rev-parse --quiet --verify "$1^{commit}" >/dev/null; then
        echo "tests/clang_tidy.sh: this clone lacks the base commit '$1'." \
            "Run 'git fetch --unshallow', or check every source with --all." >&2
        return 2
    fi
    git diff --name-only -M100% --diff-filter=dr "$1" -- '*.?pp' &&
        git ls-files --others --exclude-standard -- '*.?pp'
}

# with_hashes: prints a line of $passed for each name on stdin.
with_hashes() { xargs -r sha1sum; }

not_passed_yet() { with_hashes | { grep -vxFf <(cat "$passed" 2>/dev/null) || true; } | awk '{ print $2 }'; }

case ${1:-} in
-h | --help)
    usage
    exit 0
    ;;
--all) sources=$(git ls-files --cached --others --exclude-standard -- '*.?pp') ;;
*) sources=$(changed_since "${1:-$(<tests/lint/clang_tidy_base.txt)}" | not_passed_yet) ;;
esac
hashes=$(with_hashes <<<"$sources") # A source may change while clang-tidy runs.

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
for source in $sources; do
    floor=${source/#tests\//tests_}
    # Each of these sources is a program of its own.
    [[ $source != clients/cpp/tests/* && $source != bench/* && $source != docs/* ]] || floor=${source//\//_}
    [[ $source != tests/clients/core_test.cpp ]] || floor=core_test # it is compiled alone
    [[ $source != cli/sim/forward.cpp ]] || floor=forward # It defines run_sim() too.
    [[ $source != library/* ]] || floor=library # Its Node is not the bus's.
    [[ $source != */private_logging.cpp && $source != */buggy_machines.cpp && $source != */machine_user/* ]] ||
        floor=${source//\//_}
    echo "#include \"$source\"  // NOLINT" >>"$scratch/${floor%%/*}.cpp"
done
echo "clang-tidy: $(wc -w <<<"$sources") sources"
find "$scratch" -name '*.cpp' -print0 | xargs -0 -r -P "$(nproc)" -I {} \
    clang-tidy-22 --quiet --config-file=.clang-tidy {} -- -std=c++23 -Wno-cpp -I. -fno-caret-diagnostics \
    -I./clients/cpp/include -I./library/include -DMSGPACK_NO_BOOST -DSPDLOG_COMPILED_LIB -DSPDLOG_FMT_EXTERNAL \
    -DRAFTBUS_SIM -DRAFTBUS_VERSION='"0"' || exit 1
if [[ -n $hashes ]] && mkdir -p "${passed%/*}"; then echo "$hashes" >>"$passed"; fi
