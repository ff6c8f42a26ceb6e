# The library for C++ and C (docs/clients/cpp.md). This folder can be built alone, too: it then needs
# only ZeroMQ and msgpack.
cmake_minimum_required(VERSION 4.4)
cmake_path(SET top NORMALIZE ${CMAKE_CURRENT_SOURCE_DIR}/../..)
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
    include(${top}/cmake/read_version.cmake)
    project(raftbus VERSION ${declared_version} LANGUAGES CXX)
    include(${top}/cmake/toolchain.cmake)
    include(${top}/cmake/runtime.cmake)
    if(NOT CMAKE_BUILD_TYPE)
        set(CMAKE_BUILD_TYPE Release CACHE STRING "Release unless told otherwise" FORCE)
    endif()
    set(CMAKE_CXX_FLAGS_RELEASE "-O2")
    add_compile_options(-Wall -Wextra -Wpedantic -Wno-missing-field-initializers)
    find_package(Threads REQUIRED)
    find_package(cppzmq REQUIRED)
    include(${top}/cmake/msgpack.cmake)
    add_subdirectory(core)
endif()
include(CMakePackageConfigHelpers)

# Raised when a line leaves symbols.txt, or a public type changes; with the namespace v1, and the
# name of the Debian package.
set(abi 1)

set(own c_client c_ranges c_values client engine lease lock scan threads txn watch wire)
list(TRANSFORM own REPLACE ".+" "src/\\0.cpp")
# Compiled once more, as code for a shared library and with hidden symbols.
set(borrowed
    messages/auth/key_files base/check base/endpoint messages/msgpack/reader
    messages/protocol/native_request messages/protocol/parcel messages/protocol/value_codec
    messages/protocol/request_encoding messages/protocol/value_view
    messages/auth/curve base/os/monitor base/os/resolver base/os/text_file base/os/wakeup)
list(TRANSFORM borrowed REPLACE ".+" "${top}/\\0.cpp")

add_library(raftbus_library OBJECT ${own} ${borrowed})
set_source_files_properties(${own} PROPERTIES UNITY_GROUP own)
set_source_files_properties(${borrowed} PROPERTIES UNITY_GROUP borrowed)
if(NOT DEFINED CMAKE_UNITY_BUILD)
    set_target_properties(raftbus_library PROPERTIES UNITY_BUILD ON)
endif()
set_target_properties(raftbus_library PROPERTIES UNITY_BUILD_MODE GROUP
    POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
# With its default of 8 KiB, the buffer for each request took the slow path of malloc.
target_compile_definitions(raftbus_library PRIVATE MSGPACK_NO_BOOST MSGPACK_SBUFFER_INIT_SIZE=256)
target_compile_options(raftbus_library PRIVATE -ffunction-sections)
target_include_directories(raftbus_library PRIVATE include ${top})
target_link_libraries(raftbus_library PRIVATE cppzmq ${MSGPACK_TARGET})

foreach(kind SHARED STATIC)
    string(TOLOWER raftbus_${kind} target)
    add_library(${target} ${kind} $<TARGET_OBJECTS:raftbus_library> $<TARGET_OBJECTS:raftbus_core>)
    set_target_properties(${target} PROPERTIES OUTPUT_NAME raftbus)
    target_compile_features(${target} INTERFACE cxx_std_20)
    raftbus_pass_on_runtime(${target})
    target_include_directories(${target} INTERFACE
        $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
        $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
endforeach()
add_library(raftbus::client ALIAS raftbus_shared)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
# ldconfig prefers the file with the highest version, and release 0.1.0 installed libraftbus.so.1.1.0.
math(EXPR file_minor "100 * ${PROJECT_VERSION_MAJOR} + ${PROJECT_VERSION_MINOR}")
set_target_properties(raftbus_shared PROPERTIES EXPORT_NAME client LINK_DEPENDS ${exports}
    SOVERSION ${abi} VERSION ${abi}.${file_minor}.${PROJECT_VERSION_PATCH})
target_link_libraries(raftbus_shared PRIVATE cppzmq Threads::Threads)
target_link_options(raftbus_shared PRIVATE
    LINKER:--version-script=${exports} LINKER:--gc-sections LINKER:--no-undefined)
set_target_properties(raftbus_static PROPERTIES EXPORT_NAME client_static)
target_link_libraries(raftbus_static INTERFACE zmq pthread)

# ---- cmake --install

set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/raftbus)
install(TARGETS raftbus_shared raftbus_static EXPORT raftbus COMPONENT library)
install(EXPORT raftbus NAMESPACE raftbus:: FILE raftbus-config.cmake
    DESTINATION ${cmake_dir} COMPONENT library)
# Projects that ask for version 0.1 must still find the library.
write_basic_package_version_file(raftbus-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/raftbus-config-version.cmake
    DESTINATION ${cmake_dir} COMPONENT library)
# value.hpp is a link to the file that the program uses.
install(DIRECTORY include/ TYPE INCLUDE COMPONENT library PATTERN value.hpp EXCLUDE)
install(FILES ${top}/base/value.hpp
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/raftbus COMPONENT library)

# The prefix is known only then: `cmake --install --prefix` may name another one.
set(pc ${CMAKE_CURRENT_BINARY_DIR}/raftbus.pc)
install(CODE "
    set(version ${PROJECT_VERSION})
    set(runtime_flags [[${RAFTBUS_RUNTIME_FLAGS}]])
    cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE prefix)
    cmake_path(APPEND prefix \"${CMAKE_INSTALL_LIBDIR}\" OUTPUT_VARIABLE libdir)
    cmake_path(APPEND prefix \"${CMAKE_INSTALL_INCLUDEDIR}\" OUTPUT_VARIABLE includedir)
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/raftbus.pc.in\" \"${pc}\" @ONLY)" COMPONENT library)
install(FILES ${pc} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)
