# library: finds the sources of a layer, and compiles them together as one unit. Separate units would
# read the same headers and instantiate the same templates again, which is most of a compiler's work.
#
# Each source must still include what it uses; the preset `daily` checks that. Names in the
# anonymous namespaces of one layer must differ. Each test source has a namespace of its own name.
option(RAFTBUS_UNITY "compile the sources of a layer together" ON)
set(CMAKE_UNITY_BUILD ${RAFTBUS_UNITY})  # The client library uses CMake's own unity build.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC collects its garbage for the first time at twice this size, in KiB.
    add_compile_options(--param=ggc-min-heapsize=524288)
endif()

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

# raftbus_unit(target source...): adds these sources of the current folder to the target, as one unit.
# CMake's own unity files have absolute paths, so ccache would not find them in another checkout.
function(raftbus_unit target)
    set_target_properties(${target} PROPERTIES UNITY_BUILD OFF RAFTBUS_SOURCES "${ARGN}")
    if(NOT RAFTBUS_UNITY)
        target_sources(${target} PRIVATE ${ARGN})
        return()
    endif()
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    list(TRANSFORM ARGN REPLACE ".+" "#include \"${folder}/\\0\"\n" OUTPUT_VARIABLE lines)
    string(JOIN "" lines ${lines})
    file(CONFIGURE OUTPUT ${target}_unit.cpp CONTENT "${lines}")
    target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${target}_unit.cpp)
endfunction()

# raftbus_library(name [ONLY regex] [EXCEPT regex] [PLUS source...]): builds those sources as the
# static library raftbus_<name>.
function(raftbus_library name)
    cmake_parse_arguments(PARSE_ARGV 1 ARG "" "ONLY;EXCEPT" "PLUS")
    raftbus_sources(sources ONLY "${ARG_ONLY}" EXCEPT "${ARG_EXCEPT}")
    add_library(raftbus_${name} STATIC)
    raftbus_unit(raftbus_${name} ${sources} ${ARG_PLUS})
endfunction()
