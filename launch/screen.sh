# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2034
# screen: fits the output of cluster.sh to a terminal. A pipe or a file receives every line unchanged.
#
# Owns: how lines are folded, and which lines are left out. Must not know: what the lines say.

# True if the script's standard output is a terminal, also inside a pipeline that ends in show_screen.
on_terminal=false
[[ ! -t 1 ]] || on_terminal=true

rows_used=0 # by `say`, so that earlier notes remain visible above a screen

readonly rank_mark=$'\x01'

# optional RANK LINE...: prints lines for show_screen, which leaves them out if the terminal is too
# small. RANK is a digit from 1 to 9, and 9 is left out first.
optional() { printf "$rank_mark$1%s\n" "${@:2}"; }

# say LINE...: prints the lines, folded to the width of a terminal.
say() {
    local text
    if [[ ! -t 1 ]]; then
        printf '%s\n' "$@"
        return
    fi
    { text=$(printf '%s\n' "$@" | fit_to_terminal 0 3>&4); } 4>&1
    printf '%s\n' "$text"
    rows_used=$((rows_used + $(wc -l <<<"$text")))
}

# Copies a report from standard input. On a terminal, the report leaves one row for the prompt.
show_screen() {
    if [[ -t 1 ]]; then
        fit_to_terminal $((rows_used + 1)) 3>&1
    else
        LC_ALL=C sed "s/^${rank_mark}[1-9]//"
    fi
}

# fit_to_terminal RESERVED_ROWS: filters standard input for the terminal at file descriptor 3.
fit_to_terminal() {
    local rows columns
    read -r rows columns < <(stty size <&3 2>/dev/null) || true
    ((${rows:-0} > 0 && ${columns:-0} >= 20)) || rows=24 columns=80
    LC_ALL=C awk -v rows=$((rows - $1)) -v columns="$columns" -f "${BASH_SOURCE[0]%/*}/screen.awk"
}
