cmake_minimum_required(VERSION 3.24)
project(raftbus VERSION 0.1.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release unless told otherwise" FORCE)
endif()
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")  # CHECKs are always on; NDEBUG is never set

option(RAFTBUS_TESTS "build the tests" ON)
option(RAFTBUS_BENCH "build the benchmarks" OFF)
option(RAFTBUS_SIM "build the simulator, `raftbus sim`; the tests need it" ON)
option(RAFTBUS_LIBRARY "build libraftbus, the client for C++ and C" ON)
set(RAFTBUS_SANITIZE "" CACHE STRING "sanitizers, for example address,undefined or thread")
set(RAFTBUS_SANITIZE_NOT "" CACHE STRING "checks of those sanitizers that are left out")

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()

if(RAFTBUS_TESTS AND NOT RAFTBUS_SIM)
    message(STATUS "RAFTBUS_SIM is off: the tests, which need the simulator, are left out")
    set(RAFTBUS_TESTS OFF)
endif()

include(cmake/dependencies.cmake)
include(cmake/unity.cmake)

add_compile_options(-Wall -Wextra -Wpedantic -Wno-missing-field-initializers)
if(RAFTBUS_SANITIZE)
    add_compile_options(-fsanitize=${RAFTBUS_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${RAFTBUS_SANITIZE})
endif()
if(RAFTBUS_SANITIZE_NOT)
    add_compile_options(-fno-sanitize=${RAFTBUS_SANITIZE_NOT})
endif()
include_directories(${CMAKE_SOURCE_DIR})

# One static library for each floor. The link lines are the layering: a floor links only those
# below.
add_subdirectory(messages)  # 1
add_subdirectory(process)   # 2
add_subdirectory(storage)   # 2
add_subdirectory(clients/cpp/core)  # 3, below client
add_subdirectory(client)    # 3
add_subdirectory(load)      # 3
add_subdirectory(actors)    # 3
add_subdirectory(bus)       # 4
add_subdirectory(recording) # 4
if(RAFTBUS_SIM)
    add_subdirectory(sim)   # 5
endif()
add_subdirectory(cli)       # 6
include(cmake/install.cmake)
if(RAFTBUS_LIBRARY)
    add_subdirectory(clients/cpp)
endif()
raftbus_hot(messages storage actors recording bus)
if(RAFTBUS_BENCH)
    add_subdirectory(bench)
endif()

if(RAFTBUS_TESTS)
    enable_testing()
    add_subdirectory(tests)
endif()
