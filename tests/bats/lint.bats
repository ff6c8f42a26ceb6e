#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# Each check of tests/lint/run.py and tests/clang_tidy.sh finds a fault in a new file, and ignores
# exempt files.

# bats file_tags=linters

bats_require_minimum_version 1.5.0

# Creates a repository whose only commit has faulty, exempt files.
setup() {
    cd "$BATS_TEST_TMPDIR" || return
    export XDG_CACHE_HOME=$BATS_TEST_TMPDIR/cache
    git init --quiet repository
    cd repository || return
    write old.py 'import os' 'def untyped(x): return x + y'
    write old.sh 'cd nowhere'
    write observe/page/web/old.js 'var shared = 1;' 'shared.missing();'
    write bench/old.cpp 'bool old(int a) { return a == a; }'
    git add .
    git -c user.name=test -c user.email=test@localhost commit --quiet --no-gpg-sign -m old
    mkdir tests
    (cd "$BATS_TEST_DIRNAME/../.." && cp --parents clients/js/package.json tests/system/harness/nodejs.py "$OLDPWD")
    cp -r "$BATS_TEST_DIRNAME/../lint" tests/
    cp "$BATS_TEST_DIRNAME/../clang_tidy.sh" tests/
    cp "$BATS_TEST_DIRNAME/../../.clang-tidy" .
    git rev-parse HEAD >tests/lint/clang_tidy_base.txt
    write tests/lint/exempt.txt "commit $(git rev-parse HEAD)" "$(git ls-files)"
}

# write FILE LINE...
write() {
    mkdir -p "$(dirname "$1")"
    printf '%s\n' "${@:2}" >"$1"
}

# reported PLACE...: the output has reports for exactly these places, each of the form FILE:LINE.
reported() {
    diff <(printf '%s\n' "$@" | sort) <(grep -oE '^[^ :(]+[:(][0-9]+' <<<"$output" | tr '(' : | sort -u)
}

# Skips the test if the command that has just run could not install its tools.
needs_registry() {
    [[ $output != *"npm's registry cannot be reached"* ]] || skip "npm's registry cannot be reached"
}

@test "the linters report new files, including tests and scripts without a suffix" {
    write tool '#!/bin/sh' 'cd nowhere'
    write tests/new_test.py 'import os'
    write tests/new_test.mjs 'console.log(AbortController?.name);' 'missing();'
    write new.ts 'interface Removed {' '  field: number;' '}' 'export const same = (a: Removed) => a.field == 1;'
    run -1 tests/lint/run.py exemptions shellcheck flake8 oxlint
    needs_registry
    reported tool:2 tests/new_test.py:1 tests/new_test.mjs:2 new.ts:4
    [ "${lines[-1]}" = "1 passed, 3 failed, 0 skipped" ]
}

@test "the type checkers report new source, which may use exempt files, and ignore tests" {
    write new.py 'import old' 'old.untyped(1)' 'number: int = "text"'
    write observe/page/web/new.js 'shared.toFixed();' 'shared.toUpperCase();'
    write tests/new_test.py 'number: int = "text"'
    write tests/new_test.mjs '"text".toFixed();'
    run -1 tests/lint/run.py mypy tsc-web
    needs_registry
    reported new.py:3 observe/page/web/new.js:2
    [ "${lines[-1]}" = "0 passed, 2 failed, 0 skipped" ]
}

@test "a script of the web UI may share its top-level names, but not leave a local one unused" {
    write observe/page/web/new.js 'function forOthers() {' '  const unused = shared;' '}'
    run tests/lint/run.py oxlint
    needs_registry
    [ "$status" = 1 ]
    reported observe/page/web/new.js:2
}

@test "the checks of JavaScript state which Node.js they need" {
    local programs=$BATS_TEST_TMPDIR/programs
    mkdir "$programs"
    ln -s "$(command -v git)" "$programs"
    write new.mjs 'export {};'
    run -1 env PATH="$programs" tests/lint/run.py oxlint
    [[ $output == *"node is not in PATH. Install Node.js 26 or later"* ]]

    write "$programs/node" '#!/bin/sh' 'echo v24.1.0'
    chmod +x "$programs/node"
    run -1 env PATH="$programs" tests/lint/run.py oxlint tsc-web tsc-client
    [[ $output == *"is Node.js 24.1.0, which is too old. Install Node.js 26 or later"* ]]
    [ "${lines[-1]}" = "0 passed, 3 failed, 0 skipped" ]
}

@test "an exemption can follow a moved file, but cannot name a deleted or new one" {
    git mv old.py moved.py
    run -1 tests/lint/run.py exemptions
    [[ $output == *"old.py does not exist"* ]]
    sed -i s/old.py/moved.py/ tests/lint/exempt.txt
    run -0 tests/lint/run.py exemptions

    write new.py 'import sys'
    echo new.py >>tests/lint/exempt.txt
    run -1 tests/lint/run.py exemptions
    [[ $output == *"new.py is new"* ]]
}

@test "clang-tidy reports new sources in every folder, tracked or not, and remembers no failure" {
    command -v clang-tidy-22 >/dev/null || skip "clang-tidy-22 is not installed"
    local file
    for file in messages/a.cpp bench/b.cpp bench/c.cpp tests/fuzz/d.cpp; do
        write "$file" 'int main(int a, char**) { return a == a; }'
    done
    git add bench/b.cpp tests/lint/clang_tidy_base.txt
    git -c user.name=test -c user.email=test@localhost commit --quiet --no-gpg-sign -m new
    run -1 tests/clang_tidy.sh
    output=${output//"$PWD/"/}
    output=${output//.\//}
    reported messages/a.cpp:1 bench/b.cpp:1 bench/c.cpp:1 tests/fuzz/d.cpp:1
    [ ! -e "$XDG_CACHE_HOME/raftbus" ]
}

@test "clang-tidy checks a source that has passed only after it changes, and leaves the tree alone" {
    command -v clang-tidy-22 >/dev/null || skip "clang-tidy-22 is not installed"
    write messages/a.cpp 'int main() { return 0; }'
    local before
    before=$(git status --porcelain)
    run -0 tests/clang_tidy.sh
    [ "${lines[0]}" = "clang-tidy: 1 sources" ]
    run -0 tests/clang_tidy.sh
    [ "${lines[0]}" = "clang-tidy: 0 sources" ]
    [ "$(git status --porcelain)" = "$before" ]
    write messages/a.cpp 'int main(int a, char**) { return a == a; }'
    run -1 tests/clang_tidy.sh
}

@test "a check whose base commit is missing fails" {
    local missing=0123456789012345678901234567890123456789
    echo "$missing" >tests/lint/clang_tidy_base.txt
    run -2 tests/clang_tidy.sh
    [[ $output == *"lacks the base commit '$missing'"* ]]
    sed -i "1s/.*/commit $missing/" tests/lint/exempt.txt
    run -1 tests/lint/run.py exemptions
    [[ $output == *"lacks the base commit $missing"* ]]
}
