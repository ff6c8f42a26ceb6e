# What runs in each turn of an actor, and what runs only for a picture or a replay.
set(rare "chapters|one_piece_node|replay|data/log_replay|data/pictures")
raftbus_library(recording EXCEPT "^(${rare}).cpp")
raftbus_library(replay ONLY "^(${rare}).cpp")
target_compile_definitions(raftbus_replay PRIVATE $<${RAFTBUS_OPTIMIZED}:NDEBUG>)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors raftbus_replay)
target_link_libraries(raftbus_replay PUBLIC raftbus_recording)
