raftbus_library(messages)
target_link_libraries(raftbus_messages PUBLIC raftbus_base ${MSGPACK_TARGET})
target_compile_definitions(raftbus_messages PUBLIC MSGPACK_NO_BOOST)  # its adaptors are slow to compile
# msgpack::zone has a new and a delete of its own, which GCC takes for a mismatch at -Og.
target_compile_options(raftbus_messages PRIVATE $<$<CONFIG:Debug>:-Wno-mismatched-new-delete>)
