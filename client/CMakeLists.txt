# The command's client: the core of libraftbus, with the command's words and exit codes.
add_library(raftbus_client STATIC
    bulk.cpp
    client.cpp
    core.cpp
    display.cpp
    endpoints.cpp
    held_lock.cpp
    interrupt.cpp
    options.cpp
    parsing/config_file.cpp
    parsing/values.cpp
    suggest.cpp
    survey.cpp
    user_files.cpp
    watch_feed.cpp
)
target_link_libraries(raftbus_client
    PUBLIC raftbus_messages raftbus_process cppzmq
    PRIVATE raftbus_core Boost::program_options spdlog::spdlog)
