# Checks, checksums and small types, and what a process uses of its system besides sockets.
raftbus_library(base EXCEPT "^(net|program)/")
target_link_libraries(raftbus_base PUBLIC cppzmq Threads::Threads)

# TCP, TLS and HTTP/1.1 for the ports that do not use ZeroMQ.
raftbus_library(net ONLY "^net/")
target_link_libraries(raftbus_net
    PUBLIC raftbus_base
    PRIVATE OpenSSL::SSL Boost::headers spdlog::spdlog)

# What the node and the commands share: options, input, output and exit codes.
raftbus_library(program ONLY "^program/")
target_link_libraries(raftbus_program
    PUBLIC raftbus_base nlohmann_json::nlohmann_json
    PRIVATE absl::strings Boost::program_options PkgConfig::UTF8PROC spdlog::spdlog)
