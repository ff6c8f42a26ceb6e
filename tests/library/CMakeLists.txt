# The program is small, because it includes only the public header.
raftbus_test(node_test SOURCES node_test.cpp LIBRARIES raftbus_embedded GTest::gmock)
