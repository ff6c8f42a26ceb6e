raftbus_test(storage_test LIBRARIES raftbus_sim raftbus_storage)
target_sources(storage_test PRIVATE ../testing/tsan_suppressions.cpp)
