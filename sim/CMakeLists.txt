raftbus_library(sim)
target_link_libraries(raftbus_sim PUBLIC raftbus_recording raftbus_translator absl::btree)
