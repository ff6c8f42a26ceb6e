# The driver of interfaces.py for the C++ client: -DRAFTBUS_BENCH=ON. The library behind `raftbus bench` is cli/bench/load/.
set(CMAKE_UNITY_BUILD OFF)
if(RAFTBUS_LIBRARY)
    add_executable(interfaces_driver drivers/driver.cpp)
    target_link_libraries(interfaces_driver PRIVATE raftbus::client)
endif()
