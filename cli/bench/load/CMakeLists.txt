# The load that `raftbus bench` makes, and what it measures.
raftbus_library(load)
target_link_libraries(raftbus_load PUBLIC raftbus_messages cppzmq)
