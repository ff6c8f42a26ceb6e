# toolchain: selects the language standard, and refuses a compiler that is too old. Include it after
# project(). launch/platform.sh checks the same versions before it installs anything.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# The project has no modules, and CMake makes no unity build of the sources that it scans.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

block()
    if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
        set(name clang)
        set(needed 22)
    else()
        set(name GCC)
        set(needed 16)
    endif()
    if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS needed)
        message(FATAL_ERROR
            "raftbus needs ${name} ${needed} or later, but ${CMAKE_CXX_COMPILER} is version "
            "${CMAKE_CXX_COMPILER_VERSION}. Name a newer compiler in CXX, and delete "
            "${CMAKE_BINARY_DIR}, which remembers the old one.")
    endif()
endblock()
