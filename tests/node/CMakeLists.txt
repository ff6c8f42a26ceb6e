raftbus_test(node_test LIBRARIES raftbus_node GTest::gmock)
