raftbus_test(etcd_test LIBRARIES raftbus_etcd GTest::gmock)
