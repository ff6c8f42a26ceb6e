include(GoogleTest)
add_compile_options(-O0)  # their time is spent in what they test
# raftbus_test(name SOURCES source... LIBRARIES library...): defines a test program.
function(raftbus_test name)
    cmake_parse_arguments(T "" "" "SOURCES;LIBRARIES" ${ARGN})
    add_executable(${name} ${T_SOURCES})
    target_link_libraries(${name} PRIVATE ${T_LIBRARIES} GTest::gtest_main)
    gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60 PROPERTIES LABELS ${name})
endfunction()
foreach(floor testing messages storage actors bus sim load cli fuzz)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${floor}/CMakeLists.txt)
        add_subdirectory(${floor})
    endif()
endforeach()
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT RAFTBUS_SANITIZE)
    add_subdirectory(planted)  # they take many runs, which are slow in any other build
endif()
