raftbus_test(base_test LIBRARIES raftbus_net raftbus_program spdlog::spdlog GTest::gmock)
