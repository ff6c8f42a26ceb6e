# What a process uses of its system besides sockets: clocks, threads, host names, wake-ups, keys.
# Used by nodes and by clients.
raftbus_library(os)
target_link_libraries(raftbus_os PUBLIC raftbus_messages cppzmq Threads::Threads)
