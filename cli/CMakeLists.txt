# The commands, and the one program.
add_subdirectory(bench/load)
if(RAFTBUS_SIM)
    raftbus_library(cli EXCEPT "^(main.cpp|bench/load/|library/)")
    target_compile_definitions(raftbus_cli PUBLIC RAFTBUS_SIM)
    target_link_libraries(raftbus_cli PUBLIC raftbus_sim)
else()
    raftbus_library(cli EXCEPT "^(main.cpp|bench/load/|library/|sim/)")
endif()
target_link_libraries(raftbus_cli PUBLIC raftbus_node raftbus_load PRIVATE PkgConfig::LIBEDIT)
# A source that a build step generates would make this layer wait for all the others.
include(help/message_texts.cmake)
raftbus_write_message_texts(${CMAKE_CURRENT_BINARY_DIR}/message_texts.cpp ${PROJECT_SOURCE_DIR}/messages)
target_sources(raftbus_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/message_texts.cpp)

add_executable(raftbus main.cpp)
raftbus_link_hot_first(raftbus)
target_link_libraries(raftbus PRIVATE raftbus_cli)
set_target_properties(raftbus PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

# The same program with hooks for tests/system, which no release contains (docs/internals/development.md). Its
# test_hooks.cpp comes before the library's, which is compiled alone so that it is not linked.
add_executable(raftbus_test_program EXCLUDE_FROM_ALL $<TARGET_OBJECTS:raftbus> ../node/test_hooks.cpp)
raftbus_link_hot_first(raftbus_test_program)
target_compile_definitions(raftbus_test_program PRIVATE RAFTBUS_TEST_HOOKS)
target_link_libraries(raftbus_test_program PRIVATE raftbus_cli)
set_target_properties(raftbus_test_program PROPERTIES
    OUTPUT_NAME raftbus-test RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
