raftbus_test(net_test LIBRARIES raftbus_net GTest::gmock)
