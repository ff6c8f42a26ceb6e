# Shared by the node and the commands: options, input, output, exit codes and a blocking client.
raftbus_library(toolkit)
target_link_libraries(raftbus_toolkit
    PUBLIC raftbus_messages raftbus_os cppzmq nlohmann_json::nlohmann_json
    PRIVATE raftbus_storage raftbus_core absl::strings Boost::program_options PkgConfig::UTF8PROC spdlog::spdlog)
