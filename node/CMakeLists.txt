# The server: its options, its start and stop, and its HTTP port.
raftbus_library(node EXCEPT "^library/" COLD "^test_hooks.cpp")  # raftbus-test replaces that source.
target_link_libraries(raftbus_node PUBLIC raftbus_observe raftbus_etcd PRIVATE resolv PkgConfig::LIBYAML)
