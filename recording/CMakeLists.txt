add_library(raftbus_recording STATIC
    chapters.cpp
    one_piece_node.cpp
    recorder.cpp
    replay.cpp
    steps.cpp
)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors)
