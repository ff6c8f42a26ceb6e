# SPDX-License-Identifier: MPL-2.0
cmake_minimum_required(VERSION 4.4)
project(hits CXX)
find_package(raftbus-machine REQUIRED)
add_executable(hits hits.cpp)
target_link_libraries(hits PRIVATE raftbus::node)
