# install_debug: runs during `cmake --install`, after the programs were copied to `bin_dir`. It moves
# each program's debug information to .debug/NAME.debug beside it, where gdb looks under any prefix.
# The programs keep their symbols, for stack traces.
cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE prefix)
cmake_path(ABSOLUTE_PATH bin_dir BASE_DIRECTORY "${prefix}" OUTPUT_VARIABLE folder)

foreach(suffix "" -sim)
    set(installed "$ENV{DESTDIR}${folder}/raftbus${suffix}")
    set(debug_file "${scratch}/raftbus${suffix}.debug")
    if(CMAKE_INSTALL_DO_STRIP OR NOT EXISTS "${built_program}${suffix}" OR NOT EXISTS "${installed}")
        continue()
    endif()
    file(MAKE_DIRECTORY "${scratch}")
    execute_process(
        COMMAND "${objcopy}" --only-keep-debug --compress-debug-sections "${built_program}${suffix}" "${debug_file}"
        COMMAND_ERROR_IS_FATAL ANY)
    file(INSTALL "${debug_file}" DESTINATION "${folder}/.debug")
    execute_process(
        COMMAND "${objcopy}" --strip-debug --remove-section=.gnu_debuglink
            "--add-gnu-debuglink=${debug_file}" "${installed}"
        COMMAND_ERROR_IS_FATAL ANY)
endforeach()
