raftbus_test(bus_test LIBRARIES raftbus_bus)
