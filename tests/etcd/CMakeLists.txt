raftbus_test(etcd_test LIBRARIES raftbus_member GTest::gmock)
