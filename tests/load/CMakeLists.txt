raftbus_test(load_test LIBRARIES raftbus_load ${MSGPACK_TARGET})
