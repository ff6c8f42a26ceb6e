raftbus_test(toolkit_test EXCEPT core_test LIBRARIES raftbus_toolkit raftbus_core spdlog::spdlog GTest::gmock)
target_sources(toolkit_test PRIVATE core_test.cpp)  # Some types of the library have the names of messages.
