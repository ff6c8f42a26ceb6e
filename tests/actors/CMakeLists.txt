raftbus_test(actors_test
    SOURCES
        backup_test.cpp
        deadlines_test.cpp
        digest_test.cpp
        gateway_keys_test.cpp
        gateway_members_test.cpp
        gateway_pacing_test.cpp
        gateway_random_test.cpp
        gateway_bounds_test.cpp
        gateway_reads_test.cpp
        gateway_reports_test.cpp
        gateway_test.cpp
        gateway_sessions_test.cpp
        gateway_store_test.cpp
        gateway_watch_ends_test.cpp
        gateway_watches_test.cpp
        gateway_writes_test.cpp
        identity_test.cpp
        snapshot_test.cpp
        state_machine_bounds_test.cpp
        state_machine_deletion_test.cpp
        state_machine_history_test.cpp
        state_machine_lookups_test.cpp
        state_machine_test.cpp
        state_machine_values_test.cpp
        storage_actor_test.cpp
        unread_test.cpp
        versions_test.cpp
        watch_bounds_test.cpp
        watches_test.cpp
    LIBRARIES raftbus_testing raftbus_actors nlohmann_json::nlohmann_json
)

# Election and replicator: unit tests, the paper's rules, golden transcripts.
raftbus_test(raft_test
    SOURCES
        forged_test.cpp
        huge_bodies_test.cpp
        install_on_full_disk_test.cpp
        leaderless_test.cpp
        members_test.cpp
        nearly_full_test.cpp
        paper_test.cpp
        paper_votes_test.cpp
        pieces_test.cpp
        raft_bounds_test.cpp
        time_test.cpp
        transcript_test.cpp
    LIBRARIES raftbus_testing raftbus_actors GTest::gmock
)
target_compile_definitions(raft_test PRIVATE SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/../scenarios")
