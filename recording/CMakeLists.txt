add_library(raftbus_recording STATIC
    chapters.cpp
    data/recorder.cpp
    data/witness.cpp
    data/witnessed_base.cpp
    data/witnessed_files.cpp
    data/witnessed_log.cpp
    one_piece_node.cpp
    recorded.cpp
    recorder.cpp
    replay.cpp
    steps.cpp
)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors)
