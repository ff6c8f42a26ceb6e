# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154 # compare.sh assigns the variables.
# rocksdb: RocksDB alone, in one thread of rocksdb_load.cpp. It bounds what a node can read.
#
# Owns: its directory. Must not know: the other contestants.

rocksdb_version() { "$build/bench/rocksdb_load" version; }

rocksdb_settings() {
    echo "store     one thread, no network; Bloom filters, LZ4 and a block cache of 256 MiB"
}

rocksdb_data() { echo "$work/rocksdb.data"; }
rocksdb_start() { mkdir "$(rocksdb_data)"; }
rocksdb_stop() { rm -rf "$(rocksdb_data)"; }

# rocksdb_fill KEYS
rocksdb_fill() { need "$build/bench/rocksdb_load" fill "$(rocksdb_data)" "$1" "$value_bytes"; }

# rocksdb_large WORK: one of the works of large.sh.
rocksdb_large() {
    local load=$build/bench/rocksdb_load
    case $1 in
    get) await "$load" get "$(rocksdb_data)" "$keys" "$seconds" "$warm_up" ;;
    get-cold) evict_data rocksdb && await "$load" get "$(rocksdb_data)" "$keys" "$seconds" 0 ;;
    count) await "$load" count "$(rocksdb_data)" "$keys" ;;
    *) return 0 ;;
    esac && read_json
}
