# The test programs. ctest/tests.cmake registers the other tests, and explains the labels.
include(GoogleTest)
add_compile_options(-O0)  # their time is spent in what they test
add_custom_target(test_programs)  # This target builds everything that the registered tests run.

# The preset dev leaves the tests in virtual time to the other builds, because they are slow.
if(RAFTBUS_SANITIZE AND NOT RAFTBUS_SANITIZE_TESTS)
    set(short_sanitizer_run ON)
endif()

# raftbus_test(name LIBRARIES library... [ONLY regex] [EXCEPT regex] [SUITE suite] [SEEDS filter] [PROPERTIES ...]):
# defines a test program with those sources of the current folder. The default suite is `unit`. The
# tests that match GoogleTest's filter SEEDS belong to the suite `seeds` instead.
function(raftbus_test name)
    cmake_parse_arguments(PARSE_ARGV 1 ARG "" "ONLY;EXCEPT;SUITE;SEEDS" "LIBRARIES;PROPERTIES")
    raftbus_sources(sources ONLY "${ARG_ONLY}" EXCEPT "${ARG_EXCEPT}")
    add_executable(${name})
    raftbus_unit(${name} ${sources})
    target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES} GTest::gtest_main)
    if(NOT ARG_SUITE)
        set(ARG_SUITE unit)
    elseif(short_sanitizer_run)
        return()
    endif()
    add_dependencies(test_programs ${name})
    if(short_sanitizer_run)
        # An instrumented program starts slowly, so one process runs all of its tests, except those that take minutes.
        set(slowest *KvTurns*:Replicas.*:RangeWork.*:ScanProgress.*:*.HoldsAHundredThousandKeys)
        add_test(NAME ${name} COMMAND ${name} --gtest_filter=-${slowest} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
        set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 1800 COST 3 ${ARG_PROPERTIES})
    else()
        set(discovery ${name} TEST_PREFIX ${name}. NO_PRETTY_VALUES NO_PRETTY_TYPES
            DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
        gtest_discover_tests(${discovery} TEST_FILTER *-${ARG_SEEDS}
            PROPERTIES LABELS ${ARG_SUITE} TIMEOUT 600 ${ARG_PROPERTIES}
            ENVIRONMENT_MODIFICATION TSAN_OPTIONS=set:suppressions=${PROJECT_SOURCE_DIR}/tests/ctest/tsan_suppressions.txt)
        if(ARG_SEEDS)
            gtest_discover_tests(${discovery} TEST_FILTER ${ARG_SEEDS} PROPERTIES LABELS seeds TIMEOUT 1800)
        endif()
    endif()
endfunction()

foreach(folder testing base messages storage actors bus clients node etcd sim observe load cli library fuzz)
    add_subdirectory(${folder})
endforeach()
# Instrumentation doubles the time to compile a source. The linker keeps the first copy of an inline
# function, so the instrumented core layers precede the tests' objects.
if(short_sanitizer_run)
    set(large actors_test base_test cli_test clients_test fuzz_test node_test observe_test storage_test)
    set(core $<TARGET_FILE:raftbus_actors> $<TARGET_FILE:raftbus_storage> $<TARGET_FILE:raftbus_messages>
        $<TARGET_FILE:raftbus_base>)
    # The macros keep Abseil's types, and its poisoning of free slots, equal in instrumented and other sources.
    set_property(TARGET ${large} raftbus_sim raftbus_testing APPEND PROPERTY COMPILE_OPTIONS
        -fno-sanitize=all -D__SANITIZE_ADDRESS__=1 -DASAN_DEFINE_REGION_MACROS)
    set_property(TARGET ${large} APPEND PROPERTY LINK_OPTIONS -Wl,--whole-archive ${core} -Wl,--no-whole-archive)
    set_property(TARGET base_test clients_test APPEND PROPERTY LINK_LIBRARIES raftbus_actors)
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
    target_compile_options(raftbus_test_machine PRIVATE -O2)

    find_package(SQLite3 QUIET)
    if(SQLite3_FOUND)
        add_executable(raftbus_test_bugs EXCLUDE_FROM_ALL testing/buggy_machines.cpp)
        target_link_libraries(raftbus_test_bugs PRIVATE raftbus::machine SQLite3::SQLite3)
        set_target_properties(raftbus_test_bugs PROPERTIES
            OUTPUT_NAME raftbus-test-bugs RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    endif()
endif()

add_dependencies(test_programs raftbus raftbus_sim_program)
foreach(program raftbus_test_program raftbus_test_machine raftbus_test_bugs)
    if(TARGET ${program} AND NOT RAFTBUS_SANITIZE)
        add_dependencies(test_programs ${program})
    endif()
endforeach()
include(ctest/tests.cmake)
