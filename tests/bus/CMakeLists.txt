raftbus_sources(sources)
raftbus_test(bus_test SOURCES ${sources}
    LIBRARIES raftbus_bus)
