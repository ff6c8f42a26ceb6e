# raftbus_sources(variable [ONLY regex] [EXCEPT regex]): lists the sources in the current folder and
# below it.
function(raftbus_sources variable)
    cmake_parse_arguments(PARSE_ARGV 1 ARG "" "ONLY;EXCEPT" "")
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
    if(ARG_ONLY)
        list(FILTER sources INCLUDE REGEX "${ARG_ONLY}")
    endif()
    if(ARG_EXCEPT)
        list(FILTER sources EXCLUDE REGEX "${ARG_EXCEPT}")
    endif()
    set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# raftbus_library(name [ONLY regex] [EXCEPT regex] [COLD regex] [PLUS source...]): builds those sources
# as the static library raftbus_<name>. They form one unit (cmake/unity.cmake). The sources that match
# COLD do not run for each request. They form a second unit, which the build type Quick optimizes less.
function(raftbus_library name)
    cmake_parse_arguments(PARSE_ARGV 1 ARG "" "ONLY;EXCEPT;COLD" "PLUS")
    raftbus_sources(sources ONLY "${ARG_ONLY}" EXCEPT "${ARG_EXCEPT}")
    list(APPEND sources ${ARG_PLUS})
    add_library(raftbus_${name} STATIC)
    set_target_properties(raftbus_${name} PROPERTIES UNITY_BUILD OFF RAFTBUS_SOURCES "${sources}")
    if(NOT RAFTBUS_UNITY)
        target_sources(raftbus_${name} PRIVATE ${sources})
        return()
    endif()
    set(cold ${sources})
    if(ARG_COLD)
        list(FILTER sources EXCLUDE REGEX "${ARG_COLD}")
    endif()
    list(REMOVE_ITEM cold ${sources})
    raftbus_unit(raftbus_${name} ${name}_unit ${sources})
    if(cold)
        raftbus_unit(raftbus_${name} ${name}_cold_unit ${cold})
        set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/${name}_cold_unit.cpp
            PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Quick>:-Og>)
    endif()
endfunction()
