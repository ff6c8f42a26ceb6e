include(GoogleTest)
add_compile_options(-O0)  # their time is spent in what they test
# raftbus_test(name SOURCES source... LIBRARIES library...): defines a test program.
function(raftbus_test name)
    cmake_parse_arguments(T "" "" "SOURCES;LIBRARIES" ${ARGN})
    add_executable(${name} ${T_SOURCES})
    target_link_libraries(${name} PRIVATE ${T_LIBRARIES} GTest::gtest_main)
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60
        WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} PROPERTIES LABELS ${name})
endfunction()
foreach(floor testing messages storage actors bus sim load cli library fuzz)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${floor}/CMakeLists.txt)
        add_subdirectory(${floor})
    endif()
endforeach()
# Instrumentation doubles the time to compile a source. The linker keeps the first copy of an inline
# function, so the instrumented core layers precede the tests' objects.
if(RAFTBUS_SANITIZE AND NOT RAFTBUS_SANITIZE_TESTS)
    set(large actors_test cli_test fuzz_test raft_test storage_test)
    set(core $<TARGET_FILE:raftbus_actors> $<TARGET_FILE:raftbus_storage> $<TARGET_FILE:raftbus_messages>)
    # The macro keeps Abseil's types equal in instrumented and other sources.
    set_property(TARGET ${large} raftbus_sim raftbus_testing APPEND PROPERTY COMPILE_OPTIONS
        -fno-sanitize=all -D__SANITIZE_ADDRESS__=1)
    set_property(TARGET ${large} APPEND PROPERTY LINK_OPTIONS -Wl,--whole-archive ${core} -Wl,--no-whole-archive)
endif()
if(CMAKE_BUILD_TYPE MATCHES "^(Release|Quick)$" AND NOT RAFTBUS_SANITIZE)
    add_subdirectory(planted EXCLUDE_FROM_ALL)  # they take many runs, which are slow in any other build
endif()

# The programs with a user's machine that tests/system runs.
if(RAFTBUS_MACHINE)
    add_executable(raftbus_test_machine EXCLUDE_FROM_ALL testing/counter_program.cpp)
    target_link_libraries(raftbus_test_machine PRIVATE raftbus::machine)
    set_target_properties(raftbus_test_machine PROPERTIES
        OUTPUT_NAME raftbus-test-machine RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    target_compile_options(raftbus_test_machine PRIVATE -O2)  # bench/features/machine.py measures it.

    find_package(SQLite3 QUIET)
    if(SQLite3_FOUND)
        add_executable(raftbus_test_bugs EXCLUDE_FROM_ALL testing/buggy_machines.cpp)
        target_link_libraries(raftbus_test_bugs PRIVATE raftbus::machine SQLite::SQLite3)
        set_target_properties(raftbus_test_bugs PROPERTIES
            OUTPUT_NAME raftbus-test-bugs RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    endif()
endif()
