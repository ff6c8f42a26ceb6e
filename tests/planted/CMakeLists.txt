# Deliberate bugs, each found by the simulator. tests/planted.sh runs them all and makes the table
# in tests/planted/results.tsv. Finding them takes many runs, so only release builds have them.
include(plant.cmake)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS mutants.cmake)

# The program has actors of its own, since most mutants are there, also in headers. Of the other
# floors it has the mutated sources: its objects come first, so the honest ones are not linked.
set(copies ${CMAKE_CURRENT_BINARY_DIR}/mutated)
foreach(file ${mutated_files})
    add_custom_command(
        OUTPUT ${copies}/${file}
        COMMAND ${CMAKE_COMMAND} -DFILE=${file} -DINTO=${copies}/${file}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/plant.cmake
        DEPENDS ${CMAKE_SOURCE_DIR}/${file} mutants.cmake plant.cmake
        VERBATIM)
endforeach()
list(TRANSFORM mutated_files PREPEND ${copies}/ OUTPUT_VARIABLE all_copies)
add_custom_target(planted_copies DEPENDS ${all_copies})

add_compile_options(-O1 -g0)  # compiling takes longer than the hunt
include_directories(BEFORE ${copies})
link_libraries(raftbus_sim)

# A layer is one unit, so each layer with a mutant is compiled again as a whole. Its objects precede
# the libraries, and the linker therefore never takes the original unit.
list(TRANSFORM mutated_files REPLACE "/.*" "" OUTPUT_VARIABLE layers)
list(REMOVE_DUPLICATES layers)
foreach(layer ${layers})
    add_library(planted_${layer} OBJECT)
    add_dependencies(planted_${layer} planted_copies)
    set_property(TARGET planted_${layer} PROPERTY UNITY_BUILD_BATCH_SIZE 0)
    # Of the etcd folder, the simulator runs only the translator.
    string(REPLACE etcd translator library ${layer})
    get_target_property(sources raftbus_${library} RAFTBUS_SOURCES)
    foreach(source ${sources})
        if(${layer}/${source} IN_LIST mutated_files)
            target_sources(planted_${layer} PRIVATE ${copies}/${layer}/${source})
        else()
            target_sources(planted_${layer} PRIVATE ${CMAKE_SOURCE_DIR}/${layer}/${source})
        endif()
    endforeach()
endforeach()
list(TRANSFORM layers PREPEND planted_)

add_executable(planted
    bug.cpp
    hunt.cpp
    liars_disks.cpp
    liars_elections.cpp
    liars_reads.cpp
    liars_replication.cpp
    liars_states.cpp
    main.cpp
    mutants.cpp
    mutants_askers.cpp
    script.cpp
)
target_link_libraries(planted PRIVATE ${layers})
