# This program must link without etcd/ and observe/.
raftbus_test(node_test LIBRARIES raftbus_node GTest::gmock)
