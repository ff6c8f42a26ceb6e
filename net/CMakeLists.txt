# TCP, TLS and HTTP/1.1 for the ports that do not use ZeroMQ.
raftbus_library(net)
target_link_libraries(raftbus_net PUBLIC raftbus_os PRIVATE OpenSSL::SSL Boost::headers)
