# The libraries for users' own state machines: raftbus::machine is the whole program, and
# raftbus::node is a node inside the user's program.

# The tests of raftbus::Node link this layer, also in the builds that have neither library.
raftbus_library(embedded ONLY "^embedded/")
set_target_properties(raftbus_embedded PROPERTIES EXCLUDE_FROM_ALL ON)
target_include_directories(raftbus_embedded PUBLIC include PRIVATE ${PROJECT_SOURCE_DIR}/clients/cpp/include)
target_link_libraries(raftbus_embedded PUBLIC raftbus_member raftbus_observe)
raftbus_cold(-O1 embedded)
if(NOT RAFTBUS_MACHINE)
    return()
endif()

add_library(raftbus_machine_entry STATIC
    ${PROJECT_SOURCE_DIR}/cli/machine_program/run.cpp ${PROJECT_SOURCE_DIR}/cli/machine_program/fake_system.cpp)
target_link_libraries(raftbus_machine_entry PRIVATE raftbus_cli)
add_library(raftbus_private_logging STATIC private_logging.cpp)
target_link_libraries(raftbus_private_logging PRIVATE spdlog::spdlog)
raftbus_cold(-O1 private_logging)

# The linker keeps the first copy of each inline function, so the most optimized layers come first.
set(node_layers actors storage messages base bus recording net translator etcd replay program blocking
    private_logging embedded observe html node member)
set(program_layers ${node_layers} load cli machine_entry)
if(RAFTBUS_SIM)
    list(APPEND program_layers sim_command sim fault_names)
endif()

# Users may link these layers into a shared library. Hidden symbols are reached as directly as in an
# executable. objcopy cannot make GCC's unique symbols local.
foreach(layer ${program_layers} core)
    set_target_properties(raftbus_${layer} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden)
    target_compile_options(raftbus_${layer} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-gnu-unique>)
endforeach()

# raftbus_closed_library(target name LAYERS layer... EXPORTS pattern...): defines the static library
# raftbus::<name>. It has one object, in which only the symbols that match a pattern are global. The
# user's program can therefore neither replace nor collide with any other symbol.
function(raftbus_closed_library target name)
    cmake_parse_arguments(PARSE_ARGV 2 ARG "" "" "LAYERS;EXPORTS")
    list(TRANSFORM ARG_LAYERS PREPEND raftbus_)
    list(TRANSFORM ARG_LAYERS REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
    list(TRANSFORM ARG_EXPORTS PREPEND --keep-global-symbol=)
    set(script ${CMAKE_CURRENT_SOURCE_DIR}/merged_sections.ld)
    # Without debug information, a user's program links the object quickly. Its section groups are
    # dissolved, or that link would drop our copy of each inline function that the user also has.
    add_custom_command(OUTPUT ${name}.o DEPENDS ${ARG_LAYERS} ${script} VERBATIM
        COMMAND ${CMAKE_CXX_COMPILER} -r -nostdlib -T ${script} $<${RAFTBUS_OPTIMIZED}:-Wl,-S>
            -Wl,--force-group-allocation,--whole-archive ${archives} -o ${name}.o
        COMMAND ${CMAKE_OBJCOPY} --wildcard ${ARG_EXPORTS} ${name}.o
        COMMAND_EXPAND_LISTS)

    add_library(${target} STATIC ${CMAKE_CURRENT_BINARY_DIR}/${name}.o)
    add_library(raftbus::${name} ALIAS ${target})
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX EXPORT_NAME ${name})
    target_compile_features(${target} INTERFACE cxx_std_17)
    raftbus_pass_on_runtime(${target})
    target_include_directories(${target} INTERFACE
        $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
    # raftbus-machine-config.cmake finds the same libraries.
    target_link_libraries(${target} PRIVATE
        absl::btree absl::flat_hash_map absl::flat_hash_set absl::strings absl::time Boost::program_options
        OpenSSL::SSL PkgConfig::LIBCRYPT PkgConfig::LIBYAML PkgConfig::LIBZMQ PkgConfig::NGHTTP2
        PkgConfig::UTF8PROC RocksDB::rocksdb-shared Threads::Threads resolv ${CMAKE_DL_LIBS})
    # Recordings name the build that has made them.
    target_link_options(${target} INTERFACE LINKER:--build-id)
endfunction()

# These are the mangled names of raftbus::Node's methods, and of raftbus::run().
set(node_symbols C* D* aS* 5start* 5apply* 5query* 4stop*)
list(TRANSFORM node_symbols PREPEND _ZN7raftbus8embedded4Node)
list(APPEND node_symbols _ZNK7raftbus8embedded4Node10leadership*)
raftbus_closed_library(raftbus_embedded_node node LAYERS ${node_layers} EXPORTS ${node_symbols})
# The program also replaces these functions of the C library.
raftbus_closed_library(raftbus_machine machine LAYERS ${program_layers}
    EXPORTS ${node_symbols} _ZN7raftbus3runE* recv getpid clock_gettime gettimeofday time)
target_link_libraries(raftbus_machine PRIVATE absl::time PkgConfig::LIBEDIT)
add_dependencies(raftbus_machine raftbus_embedded_node)  # One component installs both.

if(NOT PROJECT_IS_TOP_LEVEL)
    return()
endif()
include(CMakePackageConfigHelpers)
set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/raftbus-machine)
# Projects that ask for version 0.1 must still find the libraries.
write_basic_package_version_file(raftbus-machine-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(TARGETS raftbus_machine raftbus_embedded_node EXPORT raftbus-machine-targets COMPONENT machine)
install(EXPORT raftbus-machine-targets NAMESPACE raftbus:: DESTINATION ${cmake_dir} COMPONENT machine)
install(FILES raftbus-machine-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/raftbus-machine-config-version.cmake
    DESTINATION ${cmake_dir} COMPONENT machine)
# include/raftbus/machine.hpp is a link to the first file.
install(FILES ${PROJECT_SOURCE_DIR}/storage/machine/machine.hpp include/raftbus/node.hpp
    DESTINATION include/raftbus COMPONENT machine)
