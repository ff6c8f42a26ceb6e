set(whole_files "archive|file_format|snapshot_files|state_directory|state_files|state_loader|table_file")
raftbus_library(storage COLD "^((audit|disk|log|machine|values)/|kv/rocksdb/(${whole_files}).cpp|[^/]+$)")
target_link_libraries(raftbus_storage PUBLIC raftbus_messages absl::btree absl::flat_hash_map absl::flat_hash_set absl::fixed_array PRIVATE RocksDB::rocksdb-shared Threads::Threads)
