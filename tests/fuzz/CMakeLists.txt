# Fuzz targets: each fuzz_NAME.cpp takes any bytes, and throws if our code breaks a promise.
# fuzz_test runs all of them on a fixed set of inputs. With RAFTBUS_FUZZ each is a libFuzzer program
# instead; `tests/soak.sh fuzz` builds and runs those.
option(RAFTBUS_FUZZ "build the fuzz targets as libFuzzer programs; takes clang" OFF)
set(targets batch_body client_request etcd_call etcd_database etcd_wal log_recovery peer_message snapshot)

if(RAFTBUS_FUZZ)
    if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
        message(FATAL_ERROR "libFuzzer comes with clang: use `cmake --preset fuzz`")
    endif()
    # The targets need only the simulator's disk, and the whole simulator is slow to compile.
    add_library(raftbus_fuzz STATIC
        corpus.cpp
        ${CMAKE_SOURCE_DIR}/sim/sim_base.cpp
        ${CMAKE_SOURCE_DIR}/sim/sim_disk.cpp
        ${CMAKE_SOURCE_DIR}/sim/sim_file.cpp
    )
    target_compile_definitions(raftbus_fuzz PUBLIC RAFTBUS_LIBFUZZER)
    target_link_libraries(raftbus_fuzz PUBLIC raftbus_storage raftbus_etcd)
    # Everything links raftbus_base, and so is instrumented, too.
    set(sanitizers address,undefined)
    target_compile_options(raftbus_base PUBLIC
        -fsanitize=fuzzer-no-link,${sanitizers} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    target_link_options(raftbus_base PUBLIC -fsanitize=${sanitizers})
    add_executable(fuzz_seeds fuzz_seeds.cpp)
    target_link_libraries(fuzz_seeds PRIVATE raftbus_fuzz)
    add_custom_target(fuzz_all DEPENDS fuzz_seeds)
    foreach(name ${targets})
        add_executable(fuzz_${name} fuzz_${name}.cpp)
        target_link_libraries(fuzz_${name} PRIVATE raftbus_fuzz)
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        add_dependencies(fuzz_all fuzz_${name})
    endforeach()
    return()
endif()

raftbus_test(fuzz_test EXCEPT fuzz_seeds LIBRARIES raftbus_sim raftbus_etcd)
