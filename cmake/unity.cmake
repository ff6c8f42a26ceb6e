# unity: compiles many sources of a floor together, so that common headers are read, and common
# templates made, once. A full build then takes a third of the processor time.
#
# Sources must include what they use all the same: -DRAFTBUS_UNITY=OFF checks that. Names in the
# anonymous namespaces of one floor have to differ. Each test source has a namespace of its own name.
option(RAFTBUS_UNITY "compile many sources of a floor together" ON)
set(CMAKE_UNITY_BUILD ${RAFTBUS_UNITY})
# Sanitizers instrument every inline function again in each unit, so their builds use larger units.
if(RAFTBUS_SANITIZE)
    set(CMAKE_UNITY_BUILD_BATCH_SIZE 48)
else()
    set(CMAKE_UNITY_BUILD_BATCH_SIZE 24)
endif()

# raftbus_hot(floor...): requests pass through these. In a large unit GCC soon stops inlining, which
# cost a tenth more instructions for each request.
function(raftbus_hot)
    foreach(floor ${ARGN})
        target_compile_options(raftbus_${floor} PRIVATE
            $<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:--param=inline-unit-growth=300>)
    endforeach()
endfunction()

# raftbus_cold(layer...): no request passes through these layers, so they are compiled for a short
# build rather than for speed.
function(raftbus_cold)
    foreach(layer ${ARGN})
        target_compile_options(raftbus_${layer} PRIVATE $<$<CONFIG:Release>:-O1> $<$<CONFIG:Debug>:-O0>)
        target_compile_definitions(raftbus_${layer} PRIVATE RAFTBUS_VERSION="${PROJECT_VERSION}")
        set_property(TARGET raftbus_${layer} PROPERTY UNITY_BUILD_BATCH_SIZE 40)
    endforeach()
endfunction()

# raftbus_alone(source...): compiles these sources one by one, so that a program for tests can
# replace them. Paths from the top of the tree.
function(raftbus_alone)
    foreach(source ${ARGN})
        string(REGEX REPLACE "/.*" "" floor ${source})
        set_source_files_properties(${CMAKE_SOURCE_DIR}/${source} DIRECTORY ${CMAKE_SOURCE_DIR}/${floor}
            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    endforeach()
endfunction()

# raftbus_apart(source...): the same for sources that are replaced all at once. Those of one floor
# share a unit.
function(raftbus_apart)
    if(NOT RAFTBUS_UNITY)
        return()
    endif()
    list(TRANSFORM ARGN REPLACE "/.*" "" OUTPUT_VARIABLE floors)
    list(REMOVE_DUPLICATES floors)
    foreach(floor ${floors})
        set(sources ${ARGN})
        list(FILTER sources INCLUDE REGEX "^${floor}/.*cpp$")
        list(TRANSFORM sources PREPEND ${CMAKE_SOURCE_DIR}/)
        list(TRANSFORM sources REPLACE ".+" "#include \"\\0\"\n" OUTPUT_VARIABLE lines)
        string(JOIN "" lines ${lines})
        set(unit ${CMAKE_BINARY_DIR}/${floor}/apart.cpp)
        file(CONFIGURE OUTPUT ${unit} CONTENT "${lines}")
        target_sources(raftbus_${floor} PRIVATE ${unit})
        set_property(SOURCE ${sources} TARGET_DIRECTORY raftbus_${floor} PROPERTY HEADER_FILE_ONLY ON)
        set_property(SOURCE ${sources} ${unit} TARGET_DIRECTORY raftbus_${floor}
            PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
    endforeach()
endfunction()
