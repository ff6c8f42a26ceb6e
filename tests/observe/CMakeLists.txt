raftbus_test(observe_test LIBRARIES raftbus_observe GTest::gmock)
