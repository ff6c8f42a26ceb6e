#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# What `cmake --install` makes of the program. `tests/soak.sh packages` tries the whole packages.

load helpers

setup_file() { new_home; }

# install_to PREFIX: the part of the installation that runs the program, below this test's folder.
install_to() {
    DESTDIR=$BATS_TEST_TMPDIR cmake "-DCMAKE_INSTALL_PREFIX=$1" "-Dbuilt_program=$RAFTBUS_BIN" \
        "-Dscratch=$BATS_TEST_TMPDIR/scratch" -Dbin_dir=bin -Ddata_dir=share -Dman_dir=share/man \
        -Dunit_dir=lib/systemd/system -P "$top/cmake/install_generated.cmake"
}

words() { grep -oE '[[:alnum:]-]+' | sort -u; }

@test "each command has a manual page with all words of its help, which groff reads cleanly" {
    run -0 raftbus help --man "$BATS_TEST_TMPDIR"
    local verbs verb page
    verbs=$(raftbus cheat | sed -n 's/^\([a-z-]*\): .*/\1/p')
    [[ $verbs == *completion ]]
    for verb in $verbs; do
        run -0 --separate-stderr groff -k -ww -man -Tutf8 -P-cbou "$BATS_TEST_TMPDIR/raftbus-$verb.1"
        [ -z "$stderr" ]
        page=$output
        run -0 comm -23 <(raftbus help "$verb" | sed -E 's/^(Usage|Subcommands|Options.*|Examples)://' | words) \
            <(words <<<"$page")
        [ -z "$output" ]
        grep -qF "raftbus\\-${verb//-/\\-}(1)" "$BATS_TEST_TMPDIR/raftbus.1"
    done
}

@test "manual pages need a directory" {
    run -2 raftbus help --man "$BATS_TEST_TMPDIR/missing"
    says "cannot write" "No such file" "an existing directory"
}

@test "the unit names the installed program and configuration, which a node accepts" {
    install_to /opt/x
    cd "$BATS_TEST_TMPDIR/opt/x"
    grep -q '^ExecStart=/opt/x/bin/raftbus node --config /opt/x/etc/raftbus/raftbus.conf$' \
        lib/systemd/system/raftbus.service
    run -0 raftbus node --config etc/raftbus/raftbus.conf --print-config
    [ -s share/man/man1/raftbus.1 ]
    [ -s share/bash-completion/completions/raftbus ]
}

@test "a second installation keeps the operator's configuration" {
    install_to /usr
    [ -s "$BATS_TEST_TMPDIR/etc/raftbus/raftbus.conf" ]
    echo 'id = 2' >"$BATS_TEST_TMPDIR/etc/raftbus/raftbus.conf"
    install_to /usr
    [ "$(cat "$BATS_TEST_TMPDIR/etc/raftbus/raftbus.conf")" = 'id = 2' ]
}

# broken_links FOLDER: prints each link of a page in the folder that leads to no file there.
broken_links() {
    local page link
    find "$1" -name '*.md' | while read -r page; do
        sed '/^ *```/,/^ *```/d' "$page" | grep -oP '\]\(\K(?!https?:)[^)#]+' | while read -r link; do
            [[ -e ${page%/*}/$link ]] || echo "${page#"$1"/}: $link"
        done
    done
}

@test "every link of the installed manual leads to an installed file" {
    local manual=$BATS_TEST_TMPDIR/opt/x/share/doc/raftbus
    DESTDIR=$BATS_TEST_TMPDIR run -0 cmake -DCMAKE_INSTALL_PREFIX=/opt/x -Ddoc_dir=share/doc/raftbus \
        -P "$top/cmake/install_manual.cmake"
    run -0 broken_links "$manual"
    [ -z "$output" ]
    rm "$manual/actors/README.md"
    run -0 broken_links "$manual"
    says "CONTRIBUTING.md: actors/README.md"
}

@test "the installed program has its debug information in a separate file, which gdb finds" {
    local build=${RAFTBUS_BIN%/*} installed=$BATS_TEST_TMPDIR/opt/x/bin/raftbus
    [[ -f $build/cmake_install.cmake ]] || skip "RAFTBUS_BIN is not in a build directory"
    for _ in first second; do
        DESTDIR=$BATS_TEST_TMPDIR run -0 cmake --install "$build" --prefix /opt/x --component program
        [[ $output != *Warning* ]]
    done
    run -0 readelf --sections --wide "$installed"
    [[ $output == *.symtab* && $output != *.debug_info* ]]
    run -0 gdb -batch -ex 'break raftbus::Leader::advance_commit' "$installed"
    says "leader.cpp, line"
}
