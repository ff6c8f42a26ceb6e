raftbus_test(sim_test
    SOURCES
        disk_record_test.cpp
        linearizability_random_test.cpp
        linearizability_test.cpp
        lock_clients_test.cpp
        machine_sim_test.cpp
        network_test.cpp
        old_disk_fault_test.cpp
        one_piece_node_test.cpp
        timed_keys_test.cpp
        recovery_phase_test.cpp
        replay_test.cpp
        revision_order_test.cpp
        shrink_test.cpp
        sim_disk_test.cpp
        simulation_test.cpp
        steps_test.cpp
        thrift_test.cpp
    LIBRARIES raftbus_sim
)

# Scenes in virtual time.
raftbus_test(scenes_test
    SOURCES
        scene.cpp
        scenes_clients_test.cpp
        scenes_digests_test.cpp
        scenes_disks_test.cpp
        scenes_elections_test.cpp
        scenes_identity_test.cpp
        scenes_leaders_test.cpp
        scenes_members_test.cpp
        scenes_moves_test.cpp
        scenes_persistence_test.cpp
        scenes_reads_test.cpp
        scenes_replication_test.cpp
        scenes_rot_test.cpp
        scenes_sessions_test.cpp
        scenes_snapshots_test.cpp
        scenes_watches_test.cpp
    LIBRARIES raftbus_sim
)

# These tests apply millions of commands, so CI runs them with the programs above, without sanitizers.
raftbus_test(kv_turns_test SOURCES ../storage/kv_turns_test.cpp LIBRARIES raftbus_sim)

# This program replaces operator new.
raftbus_test(request_costs_test SOURCES request_costs_test.cpp LIBRARIES raftbus_sim)
