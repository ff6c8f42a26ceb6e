# unity: compiles the sources of a layer together, in one or two units, and chooses how much each
# layer is optimized. Every unit reads the same headers and instantiates the same templates again,
# which is half of a compiler's work.
#
# Each source must still include what it uses; -DRAFTBUS_UNITY=OFF checks that. Names in the
# anonymous namespaces of one layer must differ. Each test source has a namespace of its own name.
option(RAFTBUS_UNITY "compile the sources of a layer together" ON)
set(CMAKE_UNITY_BUILD ${RAFTBUS_UNITY})  # for test programs and the client library
set(CMAKE_UNITY_BUILD_BATCH_SIZE 48)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC collects its garbage for the first time at twice this size, in KiB.
    add_compile_options(--param=ggc-min-heapsize=524288)
    # These passes of -O1 take a seventh of the compiler's time, so the build type Quick omits them.
    set(costly_passes tree-pta ipa-modref thread-jumps lifetime-dse dse move-loop-invariants ivopts
        cprop-registers if-conversion if-conversion2)
    list(TRANSFORM costly_passes PREPEND -fno- OUTPUT_VARIABLE omitted_passes)
    # The option -w also skips the analyses behind the default warnings, which the other builds show.
    add_compile_options("$<$<CONFIG:Quick>:${omitted_passes};-fira-region=one;-fstack-reuse=none;-w>")
endif()

# raftbus_unit(target name source...): compiles these sources of the current folder as the unit
# <name>.cpp. The unit names them by relative paths, so that ccache finds it in any checkout.
function(raftbus_unit target name)
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    list(TRANSFORM ARGN REPLACE ".+" "#include \"${folder}/\\0\"\n" OUTPUT_VARIABLE lines)
    string(JOIN "" lines ${lines})
    file(CONFIGURE OUTPUT ${name}.cpp CONTENT "${lines}")
    target_sources(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.cpp)
endfunction()

# raftbus_hot(layer...): requests pass through these layers. In a large unit GCC soon stops
# inlining, which costs a tenth more instructions for each request. NDEBUG removes the assertions
# inside Abseil's containers, which the sanitized builds keep; CHECKs are always on.
function(raftbus_hot)
    foreach(layer ${ARGN})
        target_compile_options(raftbus_${layer} PRIVATE
            $<$<AND:$<CONFIG:Release>,$<CXX_COMPILER_ID:GNU>>:--param=inline-unit-growth=300>)
        target_compile_definitions(raftbus_${layer} PRIVATE $<${RAFTBUS_OPTIMIZED}:NDEBUG>)
    endforeach()
endfunction()

# raftbus_hottest(layer...): these layers lose the most without that inlining, so the build type Quick
# allows some of it too.
function(raftbus_hottest)
    foreach(layer ${ARGN})
        target_compile_options(raftbus_${layer} PRIVATE
            $<$<AND:$<CONFIG:Quick>,$<CXX_COMPILER_ID:GNU>>:--param=inline-unit-growth=150>)
    endforeach()
endfunction()

# raftbus_all_passes(layer...): the costly passes pay in the main units of these layers, which parse and
# execute each request. -foptimize-strlen also turns short comparisons into single instructions.
function(raftbus_all_passes)
    list(TRANSFORM costly_passes PREPEND -f OUTPUT_VARIABLE passes)
    list(APPEND passes -fira-region=mixed -fstack-reuse=all -foptimize-strlen)
    foreach(layer ${ARGN})
        get_target_property(folder raftbus_${layer} BINARY_DIR)
        set_source_files_properties(${folder}/${layer}_unit.cpp TARGET_DIRECTORY raftbus_${layer}
            PROPERTIES COMPILE_OPTIONS "$<$<AND:$<CONFIG:Quick>,$<CXX_COMPILER_ID:GNU>>:${passes}>")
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

# raftbus_link_hot_first(program): the linker keeps the first copy of each inline function. Without
# this order, requests would run the less optimized copies of the cold layers and units.
function(raftbus_link_hot_first program)
    foreach(layer actors storage messages bus recording net translator etcd)
        target_sources(${program} PRIVATE $<FILTER:$<TARGET_OBJECTS:raftbus_${layer}>,EXCLUDE,_cold_unit>)
    endforeach()
endfunction()

# raftbus_logs(layer...): these layers log through spdlog. See cmake/fmt_instance.hpp. Debian builds
# fmt with GCC, and clang gives that instance another symbol name, so only GCC can share it.
function(raftbus_logs)
    if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        return()
    endif()
    foreach(layer ${ARGN})
        target_compile_options(raftbus_${layer} PRIVATE "SHELL:-include cmake/fmt_instance.hpp")
    endforeach()
endfunction()

# raftbus_embeddable(layer...): users may link these layers into a shared library. Hidden symbols
# are reached as directly as in an executable. objcopy cannot make GCC's unique symbols local.
function(raftbus_embeddable)
    foreach(layer ${ARGN})
        set_target_properties(raftbus_${layer} PROPERTIES
            POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden)
        target_compile_options(raftbus_${layer} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-gnu-unique>)
        if(NOT layer STREQUAL "core")  # libraftbus shares that layer.
            target_compile_options(raftbus_${layer} BEFORE PRIVATE "SHELL:-include cmake/always_threaded.hpp")
        endif()
    endforeach()
endfunction()
