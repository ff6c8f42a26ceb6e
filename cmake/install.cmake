# install: what `cmake --install` puts where for the program (docs/start/install.md). The library's part is
# in clients/cpp.
set(RAFTBUS_UNIT_DIR lib/systemd/system CACHE STRING "where the systemd unit is installed")
option(RAFTBUS_SPLIT_DEBUG "install the debug information as a separate file" ON)

install(TARGETS raftbus COMPONENT program)
if(RAFTBUS_SIM)
    install(TARGETS raftbus_sim_program COMPONENT program OPTIONAL)  # The launcher does not build it.
endif()
install(FILES launch/raftbus.sysusers DESTINATION lib/sysusers.d
    RENAME raftbus.conf COMPONENT program)
install(FILES launch/raftbus.tmpfiles DESTINATION lib/tmpfiles.d
    RENAME raftbus.conf COMPONENT program)
install(CODE "
    set(doc_dir \"${CMAKE_INSTALL_DOCDIR}\")
    include(\"${CMAKE_CURRENT_LIST_DIR}/install_manual.cmake\")" COMPONENT program)
install(CODE "
    set(built_program \"$<TARGET_FILE:raftbus>\")
    set(scratch \"${CMAKE_BINARY_DIR}/generated\")
    set(bin_dir \"${CMAKE_INSTALL_BINDIR}\")
    set(data_dir \"${CMAKE_INSTALL_DATADIR}\")
    set(man_dir \"${CMAKE_INSTALL_MANDIR}\")
    set(unit_dir \"${RAFTBUS_UNIT_DIR}\")
    include(\"${CMAKE_CURRENT_LIST_DIR}/install_generated.cmake\")" COMPONENT program)
if(RAFTBUS_SPLIT_DEBUG)
    install(CODE "
        set(objcopy \"${CMAKE_OBJCOPY}\")
        include(\"${CMAKE_CURRENT_LIST_DIR}/install_debug.cmake\")" COMPONENT program)
endif()
