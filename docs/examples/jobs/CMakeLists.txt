# SPDX-License-Identifier: MPL-2.0
cmake_minimum_required(VERSION 4.4)
project(jobs CXX)
find_package(raftbus-machine REQUIRED)
add_executable(jobs jobs.cpp)
target_compile_features(jobs PRIVATE cxx_std_20)
target_link_libraries(jobs PRIVATE raftbus::machine)
