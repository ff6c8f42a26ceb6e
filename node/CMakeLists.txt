# The server: its options, its start and stop, and its HTTP port.
raftbus_library(node)
target_link_libraries(raftbus_node PUBLIC raftbus_observe raftbus_etcd PRIVATE resolv)
raftbus_alone(node/test_hooks.cpp)
