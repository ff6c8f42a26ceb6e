raftbus_test(cli_test
    SOURCES
        client_test.cpp
        core_test.cpp
        diagnosis_test.cpp
        display_test.cpp
        endpoints_test.cpp
        log_table_test.cpp
        node_options_test.cpp
        options_test.cpp
        output_test.cpp
        progress_test.cpp
        runner_test.cpp
        sim_console_test.cpp
        sim_run_test.cpp
        sim_settings_test.cpp
        sim_summary_test.cpp
        sim_words_test.cpp
        test_server.cpp
        trace_diagram_test.cpp
        trace_filter_test.cpp
        trace_merge_test.cpp
        trace_path_test.cpp
        trouble_test.cpp
        why_test.cpp
        words_test.cpp
    LIBRARIES raftbus_cli raftbus_core GTest::gmock)
# Some types of the library have the names of messages.
set_source_files_properties(core_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
