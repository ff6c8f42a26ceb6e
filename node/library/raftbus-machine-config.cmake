# Defines raftbus::machine and raftbus::node, and finds the libraries that they link (cmake/packages.txt).
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(PkgConfig)
find_dependency(absl)
find_dependency(Boost CONFIG COMPONENTS program_options)
find_dependency(OpenSSL 3)
find_dependency(RocksDB)
pkg_check_modules(LIBCRYPT QUIET REQUIRED IMPORTED_TARGET libxcrypt)
pkg_check_modules(LIBEDIT QUIET REQUIRED IMPORTED_TARGET libedit)
pkg_check_modules(LIBYAML QUIET REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(LIBZMQ QUIET REQUIRED IMPORTED_TARGET libzmq)
pkg_check_modules(NGHTTP2 QUIET REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(UTF8PROC QUIET REQUIRED IMPORTED_TARGET libutf8proc)
include(${CMAKE_CURRENT_LIST_DIR}/raftbus-machine-targets.cmake)

# A program may use the system's fmt without linking it, because earlier releases have linked it.
find_library(RAFTBUS_SYSTEM_FMT fmt)
if(RAFTBUS_SYSTEM_FMT)
    set_property(TARGET raftbus::machine APPEND PROPERTY INTERFACE_LINK_LIBRARIES
        "-Wl,--push-state,--as-needed,${RAFTBUS_SYSTEM_FMT},--pop-state")
endif()
