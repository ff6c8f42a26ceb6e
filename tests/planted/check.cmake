# check.cmake: checks within a second, without compiling, that each mutant still applies to the
# sources.
#   cmake -P tests/planted/check.cmake
include(${CMAKE_CURRENT_LIST_DIR}/plant.cmake)
foreach(FILE ${mutated_files})
    plant()
endforeach()
