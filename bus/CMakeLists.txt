raftbus_library(bus)
# Of actors/ it knows the interface alone, which is in headers.
target_link_libraries(raftbus_bus
    PUBLIC raftbus_messages cppzmq spdlog::spdlog Threads::Threads)
