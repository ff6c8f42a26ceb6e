# install_debug: runs during `cmake --install`, after the program was copied to `bin_dir`. It moves
# the program's debug information to .debug/raftbus.debug beside it, where gdb looks under any prefix.
# The program keeps its symbols, for stack traces.
cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE prefix)
cmake_path(ABSOLUTE_PATH bin_dir BASE_DIRECTORY "${prefix}" OUTPUT_VARIABLE folder)
set(installed "$ENV{DESTDIR}${folder}/raftbus")
set(debug_file "${scratch}/raftbus.debug")

if(NOT CMAKE_INSTALL_DO_STRIP)
    file(MAKE_DIRECTORY "${scratch}")
    execute_process(
        COMMAND "${objcopy}" --only-keep-debug --compress-debug-sections "${built_program}" "${debug_file}"
        COMMAND_ERROR_IS_FATAL ANY)
    file(INSTALL "${debug_file}" DESTINATION "${folder}/.debug")
    execute_process(
        COMMAND "${objcopy}" --strip-debug --remove-section=.gnu_debuglink
            "--add-gnu-debuglink=${debug_file}" "${installed}"
        COMMAND_ERROR_IS_FATAL ANY)
endif()
