# SPDX-License-Identifier: MPL-2.0
# screen: folds lines to `columns` bytes, and leaves out optional lines until `rows` rows remain.
#
# An optional line begins with the byte 1 and its rank (see screen.sh). A folded command line stays
# valid for a shell, so that the user can paste it.

function is_command(line) {
    return line ~ /^  ([A-Z_]+=|'|[^ ]*\/|(export|etcdctl|curl|mv|rm|ss) )/
}

# Returns the length of the longest prefix, of at most `most` bytes, that splits no UTF-8 character.
function whole_characters(text, most) {
    while (most > 1 && substr(text, most + 1, 1) ~ /[\200-\277]/) most--
    return most
}

function fold_text(line,    folded, indent, at) {
    match(line, /^ */)
    indent = substr(line, 1, RLENGTH < 8 ? RLENGTH : 8)
    while (length(line) > columns) {
        at = columns + 1
        while (at > length(indent) && substr(line, at, 1) != " ") at--
        if (at <= length(indent)) at = whole_characters(line, columns) + 1
        folded = folded substr(line, 1, at - 1) "\n"
        line = substr(line, at)
        sub(/^ */, indent, line)
    }
    return folded line
}

# Returns a copy of a command line in which each quoted or escaped byte is an underscore.
function unquoted(line,    at, byte, quoted, escaped, mask) {
    for (at = 1; at <= length(line); at++) {
        byte = substr(line, at, 1)
        mask = mask (escaped || (quoted && byte != "'") ? "_" : byte)
        if (byte == "'" && !escaped) quoted = !quoted
        escaped = byte == "\\" && !quoted && !escaped
    }
    return mask
}

# Returns the offset of the last space that fits and that precedes a path, an assignment or a flag,
# so that a program stays together with its plain arguments. Returns another space if none does.
function break_offset(mask,    at, other) {
    for (at = columns - 1; at > 4; at--) {
        if (substr(mask, at, 1) != " ") continue
        if (substr(mask, at + 1) ~ /^(-|[^ ]*[\/='])/) return at
        if (!other) other = at
    }
    return other
}

function fold_command(line,    folded, at, head, quote) {
    if (length(line) <= columns) return line
    if (match(unquoted(line), / +# /)) {
        head = substr(line, 1, RSTART - 1)
        folded = "  # " substr(line, RSTART + RLENGTH) "\n"
        line = head
    }
    while (length(line) > columns) {
        if ((at = break_offset(unquoted(line)))) {
            folded = folded substr(line, 1, at) "\\\n"
            line = "    " substr(line, at + 1)
            continue
        }
        # A word that is longer than a row continues without indentation, and outside its quotes.
        at = whole_characters(line, columns - 2)
        if (substr(unquoted(line), at, 1) == "\\") at--
        quote = unquoted(substr(line, 1, at) " ") ~ /_$/ ? "'" : ""
        folded = folded substr(line, 1, at) quote "\\\n"
        line = quote substr(line, at + 1)
    }
    return folded line
}

{
    rank[NR] = substr($0, 1, 1) == "\001" ? substr($0, 2, 1) + 0 : 0
    line = rank[NR] ? substr($0, 3) : $0
    text[NR] = is_command(line) ? fold_command(line) : fold_text(line)
    height[NR] = gsub(/\n/, "\n", text[NR]) + 1
    total += height[NR]
}

# Lines of one rank are left out together, because one of them may introduce another.
END {
    for (limit = 9; limit > 0 && total > rows; limit--)
        for (number = 1; number <= NR; number++)
            if (rank[number] == limit) total -= height[number]
    for (number = 1; number <= NR; number++)
        if (rank[number] <= limit) print text[number]
}
