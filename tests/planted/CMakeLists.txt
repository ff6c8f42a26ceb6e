# Deliberate bugs, each found by the simulator. tests/planted.sh runs them all and makes the table
# in tests/planted/results.md. Finding them takes many runs, so only release builds have them.
include(plant.cmake)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS mutants.cmake)

# The program has actors of its own, since most mutants are there, also in headers. Of the other
# floors it has the mutated sources: its objects come first, so the honest ones are not linked.
set(copies ${CMAKE_CURRENT_BINARY_DIR}/mutated)
get_target_property(honest raftbus_actors SOURCES)
list(TRANSFORM honest PREPEND ${CMAKE_SOURCE_DIR}/actors/)
foreach(file ${mutated_files})
    add_custom_command(
        OUTPUT ${copies}/${file}
        COMMAND ${CMAKE_COMMAND} -DFILE=${file} -DINTO=${copies}/${file}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/plant.cmake
        DEPENDS ${CMAKE_SOURCE_DIR}/${file} mutants.cmake plant.cmake
        VERBATIM)
    list(REMOVE_ITEM honest ${CMAKE_SOURCE_DIR}/${file})
    if(file MATCHES "^actors/")
        list(APPEND actors ${copies}/${file})
    else()
        list(APPEND others ${copies}/${file})
        list(APPEND replaced ${file})
    endif()
endforeach()
raftbus_apart(${replaced})
add_compile_options(-O1 -g0)  # compiling takes longer than the hunt
include_directories(BEFORE ${copies})
link_libraries(raftbus_sim)
add_library(planted_actors OBJECT ${honest} ${actors})
add_library(planted_others OBJECT ${others})
add_dependencies(planted_others planted_actors)  # for the copies of headers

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
    script.cpp
)
target_link_libraries(planted PRIVATE planted_actors planted_others)
