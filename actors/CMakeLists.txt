raftbus_library(actors SECOND_UNIT "^(state_machine|storage)/")
target_link_libraries(raftbus_actors PUBLIC raftbus_storage absl::btree)
