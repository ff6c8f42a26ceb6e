raftbus_library(recording)
target_link_libraries(raftbus_recording PUBLIC raftbus_actors)
# Pictures are large templates that only this source needs.
set_source_files_properties(data/pictures.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
    COMPILE_OPTIONS $<$<CONFIG:Debug>:-O0>)
