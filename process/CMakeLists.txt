# What a process uses of its system besides sockets: clocks, threads, host names, wake-ups, keys.
# Used by nodes and by clients.
add_library(raftbus_process STATIC
    curve.cpp
    memory_limit.cpp
    monitor.cpp
    resolver.cpp
    scheduling.cpp
    text_file.cpp
    wakeup.cpp
)
target_link_libraries(raftbus_process PUBLIC raftbus_messages cppzmq Threads::Threads)
