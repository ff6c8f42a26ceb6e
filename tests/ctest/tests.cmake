# tests: registers the tests that are not GoogleTest programs: seeds, linters, and each file of bats
# tests and of system tests.
#
# Each test has the label of its suite. `tests/run.sh` leaves out the tests with the label `seeds` or
# `extra`, and `tests/run.sh extra` runs exactly those. A new file is therefore always part of CI.

# `tests/run.sh` runs these files, which cover each main use.
set(main_uses
    cli.bats tidy.bats
    main_path_test launcher_test protocol_ops_test trace_test failover_test restart_test power_cut_test
    etcd_test machine_test)
# `tests/run.sh quick` runs these beside the unit tests.
set(quick tidy.bats main_path_test short)
# These need other languages, a browser or other large packages (cmake/packages-test-extra.txt).
set(interop applications_test clients_test etcd_access_test etcd_chaos_test etcd_differential_test etcd_fields_test
    etcd_containers_test etcd_flags_test etcd_rehearsal_test etcd_advice_test etcd_takeover_test invitations_test
    library_test page_test recipes_test robustness_test site_test strands_test trace_faults_test trace_views_test
    etcd_snapshot_test wire_secrecy_test)
# These also run on the program with ASan and UBSan.
set(sanitized etcd_command_test etcd_http2_test etcd_memory_test etcd_node_test etcd_test
    etcd_tls_test etcd_users_test http_ports_test malformed_test page_history_test restart_test whole_node_test)
if(RAFTBUS_SANITIZE STREQUAL "thread")
    set(sanitized whole_node_test)
endif()
# These take longest, so they begin first.
set(long library_test clients_test page_test etcd_takeover_test etcd_cluster_test failover_test recipes_test
    docs_test runbooks_test etcd_advice_test trace_faults_test cluster.bats)

# raftbus_check(name suite command...): registers a test, which gets its own range of ports.
function(raftbus_check name suite)
    add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    string(REGEX REPLACE "^.*/" "" file ${name})
    set(labels ${suite})
    if(NOT file IN_LIST main_uses AND NOT suite STREQUAL "sim")
        list(APPEND labels extra)
    endif()
    if(file IN_LIST quick)
        list(APPEND labels quick)
    endif()
    set(cost 1)
    if(file IN_LIST long)
        set(cost 2)
    endif()
    set_tests_properties(${name} PROPERTIES LABELS "${labels}" COST ${cost} TIMEOUT 1800 RESOURCE_GROUPS ports:1)
endfunction()

set(run ${CMAKE_CURRENT_LIST_DIR}/run_one.sh ${PROJECT_BINARY_DIR})

file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} system/*/*_test.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
foreach(file ${files})
    cmake_path(GET file STEM module)
    cmake_path(REMOVE_EXTENSION file OUTPUT_VARIABLE name)
    if(RAFTBUS_SANITIZE AND NOT module IN_LIST sanitized)
        continue()
    endif()
    set(suite system)
    if(module IN_LIST interop)
        set(suite interop)
    endif()
    file(STRINGS ${file} about_timing REGEX "@about_timing")
    if(about_timing)
        raftbus_check(${name} ${suite} ${run} system --timing without ${module})
        raftbus_check(${name}.timing ${suite} ${run} system --timing only ${module})
        set_tests_properties(${name}.timing PROPERTIES RUN_SERIAL ON)
    else()
        raftbus_check(${name} ${suite} ${run} system ${module})
    endif()
endforeach()

if(RAFTBUS_SANITIZE)
    raftbus_check(seeds/short sim ${run} seeds 1..16 --duration 5s)
    return()
endif()

file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} bats/*.bats)
list(REMOVE_ITEM files bats/lint.bats)  # All of its tests have the tag `linters`.
foreach(file ${files})
    raftbus_check(${file} bats ${run} bats --filter-tags !linters tests/${file})
endforeach()

raftbus_check(seeds/short sim ${run} seeds 1..16 --duration 10s)
foreach(first RANGE 1 181 20)
    math(EXPR last "${first} + 19")
    raftbus_check(seeds/${first}-${last} seeds ${run} seeds ${first}..${last})
endforeach()
raftbus_check(seeds/refined-401-425 seeds ${run} seeds 401..425 --refine)
raftbus_check(seeds/refined-426-450 seeds ${run} seeds 426..450 --refine)

raftbus_check(lint/scripts lint ${PROJECT_SOURCE_DIR}/tests/lint/run.py)
raftbus_check(lint/bats lint ${run} bats --filter-tags linters tests/bats)
raftbus_check(lint/syntax lint ${PROJECT_SOURCE_DIR}/tests/syntax.py)
raftbus_check(lint/clang-tidy lint ${PROJECT_SOURCE_DIR}/tests/clang_tidy.sh)
