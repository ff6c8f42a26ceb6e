# Health checks, traces, their explanation, and the web UI.
raftbus_library(observe)
file(GLOB web CONFIGURE_DEPENDS page/web/*)
add_custom_command(OUTPUT html.cpp DEPENDS ${web}
    COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_SOURCE_DIR}/page/web/embed.cmake VERBATIM)
target_sources(raftbus_observe PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/html.cpp)
set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/html.cpp PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(raftbus_observe SYSTEM PRIVATE ${PROTOZERO})
target_link_libraries(raftbus_observe
    PUBLIC raftbus_toolkit raftbus_bus raftbus_net raftbus_recording)
