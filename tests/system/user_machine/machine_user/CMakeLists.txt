# A user's machine inside a shared library. With -DOTHER_LIBRARIES=PREFIX, also programs that use the
# spdlog, fmt and JSON libraries of that prefix: once as headers, and once as shared libraries.
cmake_minimum_required(VERSION 4.4)
project(machine_user CXX)
find_package(raftbus-machine 0.1 REQUIRED)

add_library(echo SHARED echo.cpp)
target_link_libraries(echo PRIVATE raftbus::machine)
target_link_options(echo PRIVATE LINKER:--no-undefined)
add_executable(in_shared_library main.cpp)
target_link_libraries(in_shared_library PRIVATE echo)

add_executable(embedded embedded.cpp)
target_link_libraries(embedded PRIVATE raftbus::node)

add_executable(host EXCLUDE_FROM_ALL host.cpp)
target_link_libraries(host PRIVATE raftbus::node)

if(OTHER_LIBRARIES)
    foreach(program with_headers with_shared_libraries)
        add_executable(${program} main.cpp echo.cpp)
        target_include_directories(${program} PRIVATE ${OTHER_LIBRARIES}/include)
        target_compile_definitions(${program} PRIVATE OTHER_LIBRARIES SPDLOG_FMT_EXTERNAL)
        target_link_libraries(${program} PRIVATE raftbus::machine)
    endforeach()
    target_compile_definitions(with_headers PRIVATE FMT_HEADER_ONLY)
    target_compile_definitions(with_shared_libraries PRIVATE SPDLOG_COMPILED_LIB SPDLOG_SHARED_LIB)
    target_link_libraries(with_shared_libraries PRIVATE
        ${OTHER_LIBRARIES}/lib/libspdlog.so ${OTHER_LIBRARIES}/lib/libfmt.so
        ${OTHER_LIBRARIES}/lib/libstdc++.so)
endif()
