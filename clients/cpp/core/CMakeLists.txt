# The core of every client in C++: connections, retries, sessions, watches and locks.
# libraftbus gives it a thread and types; the command (clients/cpp/blocking/) turns its loop itself.
add_library(raftbus_core OBJECT
 body.cpp calls.cpp cluster_identity.cpp empty_prefix.cpp endpoints.cpp host_name.cpp key_file.cpp
 key_rotation.cpp link.cpp lock_claim.cpp lock_contender.cpp lock_holder.cpp lock_queue.cpp loop.cpp
 marker_renewal.cpp nodes.cpp renewal.cpp user_files.cpp watch.cpp)
if(NOT DEFINED CMAKE_UNITY_BUILD)
    set_target_properties(raftbus_core PROPERTIES UNITY_BUILD ON)
endif()
set_target_properties(raftbus_core PROPERTIES
    POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
target_compile_options(raftbus_core PRIVATE -ffunction-sections)
target_include_directories(raftbus_core PUBLIC ../include ../../..)
target_link_libraries(raftbus_core PUBLIC cppzmq)
