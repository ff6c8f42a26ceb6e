# optimization: chooses how much each layer is optimized. A layer that is passed to neither
# raftbus_hot nor raftbus_cold has the level of the build type.

# raftbus_hot(layer...): requests pass through these layers. In a large unit GCC soon stops
# inlining, which costs a tenth more instructions for each request. Only a Release build spends the
# time to inline more. NDEBUG removes the assertions inside Abseil's containers, which the sanitized
# builds keep; CHECKs are always on.
function(raftbus_hot)
    foreach(layer ${ARGN})
        if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
            target_compile_options(raftbus_${layer} PRIVATE
                $<$<CONFIG:Release>:--param=inline-unit-growth=300>)
        endif()
        target_compile_definitions(raftbus_${layer} PRIVATE $<${RAFTBUS_OPTIMIZED}:NDEBUG>)
    endforeach()
endfunction()

# raftbus_cold(level layer...): no request passes through these layers inside a node, so they are
# compiled for a short build, with the optimization option `level` in a Release build.
function(raftbus_cold level)
    foreach(layer ${ARGN})
        target_compile_options(raftbus_${layer} PRIVATE
            $<$<CONFIG:Release>:${level}> $<$<CONFIG:Quick>:-Og> $<$<CONFIG:Debug>:-O0>)
        target_compile_definitions(raftbus_${layer} PRIVATE RAFTBUS_VERSION="${PROJECT_VERSION}")
    endforeach()
endfunction()
