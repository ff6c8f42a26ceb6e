raftbus_library(actors COLD "^(election/|replicator/|storage/|body_transfer.cpp|options.cpp)")
target_link_libraries(raftbus_actors PUBLIC raftbus_storage absl::btree)
