# The load that `raftbus bench` makes, and what it measures.
add_library(raftbus_load STATIC
    histogram.cpp
    load.cpp
    requests.cpp
)
target_link_libraries(raftbus_load PUBLIC raftbus_messages raftbus_process cppzmq)
