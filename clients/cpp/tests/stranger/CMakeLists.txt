# A stranger's project. It knows only what `cmake --install` or libraftbus-dev has installed.
cmake_minimum_required(VERSION 3.16)
project(stranger CXX)
find_package(raftbus CONFIG REQUIRED)
add_executable(stranger main.cpp)
target_link_libraries(stranger PRIVATE raftbus::client)
