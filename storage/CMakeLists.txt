raftbus_library(storage)
target_link_libraries(raftbus_storage PUBLIC raftbus_messages absl::btree absl::flat_hash_map absl::flat_hash_set absl::fixed_array PRIVATE RocksDB::rocksdb-shared Threads::Threads)
