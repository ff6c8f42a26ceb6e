# These tests run real nodes with the default election timeout, on any free ports, so they run alone.
raftbus_test(embedded_test LIBRARIES raftbus_embedded GTest::gmock PROPERTIES RUN_SERIAL ON)
