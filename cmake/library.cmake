# raftbus_sources(variable [EXCEPT regex]): lists the sources in the current folder and below it.
function(raftbus_sources variable)
    cmake_parse_arguments(PARSE_ARGV 1 ARG "" "EXCEPT" "")
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
    if(ARG_EXCEPT)
        list(FILTER sources EXCLUDE REGEX "${ARG_EXCEPT}")
    endif()
    set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# raftbus_library(name [EXCEPT regex]): builds those sources as the static library raftbus_<name>.
function(raftbus_library name)
    raftbus_sources(sources ${ARGN})
    add_library(raftbus_${name} STATIC ${sources})
endfunction()
