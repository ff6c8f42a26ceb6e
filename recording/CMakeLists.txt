add_library(raftbus_recording STATIC
    chapters.cpp
    data/log_replay.cpp
    data/pictures.cpp
    data/recorder.cpp
    data/witness.cpp
    data/witnessed_base.cpp
    data/witnessed_files.cpp
    data/witnessed_log.cpp
    forms.cpp
    one_piece_node.cpp
    recorded.cpp
    recorder.cpp
    replay.cpp
    steps.cpp
)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors)
# Pictures are large templates that only this source needs.
set_source_files_properties(data/pictures.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
    COMPILE_OPTIONS $<$<CONFIG:Debug>:-O0>)
