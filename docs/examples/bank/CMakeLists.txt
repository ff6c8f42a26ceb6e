cmake_minimum_required(VERSION 4.4)
project(bank CXX)

# Uses the installed library, or with -DRAFTBUS_GIT=URL builds raftbus from that repository.
if(RAFTBUS_GIT)
    include(FetchContent)
    FetchContent_Declare(raftbus GIT_REPOSITORY ${RAFTBUS_GIT} GIT_TAG origin/HEAD)
    FetchContent_MakeAvailable(raftbus)
else()
    find_package(raftbus-machine REQUIRED)
endif()

add_executable(bank bank.cpp)
target_link_libraries(bank PRIVATE raftbus::machine)
