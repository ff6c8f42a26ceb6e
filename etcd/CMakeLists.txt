# The port that serves etcd's v3 API.
raftbus_library(etcd)
target_link_libraries(raftbus_etcd
    PUBLIC raftbus_bus absl::flat_hash_map absl::strings nlohmann_json::nlohmann_json
    PRIVATE PkgConfig::NGHTTP2 ${HTTP_PARSER} OpenSSL::SSL)
