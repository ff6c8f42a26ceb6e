raftbus_test(messages_test
    SOURCES
        catalog_page_test.cpp
        client_codec_test.cpp
        client_txn_test.cpp
        codec_test.cpp
        endpoint_test.cpp
        keyring_test.cpp membership_test.cpp
        protocol_page_test.cpp
        short_cuts_test.cpp
    LIBRARIES raftbus_messages nlohmann_json::nlohmann_json
)
# Tests that read docs/ find it here.
target_compile_definitions(messages_test PRIVATE RAFTBUS_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
