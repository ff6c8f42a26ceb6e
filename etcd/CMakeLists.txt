# The translation of etcd's v3 API, which has no I/O, and the port that serves it.
raftbus_library(translator EXCEPT "^(server.cpp|transport/)")
target_link_libraries(raftbus_translator
    PUBLIC raftbus_messages absl::flat_hash_map absl::strings nlohmann_json::nlohmann_json spdlog::spdlog)
raftbus_library(etcd EXCEPT "^(api|services|translator)/")
target_link_libraries(raftbus_etcd
    PUBLIC raftbus_translator raftbus_bus raftbus_net PRIVATE PkgConfig::NGHTTP2)
