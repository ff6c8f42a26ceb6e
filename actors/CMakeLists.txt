raftbus_library(actors)
target_link_libraries(raftbus_actors PUBLIC raftbus_storage absl::btree)
