# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# checks.sh: assertions for the scripts that unit.sh runs.

not() { if "$@"; then return 1; fi; }
eventually() {
    local end=$((SECONDS + 60))
    until "$@"; do
        ((SECONDS < end))
        sleep 0.1
    done
}
