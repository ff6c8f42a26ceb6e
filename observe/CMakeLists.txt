# Health checks, traces, their explanation, and the web UI.
raftbus_library(observe)
file(GLOB web CONFIGURE_DEPENDS page/web/*)
add_custom_command(OUTPUT html.cpp DEPENDS ${web}
    COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_SOURCE_DIR}/page/web/embed.cmake VERBATIM)
# In a target with dependencies, a generated source would make all later layers wait for them.
add_library(raftbus_html STATIC ${CMAKE_CURRENT_BINARY_DIR}/html.cpp)
target_compile_options(raftbus_html PRIVATE -Wno-overlength-strings)  # The web UI is one literal.
target_link_libraries(raftbus_observe PRIVATE raftbus_html)
target_include_directories(raftbus_observe SYSTEM PRIVATE ${PROTOZERO})
target_link_libraries(raftbus_observe PUBLIC raftbus_node)
