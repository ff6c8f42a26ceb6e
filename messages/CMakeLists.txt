add_library(raftbus_messages STATIC
    catalog.cpp
    check.cpp
    codec.cpp
    crc32c.cpp
    endpoint.cpp
    text.cpp
    trace.cpp
    access/gate.cpp
    access/key_files.cpp
    access/keyring.cpp
    access/roles.cpp
    client/codec.cpp
    client/fields.cpp
    client/parcel.cpp
    client/protocol.cpp
    client/replies.cpp
    client/route.cpp
    client/store_ops.cpp
    client/store_replies.cpp
    client/txn.cpp
    client/value_codec.cpp
    msgpack/reader.cpp
    peers/admission.cpp
    peers/places.cpp
    peers/preamble.cpp
    raft/batch.cpp
    raft/membership.cpp
)
target_link_libraries(raftbus_messages PUBLIC ${MSGPACK_TARGET})
target_compile_definitions(raftbus_messages PUBLIC MSGPACK_NO_BOOST)  # its adaptors are slow to compile
# msgpack::zone has a new and a delete of its own, which GCC 12 takes for a mismatch at -Og.
target_compile_options(raftbus_messages PRIVATE $<$<CONFIG:Debug>:-Wno-mismatched-new-delete>)
