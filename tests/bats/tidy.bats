# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# tidy: rules that hold for the whole tree. Compiles nothing.

bats_require_minimum_version 1.5.0

setup() {
    cd "$BATS_TEST_DIRNAME/../.." || return
    mapfile -t sources < <(files '*.?pp')
    [[ " ${sources[*]} " == *" cli/main.cpp "* ]] # or git does not work here
}

# files PATTERN...: the tree's files, and new ones that git does not know yet.
files() {
    git -c safe.directory='*' ls-files --cached --others --exclude-standard -- "$@" |
        perl -lne 'print if -f'
}

# none: fails if there is anything on stdin, and prints it.
none() {
    local found
    found=$(cat)
    [[ -z $found ]] || {
        echo "$found"
        return 1
    }
}

# only FILE...: fails unless stdin has the names of these files.
only() { diff <(printf '%s\n' "$@" | LC_ALL=C sort) <(LC_ALL=C sort); }

# ---- layers

# The column of layers, from the bottom up. The simulator and observe/ are side by side.
layers=(base messages storage actors bus clients node etcd sim observe library cli)

# includes FOLDER...: prints each file of the project that the folders' sources include, also indirectly.
includes() {
    files "${@/%/*.?pp}" | sed 's/.*/#include "&"/' | g++ -std=c++23 -x c++ -I. -MM -MG -nostdinc - |
        tr ' ' '\n' | sort -u
}

@test "each layer includes only itself and layers below it" {
    local layer below=raftbus # The installed headers have this prefix.
    for layer in "${layers[@]}"; do
        below+="|$layer"
        [[ $layer != observe ]] || below=${below/|sim/}
        files "$layer/*.?pp" | xargs grep -nE '^ *#include "[^"]*/' | grep -vE "#include \"($below)/" || true
        [[ $layer != observe ]] || below+='|sim'
    done | none
}

# The test "Raft knows nothing of keys and values" keeps the log below storage/kv/.
@test "within storage, the commands and the disk are at the bottom, and execution is at the top" {
    local folder
    for folder in commands disk; do
        grep -rn '#include "storage/' "storage/$folder" | grep -v "#include \"storage/$folder/" || true
    done | none
    # KvLayers gives the executor its tables, and runs it.
    grep -rl '#include "storage/kv/apply/' storage | grep -v '^storage/kv/apply/' | only storage/kv/layers.{cpp,hpp}
}

@test "what measures a cluster includes nothing of what explains it" {
    grep -rn '#include "observe/why/' observe/health | none
}

@test "the client libraries include nothing of the server" {
    grep -rnE '#include "(storage|actors|bus)/' clients | none
}

@test "only the commands live in the namespace cli" {
    grep -lE '^namespace raftbus::cli\b' "${sources[@]}" | grep -vE '^(tests/)?cli/' | none
}

@test "Raft knows nothing of keys and values" {
    includes actors/{election,replicator,storage}/ storage/{log,disk}/ >"$BATS_TEST_TMPDIR/included"
    grep -qx base/check.hpp "$BATS_TEST_TMPDIR/included"
    grep -E '^(storage/kv|actors/gateway|actors/state_machine)/' "$BATS_TEST_TMPDIR/included" | none
}

@test "the commands, the server and the recorder use the store through its interfaces" {
    # The commands in cli/sim/ belong to the simulator, which assembles its own store.
    includes cli/{auth,bench,cluster,data,help,maintenance,migrate,observe,running,shell}/ node/ observe/ etcd/{member,relay,switch}/ library/embedded/ >"$BATS_TEST_TMPDIR/included"
    grep -qx storage/kv/state.hpp "$BATS_TEST_TMPDIR/included"
    grep -E '^storage/kv/(layers|metadata/parts|apply/(execute|key_writer))\.hpp' "$BATS_TEST_TMPDIR/included" | none
}

@test "no actor includes another actor" {
    local actor
    for actor in election replicator storage state_machine gateway; do
        grep -rnE '#include "actors/[^/]+/' "actors/$actor" | grep -v "#include \"actors/$actor/" || true
    done | none
}

@test "the core of the clients does not know the library's thread" {
    grep -rn '#include "clients/cpp/src/' clients/cpp/core | none
}

@test "the command has no connection to a node's port for clients besides the core's and the load's" {
    grep -rlE 'socket_type::dealer|ZMQ_DEALER' cli library observe etcd node clients/cpp |
        only clients/cpp/core/link.cpp cli/bench/load/load.cpp etcd/member/peer_survey.cpp # That one asks peer ports.
}

