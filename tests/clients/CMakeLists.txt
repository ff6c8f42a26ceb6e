raftbus_test(clients_test EXCEPT core_test LIBRARIES raftbus_blocking raftbus_core spdlog::spdlog GTest::gmock)
target_sources(clients_test PRIVATE core_test.cpp)  # Some types of the library have the names of messages.
