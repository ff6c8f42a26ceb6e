raftbus_test(actors_test LIBRARIES raftbus_testing raftbus_actors nlohmann_json::nlohmann_json GTest::gmock)
