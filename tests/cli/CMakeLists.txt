# One program holds the tests of these six layers, because each further program would compile the
# same headers again.
file(GLOB sources CONFIGURE_DEPENDS *.cpp ../toolkit/*.cpp ../observe/*.cpp ../node/*.cpp
    ../etcd/*.cpp ../net/*.cpp)
raftbus_test(cli_test SOURCES ${sources}
    LIBRARIES $<LINK_LIBRARY:WHOLE_ARCHIVE,raftbus_sim_command> raftbus_core GTest::gmock)
# Some types of the library have the names of messages.
set_source_files_properties(../toolkit/core_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
