# The blocking client of the commands, which turns the core's loop in the caller's thread.
raftbus_library(blocking)
target_link_libraries(raftbus_blocking
    PUBLIC raftbus_messages raftbus_program PRIVATE raftbus_core spdlog::spdlog)
