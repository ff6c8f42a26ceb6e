# The client: a library that knows the protocol's page, and neither nodes nor actors.
add_library(raftbus_client STATIC
    bulk.cpp
    client.cpp
    connection.cpp
    display.cpp
    endpoints.cpp
    held_lock.cpp
    interrupt.cpp
    options.cpp
    suggest.cpp
    survey.cpp
    user_files.cpp
    watch_feed.cpp
)
target_link_libraries(raftbus_client
    PUBLIC raftbus_messages raftbus_process cppzmq
    PRIVATE Boost::program_options spdlog::spdlog)