@test "the bus includes no single actor, only their common interface" {
    grep -rnE '#include "actors/' bus --include='*.?pp' |
        grep -vE 'actors/(actor|context|dispatch)\.hpp' | none
}

@test "the bus does not know etcd, and the relay does not know the member" {
    grep -rniE 'etcd|initial-cluster|-(peer|client)-urls|member_advice' bus | none
    grep -rn '#include "' etcd/relay | grep -vE '#include "(base|bus|etcd/relay)/' | none
}

@test "the simulator knows nothing of real processes, nor do its tests" {
    grep -rnP '#include "(base/(os|net|program)|bus|clients|node(?!/recording)|etcd(?!/(api|translator)))/' sim tests/sim tests/planted | none
}

@test "the program can be built without the simulator" {
    grep -rlE '#include "(cli/)?sim/' cli | grep -v '^cli/sim/' | none
}

@test "one folder knows RocksDB" {
    grep -lE '#include <rocksdb' "${sources[@]}" | grep -v -e '^storage/kv/rocksdb/' -e table_files_test | none
}

@test "what the simulator runs has no clock, no randomness, no thread and no socket" {
    grep -rnE '_clock::now|clock_gettime|random_device|sleep_for|thread_local|std::(mutex|thread|async|atomic)|#include <zmq' \
        base/*.?pp messages storage actors node/recording sim --include='*.?pp' |
        grep -v '^messages/auth/curve\.' | # Only real processes load keys.
        grep -vE '^storage/(disk/(posix_disk.cpp|posix_reserve.hpp|gentle_pace.hpp):|(values/(files|cache|live_cache|cache_meter).hpp|values/posix_value_disk.cpp|kv/rocksdb/(read_ahead.hpp|room_merge.cpp|state_memory.hpp)):.*std::(atomic|mutex)|kv/rocksdb/table_file.cpp:.*thread_local)' | none
}

@test "the translation of etcd's API has no clock, no thread and no socket" {
    grep -rnE '#include ("base/(os|net)/|"bus/client_port/local_clients|<(sys|openssl)/|<(thread|mutex|unistd.h)>)' \
        etcd/{api,services,translator} etcd/transport/*session* base/net/*session* |
        grep -vE '"base/net/(byte_queue|http_parser|http_session|session).hpp' | none
}

@test "only the old rules know the cluster versions below the oldest supported one" {
    local oldest version='\b(of_|cluster_)?version(_|\(\)|\]\.number\(\))?|versions_?\.(oldest|newest|cluster\(\))'
    oldest=$(grep -oP 'kVersions\{\K\d+' messages/raft/versions.hpp)
    # Every gate has its constant in versions.hpp, and ends when its version becomes the oldest.
    grep -rnoP 'constexpr.* kKnows\w+ = \d+' "${layers[@]}" |
        awk -v oldest="$oldest" '$NF <= oldest || !/^messages.raft.versions.hpp/' | none
    grep -oP '= of_version < \K\d+' storage/old/old_rules.hpp | awk -v oldest="$oldest" '$1 > oldest' | none
    # The other files compare the versions of a format, a key, or a user's machine.
    grep -rlP "($version) *([<>]=?|[=!]=) *([1-9]|k(?!Knows|Versions\b))|\bof_version\b" "${layers[@]}" --include='*.?pp' |
        only storage/old/old_rules.hpp cli/migrate/redis_dump.cpp messages/codec.cpp base/net/http_parser.cpp \
            node/backup/backup_file.cpp etcd/switch/converted_state.cpp sim/machine/machine_check.cpp \
            storage/{kv/rocksdb/file_format,log/format}.cpp
}

@test "only these places start threads or lock" {
    grep -rlE 'std::(jthread|thread\b[^:]|async|mutex|shared_mutex|condition_variable|counting_semaphore)' "${layers[@]}" --exclude-dir=cpp |
        only bus/workers/job_runner.hpp base/os/{inbox.hpp,memory_limit.cpp,resolver.cpp,strand.hpp,task_threads.hpp,thread_limit.?pp} bus/client_port/receive_hook.cpp \
            bus/client_port/local_clients.hpp etcd/{relay/relay.hpp,member/peer_survey.?pp} \
            storage/values/{files.hpp,posix_value_disk.cpp} bus/recent_marks.hpp bus/metrics/{client_sockets,journal,vitals}.hpp node/host/usage.cpp observe/page/{login,sampler}.?pp node/backup/scheduler.?pp \
            storage/disk/posix_{disk.cpp,reserve.hpp} cli/sim/seeds.cpp node/{black_box.hpp,host/{data_watch,log_writer}.?pp,inspector.?pp,instance.cpp,logger.cpp,value_recording.?pp} \
            bus/metrics/load_meter.hpp observe/page/{calls,faults,feed,gatherer,site,trends}.hpp cli/running/demo.cpp library/{private_logging.cpp,embedded/{exit_hook.cpp,late_callbacks.hpp,running_node.?pp}} node/machine/call_watch.?pp
}

# ---- types

# The simulator's clients test the protocol, so they spell their requests themselves.
@test "requests are the structs of their operations" {
    local encoders=(messages/protocol/{key_change_encoding.cpp,request_encoding.?pp})
    local pass_on_maps_of_users=(cli/data/txn_input.cpp observe/page/calls.cpp clients/cpp/src/{c_values,txn,wire}.cpp)
    local print_an_op=(cli/bench/bench.cpp cli/cluster/members.cpp)
    local list_fields=(messages/protocol/operation_fields.hpp)
    files "${layers[@]/%//*.?pp}" ':!sim' ':!clients/cpp/tests' | xargs grep -lE '("op"|Field::op),' |
        only "${encoders[@]}" "${list_fields[@]}" "${pass_on_maps_of_users[@]}" "${print_an_op[@]}"
}

@test "only the tables of errors spell their names" {
    local names
    names=$(grep -oP '^ +\{"\K[A-Z_]+' messages/protocol/errors.hpp | paste -sd '|')
    files "${layers[@]/%//*.?pp}" ':!clients/cpp/tests' | xargs grep -lP "^((?!//).)*\"($names)\"" |
        only messages/protocol/errors.hpp clients/cpp/core/body.cpp etcd/member/flag_values.cpp # That one has RAFTBUS_TIMEOUT.
}

# Such a name would mean one type or the other, depending on the order of includes.
@test "no type of a product hides a type of base/" {
    local declared='^(class|struct|enum class) \K\w+(?= ?(final )?[:{])'
    files 'base/*.hpp' ':!base/net' | xargs grep -ohP "$declared" | sort -u >"$BATS_TEST_TMPDIR/base"
    files {etcd,observe,library}/'*.hpp' ':!library/include' | xargs grep -ohP "$declared" |
        grep -xFf "$BATS_TEST_TMPDIR/base" | only Format # etcd/member/ uses neither type of that name.
}

@test "a message with more than five values names its fields" {
    files {messages,storage,actors,bus,etcd,node,library}/'*.?pp' | xargs python3 tests/bats/positional.py 2>&1 | none
}

# ---- sizes

@test "each class has one .cpp file and at most 30 data members" {
    files "${layers[@]/%//*.?pp}" | xargs python3 tests/bats/classes.py 2>&1 | none
}

@test "no line of C++ has more than 100 columns, except in raw strings" {
    python3 - "${sources[@]}" <<'END' | none
import re, sys
for name in sys.argv[1:]:
    text = open(name, encoding="utf-8").read()
    text = re.sub(r'R"(\w*)\(.*?\)\1"', lambda raw: re.sub(".", "", raw[0]), text, flags=re.S)
    for number, line in enumerate(text.split("\n"), 1):
        if len(line) > 100:
            print(f"{name}:{number}: {len(line)} columns")
END
}

# ---- form

@test "each user of fmt::join includes fmt/ranges.h, where newer versions of fmt declare it" {
    grep -l 'fmt::join' "${sources[@]}" | xargs grep -L '#include <fmt/ranges.h>' | none
}

@test "every C++ source names its license first" {
    awk 'FNR == 1 && $0 != "// SPDX-License-Identifier: MPL-2.0" { print FILENAME }' "${sources[@]}" | none
}

@test "so does every script" {
    files '*.py' '*.sh' '*.bash' '*.bats' '*.c' '*.go' '*.mjs' '*.js' '*.ts' '*.mts' |
        xargs grep -L 'SPDX-License-Identifier' | none
}

@test "every header says next what it is, after its name" {
    awk 'FNR == 2 && FILENAME ~ /\.hpp$/ {
             name = FILENAME
             gsub(/.*\/|\.hpp$/, "", name)
             if (index($0, "// " name ": ") != 1) print FILENAME ": " $0
         }' "${sources[@]}" | none
}

# bats test_tags=linters
@test "clang-format changes nothing" {
    command -v clang-format-22 >/dev/null || skip "clang-format-22 is not installed"
    clang-format-22 --dry-run -Werror "${sources[@]}"
}

# Idioms of the authors' first language. A line that quotes one of them has to say it otherwise.
@test "words we gave up" {
    xargs -a <(files '*.?pp' '*.md' '*.py' '*.mjs' '*.js' '*.ts' '*.mts' '*.sh' '*.bats' '*.cmake') python3 - <<'END' | none
import re, sys
WORDS = [r"the own\b", r"any more\b", r"can not\b", r"whoever\b", r"befall", r"(?<!there )is none\b",
         r"is well\b(?!-)", r"goes by itself\b", r"bears?\b", r"footnote", r"halves\b",
         r"stands\b(?! for)", r"lies (in|on|at|before|behind)\b", r"so (many|much)\b", r"(?-i:Who) \w+s\b"]
GAP = r"[\\s/#*>|]+"  # also from one line of a comment to the next
given_up = re.compile("|".join(r"\b" + re.sub(r"(?<!there) ", GAP, word) for word in WORDS), re.I)
for name in sys.argv[1:]:
    if name == "tests/bats/tidy.bats":
        continue
    text = open(name, encoding="utf-8").read()
    for found in given_up.finditer(text):
        if found[0] != "is None":  # Python
            print(f"{name}:{text.count(chr(10), 0, found.start()) + 1}: {found[0]!r}")
END
}

# ---- heads against code

# takes_what_it_says HEADER: its "Takes:" names exactly the messages of its inbox.
takes_what_it_says() {
    local said taken
    said=$(sed -n 's|^// *||p' "actors/$1" | tr '\n' ' ' | grep -oP 'Takes: \K.*?(?= [A-Z][a-z]+: )' |
        sed 's/([^)]*)//g' | grep -oE '\w+' | sort)
    taken=$(tr '\n' ' ' <"actors/$1" | grep -oP 'Inbox =\s*Messages<\K[^>]+' | grep -oE '\w+' | sort)
    [[ -n $taken ]]
    diff <(echo "$said") <(echo "$taken")
}

@test "election takes what its head says" { takes_what_it_says election/election.hpp; }

@test "the replicator takes what its head says" { takes_what_it_says replicator/replicator.hpp; }

@test "the storage actor takes what its head says" { takes_what_it_says storage/storage_actor.hpp; }

@test "the state machine takes what its head says" { takes_what_it_says state_machine/state_machine.hpp; }

@test "the gateway takes what its head says" { takes_what_it_says gateway/gateway.hpp; }

@test "each actor sends what the heads of its sources say" {
    local actor
    for actor in election replicator storage state_machine gateway; do
        python3 tests/bats/sends.py "actors/$actor" 2>&1
    done | none
}

@test "the architecture names only methods that exist, and at most ten for the way of a SET" {
    local page=docs/internals/architecture.md method steps
    steps=$(sed -n '/^## Writes and reads/,/^## /p' "$page" | grep -cE '^\| [0-9]+ \| .\w+::\w+. \|')
    ((steps <= 10))
    grep -oP '\x60\K[A-Z]\w+::[a-z_]+(?=\x60)' "$page" | sort -u | while read -r method; do
        # A source defines the method, or the header of its class declares it.
        grep -qE "^\S.* $method\(" "${sources[@]}" ||
            grep -lE "^class ${method%::*}\b" "${sources[@]}" | xargs grep -qE "^    \w.* ${method#*::}\(" ||
            echo "$page: there is no method $method"
    done | none
}

# ---- tests

@test "every mutant finds its place in the sources" { cmake -P tests/planted/check.cmake; }

@test "every folder of test sources is built" {
    local folder
    for folder in $(files 'tests/*_test.cpp' | cut -d / -f 2 | sort -u); do
        grep -qE "^foreach\(folder .*\b$folder\b" tests/CMakeLists.txt || echo "tests/CMakeLists.txt lacks $folder"
    done | none
}

@test "every package has the declared version" { cmake -DCHECK=ON -P cmake/write_version.cmake; }

# Operators replace this file. After any change, even of a comment, dpkg interrupts each upgrade with a question.
@test "the packaged configuration file is the released one" {
    sha256sum --check <<<'4bcad4c5560ea671e6d8fba488a484c31afe504a6466ace42a645d7f5a1097c6  launch/raftbus.conf'
}

@test "the Debian packages name each library that the build needs" {
    grep -e '-dev$' cmake/packages.txt | grep -vxFf <(tr -d ' ,' <debian/control) | none
}
