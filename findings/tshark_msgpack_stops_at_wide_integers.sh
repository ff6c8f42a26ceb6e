#!/usr/bin/env bash
# TShark 4.0.17 (Debian 12): the msgpack dissector shows integers only up to 126. At 127, a uint 8
# to uint 64, an int 16 or a bin it shows nothing more of the array, and reports no error: the fields
# after it are missing, although the array's head still counts them. A str 8 is read.
#
# So a capture of ZeroMQ messages with msgpack bodies looks shorter than it is, from the first term,
# index or time above 126 on.
#
# Seen, for an array of that value and the string "end" (how often "end" is shown; expert notes):
#   fixint 126: 1 0    fixint 127: 0 0    uint8 128: 0 0    uint16: 0 0    uint32: 0 0
#   uint64: 0 0        int16: 0 0         bin8: 0 0         str8: 1 0
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
version=4.0.17-0+deb12u3
mapfile -t missing < <(apt-get -s install --no-install-recommends "tshark=$version" | awk '/^Inst/ { print $2 }' |
    grep -vE 'shark|libwiretap|libwsutil' || true)
apt-get -qq download {tshark,libwireshark16,libwireshark-data,libwiretap13,libwsutil14}="$version" "${missing[@]}" 2>/dev/null
for package in *.deb; do dpkg-deb -x "$package" unpacked; done
LD_LIBRARY_PATH=$(echo "$dir"/unpacked/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH HOME=$dir

# show NAME HEX: a capture of one frame, of the link type for private use.
show() {
    local body="92${2}a3656e64" size said
    size=$(printf '%02x000000' $((${#body} / 2)))
    # shellcheck disable=SC2001
    said=$(printf '%b' "$(sed 's/../\\x&/g' <<<"d4c3b2a1020004000000000000000000ffff0000930000000000000000000000$size$size$body")" |
        timeout 60 unpacked/usr/bin/tshark -r - -V -o 'uat:user_dlts:"User 0 (DLT=147)","msgpack","0","","0",""' 2>/dev/null)
    grep -q 'MsgPack Array 2 elements' <<<"$said"
    echo "$1: $(grep -c 'MsgPack String: end' <<<"$said") $(grep -c 'Expert Info' <<<"$said")"
}
seen=$(
    show 'fixint 126' 7e
    show 'fixint 127' 7f
    show 'uint8 128' cc80
    show uint16 cd012c
    show uint32 ce00011170
    show uint64 cf0000010000000000
    show int16 d1ff38
    show bin8 c4027879
    show str8 d9027879
)
echo "$seen"
[ "$(tr '\n' ' ' <<<"$seen")" = \
    "fixint 126: 1 0 fixint 127: 0 0 uint8 128: 0 0 uint16: 0 0 uint32: 0 0 uint64: 0 0 int16: 0 0 bin8: 0 0 str8: 1 0 " ] || {
    echo "this has changed" >&2
    exit 1
}
