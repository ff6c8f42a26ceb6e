# The commands, and the one program.
add_library(raftbus_cli STATIC
    cluster_facts.cpp
    files.cpp
    guarded_command.cpp
    help.cpp
    ids.cpp
    json.cpp
    log_table.cpp
    output.cpp
    progress.cpp
    runner.cpp
    trouble.cpp
    verbs.cpp
    commands/audit.cpp
    commands/backup.cpp
    commands/backup_fetch.cpp
    commands/backup_file.cpp
    commands/bench.cpp
    commands/bench_report.cpp
    commands/check.cpp
    commands/cluster.cpp
    commands/completion.cpp
    commands/export.cpp
    commands/help.cpp
    commands/keys.cpp
    commands/data/lease.cpp
    commands/data/limits.cpp
    commands/lock.cpp
    commands/log.cpp
    commands/members.cpp
    commands/node.cpp
    commands/data/differences.cpp
    commands/data/exists.cpp
    commands/data/past.cpp
    commands/data/undo.cpp
    commands/data/read.cpp
    commands/recover.cpp
    commands/repair.cpp
    commands/data/requests.cpp
    commands/restore.cpp
    commands/shell.cpp
    commands/state_copy.cpp
    commands/trace.cpp
    commands/data/txn.cpp
    commands/data/txn_input.cpp
    commands/data/watch.cpp
    commands/data/write.cpp
    commands/watching/debug.cpp
    commands/watching/demo.cpp
    commands/watching/log_level.cpp
    commands/watching/page.cpp
    commands/watching/top.cpp
    http/metrics.cpp
    http/paths.cpp
    http/server.cpp
    input/archive_faults.cpp
    input/file_kind.cpp
    input/input.cpp
    input/json_fields.cpp
    input/json_reader.cpp
    inspect/child.cpp
    inspect/diagnosis.cpp
    inspect/figures.cpp
    inspect/lag.cpp
    inspect/look.cpp
    inspect/questions.cpp
    inspect/readiness.cpp
    keys/changes.cpp
    keys/files.cpp
    keys/listing.cpp
    keys/offline.cpp
    moving/import_verb.cpp
    moving/intake.cpp
    moving/json_dumps.cpp
    moving/lanes.cpp
    moving/mirror.cpp
    moving/mirror_verb.cpp
    moving/notes.cpp
    moving/rdb_input.cpp
    moving/redis_dump.cpp
    moving/restore_plan.cpp
    moving/restore_writer.cpp
    moving/revision_floor.cpp
    node/config/history.cpp
    node/config/parsers.cpp
    node/config/preflight.cpp
    node/config/printing.cpp
    node/config/row.cpp
    node/config/sources.cpp
    node/inspector.cpp
    node/join.cpp
    node/logger.cpp
    node/offline.cpp
    node/options.cpp
    node/owner.cpp
    node/process.cpp
    node/sd_notify.cpp
    node/signals.cpp
    node/test_hooks.cpp
    node/value_recording.cpp
    page/client_page.cpp
    page/faults.cpp
    page/feed.cpp
    page/gatherer.cpp
    page/site.cpp
    replay/checkpoint.cpp
    replay/recordings.cpp
    replay/replay.cpp
    shell/aliases.cpp
    shell/completion.cpp
    shell/line_editor.cpp
    shell/shell.cpp
    shell/words.cpp
    terminal/escaping_stream.cpp
    terminal/input.cpp
    trace/clock.cpp
    trace/diagram.cpp
    trace/draw.cpp
    trace/exports.cpp
    trace/file.cpp
    trace/filter.cpp
    trace/housekeeping.cpp
    trace/merge.cpp
    trace/path.cpp
    trace/path_draw.cpp
    trace/sink.cpp
    trace/source.cpp
    trace/traced_request.cpp
    trace/values.cpp
    why/causes.cpp
    why/evidence.cpp
    why/leaders.cpp
    why/why.cpp
)
file(GLOB web page/web/*)
add_custom_command(OUTPUT html.cpp DEPENDS ${web}
    COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_SOURCE_DIR}/page/web/embed.cmake VERBATIM)
target_sources(raftbus_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/html.cpp)
set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/html.cpp PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
set_property(TARGET raftbus_cli PROPERTY UNITY_BUILD_BATCH_SIZE 28)
# The largest floor, and no request passes through it.
target_compile_options(raftbus_cli PRIVATE $<$<CONFIG:Release>:-O1> $<$<CONFIG:Debug>:-O0>)
target_compile_definitions(raftbus_cli PRIVATE RAFTBUS_VERSION="${PROJECT_VERSION}")
target_include_directories(raftbus_cli SYSTEM PRIVATE ${PROTOZERO})
target_link_libraries(raftbus_cli
    PUBLIC raftbus_client raftbus_load raftbus_bus raftbus_recording raftbus_actors raftbus_storage
    PRIVATE PkgConfig::LIBEDIT ${CIVETWEB} Boost::program_options nlohmann_json::nlohmann_json)
if(RAFTBUS_SIM)
    target_sources(raftbus_cli PRIVATE
        commands/sim.cpp
        sim/commands.cpp
        sim/console.cpp
        sim/failure.cpp
        sim/listener.cpp
        sim/members.cpp
        sim/page.cpp
        sim/picture.cpp
        sim/progress.cpp
        sim/replay.cpp
        sim/run.cpp
        sim/screen.cpp
        sim/seeds.cpp
        sim/settings.cpp
        sim/summary.cpp
        sim/words.cpp
    )
    target_compile_definitions(raftbus_cli PUBLIC RAFTBUS_SIM)
    target_link_libraries(raftbus_cli PUBLIC raftbus_sim)
endif()

add_executable(raftbus main.cpp)
target_link_libraries(raftbus PRIVATE raftbus_cli)
set_target_properties(raftbus PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The same program with hooks for tests/system, which no release contains (docs/internals/development.md). Its
# test_hooks.cpp comes before the library's, which is compiled alone so that it is not linked.
add_executable(raftbus_test_program EXCLUDE_FROM_ALL $<TARGET_OBJECTS:raftbus> node/test_hooks.cpp)
target_compile_definitions(raftbus_test_program PRIVATE RAFTBUS_TEST_HOOKS)
target_link_libraries(raftbus_test_program PRIVATE raftbus_cli)
set_target_properties(raftbus_test_program PROPERTIES
    OUTPUT_NAME raftbus-test RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
raftbus_alone(cli/node/test_hooks.cpp)
