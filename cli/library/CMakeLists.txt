# raftbus::machine: the whole program as one static library, for users' own state machines.
add_library(raftbus_machine_entry STATIC run.cpp fake_system.cpp)
target_link_libraries(raftbus_machine_entry PRIVATE raftbus_cli)

# The linker keeps the first copy of each inline function, so the most optimized layers come first.
set(layers actors storage messages bus recording os net translator etcd load replay toolkit observe
    html node cli machine_entry)
if(RAFTBUS_SIM)
    list(APPEND layers sim)
endif()
raftbus_embeddable(${layers} core)
list(TRANSFORM layers PREPEND raftbus_)
if(CMAKE_BUILD_TYPE STREQUAL "Release")
    # One object fixes that order. Without debug information, a user's program links it quickly.
    list(TRANSFORM layers REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
    set(objects ${CMAKE_CURRENT_BINARY_DIR}/node.o)
    add_custom_command(OUTPUT ${objects} DEPENDS ${layers} VERBATIM
        COMMAND ${CMAKE_CXX_COMPILER} -r -nostdlib -Wl,-S,--whole-archive ${archives} -o node.o)
else()
    # Unoptimized code has a section for every inline function, and `ld -r` needs minutes for them.
    list(APPEND layers raftbus_core)  # The toolkit's archive includes these objects.
    list(TRANSFORM layers REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
endif()

add_library(raftbus_machine STATIC ${objects})
add_library(raftbus::machine ALIAS raftbus_machine)
set_target_properties(raftbus_machine PROPERTIES LINKER_LANGUAGE CXX EXPORT_NAME machine)
target_compile_features(raftbus_machine INTERFACE cxx_std_17)
target_include_directories(raftbus_machine INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
# raftbus-machine-config.cmake finds the same libraries.
target_link_libraries(raftbus_machine PRIVATE
    absl::btree absl::flat_hash_map absl::flat_hash_set absl::strings Boost::program_options
    OpenSSL::SSL PkgConfig::LIBCRYPT PkgConfig::LIBEDIT PkgConfig::LIBYAML PkgConfig::LIBZMQ
    PkgConfig::NGHTTP2 RocksDB::rocksdb-shared spdlog::spdlog Threads::Threads resolv ${CMAKE_DL_LIBS})
# Recordings name the build that has made them.
target_link_options(raftbus_machine INTERFACE LINKER:--build-id)

if(NOT PROJECT_IS_TOP_LEVEL)
    return()
endif()
include(CMakePackageConfigHelpers)
set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/raftbus-machine)
write_basic_package_version_file(raftbus-machine-config-version.cmake COMPATIBILITY SameMajorVersion)
install(TARGETS raftbus_machine EXPORT raftbus-machine-targets COMPONENT machine)
install(EXPORT raftbus-machine-targets NAMESPACE raftbus:: DESTINATION ${cmake_dir} COMPONENT machine)
install(FILES raftbus-machine-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/raftbus-machine-config-version.cmake
    DESTINATION ${cmake_dir} COMPONENT machine)
# include/raftbus/machine.hpp is a link to this file.
install(FILES ${PROJECT_SOURCE_DIR}/storage/machine/machine.hpp DESTINATION include/raftbus COMPONENT machine)
