# unity: compiles many sources of a floor together, so that common headers are read, and common
# templates made, once. A full build then takes a third of the processor time.
#
# Sources must include what they use all the same: -DRAFTBUS_UNITY=OFF checks that. Names in the
# anonymous namespaces of one floor have to differ. Each test source has a namespace of its own name.
option(RAFTBUS_UNITY "compile many sources of a floor together" ON)
set(CMAKE_UNITY_BUILD ${RAFTBUS_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 24)

# raftbus_hot(floor...): requests pass through these. In a large unit GCC soon stops inlining, which
# cost a tenth more instructions for each request.
function(raftbus_hot)
    foreach(floor ${ARGN})
        target_compile_options(raftbus_${floor} PRIVATE
            $<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:--param=inline-unit-growth=300>)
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
