raftbus_sources(sources)
raftbus_test(messages_test SOURCES ${sources}
    LIBRARIES raftbus_messages nlohmann_json::nlohmann_json)
# Tests that read docs/ find it here.
