set(background "history/|machine/|snapshots/|.*trail|state_verdicts|value_collector")
raftbus_library(actors COLD "^(election/|replicator/|storage/|state_machine/(${background})|[^/]+$)")
target_link_libraries(raftbus_actors PUBLIC raftbus_storage absl::btree)
