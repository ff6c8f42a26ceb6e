cmake_minimum_required(VERSION 4.4)
# This is the one declaration of the version. After a change, run `cmake -P cmake/write_version.cmake`.
project(raftbus VERSION 3.0.0 LANGUAGES CXX)

include(cmake/toolchain.cmake)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release unless told otherwise" FORCE)
endif()
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -fno-plt")
# The launcher and the tests use the build type Quick, which trades some speed for a shorter build.
set(CMAKE_CXX_FLAGS_QUICK "-O1 -fno-plt")
set(RAFTBUS_OPTIMIZED "$<CONFIG:Release,Quick>")

option(RAFTBUS_TESTS "build the tests" ${PROJECT_IS_TOP_LEVEL})
option(RAFTBUS_BENCH "build the benchmarks" OFF)
option(RAFTBUS_SIM "build the simulator, `raftbus sim`; the tests need it" ON)
option(RAFTBUS_LIBRARY "build libraftbus, the client for C++ and C" ${PROJECT_IS_TOP_LEVEL})
option(RAFTBUS_MACHINE "build raftbus::machine and raftbus::node, the libraries for your own state machine" ON)
set(RAFTBUS_SANITIZE "" CACHE STRING "sanitizers, for example address,undefined or thread")
set(RAFTBUS_SANITIZE_NOT "" CACHE STRING "checks of those sanitizers that are left out")
option(RAFTBUS_SANITIZE_TESTS "also instrument the simulator and the large test programs" ON)

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    # Without absolute paths in its keys, all checkouts on a machine share the cache. In its depend
    # mode, ccache does not run the preprocessor a second time.
    set(CMAKE_CXX_COMPILER_LAUNCHER
        env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 ${CCACHE})
endif()
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)

if(RAFTBUS_TESTS AND NOT RAFTBUS_SIM)
    message(STATUS "RAFTBUS_SIM is off: the tests, which need the simulator, are left out")
    set(RAFTBUS_TESTS OFF)
endif()

include(cmake/dependencies.cmake)
include(cmake/library.cmake)
include(cmake/optimization.cmake)
include(cmake/runtime.cmake)

# Warnings take a twentieth of the compiler's time, so the optimized builds leave them to the others.
add_compile_options("$<$<NOT:${RAFTBUS_OPTIMIZED}>:-Wall;-Wextra;-Wpedantic>")
add_compile_options(-Werror=switch -Wno-missing-field-initializers)
add_compile_options(-Wno-cpp)  # Debian 12's Abseil includes <ciso646>, which has a #warning.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    add_compile_options(-Wno-inline-namespace-reopened-noninline)  # C++ allows that reopening.
endif()
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-fsigned-char)  # Nodes on arm64 and x86-64 must interpret bytes alike.
endif()
if(RAFTBUS_SANITIZE)
    add_compile_options(-fsanitize=${RAFTBUS_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${RAFTBUS_SANITIZE})
    # Otherwise Abseil's hash tables get another layout than its precompiled library expects.
    add_compile_definitions(NDEBUG_SANITIZER)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND absl_VERSION VERSION_GREATER_EQUAL 20240722)
        # Abseil compares a function's address with null in a constant expression, which GCC
        # rejects under these checks.
        add_compile_options(-fno-sanitize=null,nonnull-attribute,returns-nonnull-attribute)
    endif()
    if(absl_VERSION VERSION_GREATER_EQUAL 20240722)
        add_library(raftbus_asan_options OBJECT cmake/asan_options.cpp)
        link_libraries($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:raftbus_asan_options>)
    endif()
endif()
find_program(GOLD ld.gold)
if(GOLD)
    add_link_options($<$<CONFIG:Debug>:-fuse-ld=gold>)  # It links large unoptimized programs faster.
endif()
if(RAFTBUS_SANITIZE_NOT)
    add_compile_options(-fno-sanitize=${RAFTBUS_SANITIZE_NOT})
endif()
include_directories(${PROJECT_SOURCE_DIR})

# Each layer is a static library, and links only the layers that are listed before it.
foreach(layer base messages storage actors bus clients/cpp/core clients/cpp/blocking node etcd observe)
    add_subdirectory(${layer})
endforeach()
if(RAFTBUS_SIM)
    add_subdirectory(sim)
endif()
add_subdirectory(cli)
if(PROJECT_IS_TOP_LEVEL)
    include(cmake/install.cmake)
endif()
# raftbus::machine also contains the commands. The manual builds the client library in build/library.
add_subdirectory(library machine_library)
if(RAFTBUS_LIBRARY)
    add_subdirectory(clients/cpp)
endif()
raftbus_hot(base messages storage actors recording bus)
target_compile_options(raftbus_actors PRIVATE $<$<CONFIG:Quick>:-g1>)  # `raftbus replay --gdb` shows their lines.
raftbus_cold(-O1 program blocking replay)
raftbus_cold(-Og node member observe cli)
if(RAFTBUS_BENCH)
    add_subdirectory(bench)
endif()

if(RAFTBUS_TESTS)
    set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_SOURCE_DIR}/tests/ctest/resources.json)
    enable_testing()
    add_subdirectory(tests)
endif()
