# Of the recorder, one part runs in each turn of an actor, and one only for a picture or a replay.
set(rare "recording/(chapters|one_piece_node|replay|data/log_replay|data/pictures).cpp")
raftbus_library(recording ONLY "^recording/" EXCEPT "^${rare}")
raftbus_library(replay ONLY "^${rare}")
target_compile_definitions(raftbus_replay PRIVATE $<${RAFTBUS_OPTIMIZED}:NDEBUG>)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors raftbus_replay)
target_link_libraries(raftbus_replay PUBLIC raftbus_recording)

# The server: its options, its start and stop, and its metrics.
raftbus_library(node EXCEPT "^(recording/|test_hooks.cpp)")
target_sources(raftbus_node PRIVATE test_hooks.cpp)  # raftbus-test replaces this object.
target_link_libraries(raftbus_node
    PUBLIC raftbus_blocking raftbus_bus raftbus_net raftbus_recording PRIVATE resolv)
