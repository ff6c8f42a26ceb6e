raftbus_sources(sources EXCEPT kv_turns_test)  # tests/sim/CMakeLists.txt builds it.
raftbus_test(storage_test SOURCES ${sources} ../testing/tsan_suppressions.cpp
    LIBRARIES raftbus_sim raftbus_storage)
