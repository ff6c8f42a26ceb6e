raftbus_sources(sources)
raftbus_test(load_test SOURCES ${sources}
    LIBRARIES raftbus_load)
target_link_libraries(load_test PRIVATE ${MSGPACK_TARGET})
