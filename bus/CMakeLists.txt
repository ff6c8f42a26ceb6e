add_library(raftbus_bus STATIC
    bus.cpp
    flight_recorder.cpp
    frames.cpp
    node.cpp
    node_log.cpp
    open_files.cpp
    port_limit.cpp
    trace_port.cpp
    access/known_keys.cpp
    access/visitors.cpp
    access/zap.cpp
    clients/client_gate.cpp
    clients/client_port.cpp
    clients/short_messages.cpp
    peers/endpoint.cpp
    peers/link.cpp
    peers/links.cpp
    peers/port.cpp
    peers/reachability.cpp
    peers/refusal_text.cpp
    vitals/vitals.cpp
    workers/job_runner.cpp
    workers/mailbox.cpp
    workers/poller.cpp
    workers/router.cpp
    workers/system_context.cpp
    workers/timers.cpp
    workers/turn_gauge.cpp
    workers/worker.cpp
)
# Of actors/ it knows the interface alone, which is in headers.
target_link_libraries(raftbus_bus
    PUBLIC raftbus_messages raftbus_process cppzmq spdlog::spdlog Threads::Threads)
