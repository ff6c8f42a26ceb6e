# SPDX-License-Identifier: MPL-2.0
# Lists the skipped tests in CTest's logs by reason. The exit code is 1 if a reason is unexpected.
#
# usage: awk -f skips.awk expected_skips.txt LOG...

function skip(reason, test) { tests[reason] = tests[reason] "\n    " test }

FILENAME == ARGV[1] { expected[$0]; next }

# GoogleTest prints the reason on the line after "Skipped".
/^\[ RUN      \] / { running = $4 }
reason_follows { skip($0, running) }
{ reason_follows = /:[0-9]+: Skipped$/ }

# bats
/^ok [0-9]+ .* # skip/ { sub(/^ok [0-9]+ /, ""); split($0, parts, / # skip ?/); skip(parts[2], parts[1]) }

# tests/system/run.py and tests/lint/run.py
/: skipped, because / { split($0, parts, /: skipped, because /); skip(parts[2], parts[1]) }

END {
    for (reason in tests) {
        known = reason != "" && reason in expected
        print (known ? "Skipped" : "Unexpectedly skipped") ", because " reason ":" tests[reason]
        if (!known) unexpected = 1
    }
    exit unexpected
}
