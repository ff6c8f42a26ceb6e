raftbus_test(cli_test LIBRARIES $<LINK_LIBRARY:WHOLE_ARCHIVE,raftbus_sim_command> GTest::gmock)
target_sources(cli_test PRIVATE ../clients/test_server.cpp)
