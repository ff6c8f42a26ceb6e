# The commands, and the programs.
add_subdirectory(bench/load)
if(RAFTBUS_SIM)
    set(sim_verb sim/verb.cpp)
endif()
raftbus_library(cli EXCEPT "^(main.cpp|bench/load/|machine_program/|sim/)" PLUS ${sim_verb})
target_link_libraries(raftbus_cli PUBLIC raftbus_member raftbus_observe raftbus_load
    PRIVATE absl::time PkgConfig::LIBEDIT)
# A source that a build step generates would make this layer wait for all the others.
include(help/message_texts.cmake)
raftbus_write_message_texts(${CMAKE_CURRENT_BINARY_DIR}/message_texts.cpp ${PROJECT_SOURCE_DIR}/messages)
include(build_info.cmake)
raftbus_write_build_info(${CMAKE_CURRENT_BINARY_DIR}/build_info.cpp)
target_sources(raftbus_cli PRIVATE
    ${CMAKE_CURRENT_BINARY_DIR}/message_texts.cpp ${CMAKE_CURRENT_BINARY_DIR}/build_info.cpp)

add_executable(raftbus main.cpp)
target_link_libraries(raftbus PRIVATE raftbus_cli)
set_target_properties(raftbus PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})

# `raftbus sim` runs a second program, which has the same commands and the simulator (sim/verb.hpp).
if(RAFTBUS_SIM)
    target_compile_definitions(raftbus_cli PUBLIC RAFTBUS_SIM)
    target_link_libraries(raftbus_cli PUBLIC raftbus_fault_names)
    target_sources(raftbus PRIVATE sim/forward.cpp)

    raftbus_library(sim_command ONLY "^sim/" EXCEPT "^sim/(forward|verb).cpp")
    target_link_libraries(raftbus_sim_command PUBLIC raftbus_sim raftbus_cli)
    raftbus_cold(-Og sim_command)

    add_executable(raftbus_sim_program main.cpp)
    target_link_libraries(raftbus_sim_program PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,raftbus_sim_command>)
    # sim/forward.cpp expects this program to be newer than raftbus.
    add_dependencies(raftbus_sim_program raftbus)
    set_target_properties(raftbus_sim_program PROPERTIES OUTPUT_NAME raftbus-sim
        RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR} LINK_DEPENDS ${PROJECT_BINARY_DIR}/raftbus)
endif()

# The same program with hooks for tests/system, which no release contains (docs/internals/development.md). Its
# test_hooks.cpp comes before the library's, which is compiled alone so that it is not linked.
add_executable(raftbus_test_program EXCLUDE_FROM_ALL $<TARGET_OBJECTS:raftbus> ../node/test_hooks.cpp)
target_compile_definitions(raftbus_test_program PRIVATE RAFTBUS_TEST_HOOKS)
target_link_libraries(raftbus_test_program PRIVATE raftbus_cli)
set_target_properties(raftbus_test_program PROPERTIES
    OUTPUT_NAME raftbus-test RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
