# The translation of etcd's v3 API, which has no I/O, and the port that serves it.
raftbus_library(translator ONLY "^(api/|database/|services/|translator/)")
target_link_libraries(raftbus_translator
    PUBLIC raftbus_messages absl::flat_hash_map absl::strings nlohmann_json::nlohmann_json spdlog::spdlog
    PRIVATE absl::btree OpenSSL::Crypto)
set(served "server.cpp|auth/|relay/|transport/")
raftbus_library(etcd ONLY "^(${served})")
target_link_libraries(raftbus_etcd
    PUBLIC raftbus_translator raftbus_bus raftbus_net PRIVATE PkgConfig::NGHTTP2 PkgConfig::LIBCRYPT OpenSSL::Crypto)

# The port as a part of a node, the member of `raftbus etcd`, and the switch from etcd.
raftbus_library(member ONLY "^(etcd_|member/|switch/)" EXCEPT "^(${served})")
target_link_libraries(raftbus_member PUBLIC raftbus_etcd raftbus_node PRIVATE absl::time PkgConfig::LIBYAML)

# libnghttp2 has this limit since 1.57, and in the security updates of older versions.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::NGHTTP2)
check_cxx_symbol_exists(nghttp2_option_set_stream_reset_rate_limit nghttp2/nghttp2.h NGHTTP2_LIMITS_RESETS)
if(NGHTTP2_LIMITS_RESETS)
    target_compile_definitions(raftbus_etcd PRIVATE RAFTBUS_NGHTTP2_LIMITS_RESETS)
endif()
