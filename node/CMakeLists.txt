# The server: its options, its start and stop, and its HTTP port.
raftbus_library(node EXCEPT "^(library/|test_hooks.cpp)")
target_sources(raftbus_node PRIVATE test_hooks.cpp)  # raftbus-test replaces this object.
target_link_libraries(raftbus_node PUBLIC raftbus_observe raftbus_etcd PRIVATE resolv PkgConfig::LIBYAML)
