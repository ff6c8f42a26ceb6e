# runtime: installs the compiler's C++ runtime in private folders, for servers whose own runtime is
# older. debian/rules turns it on. The program and the libraries have one copy each, so that their
# packages do not need each other.
#
# A process loads only one libstdc++, which the loader looks for in the program's RUNPATH. A user's
# program that links one of our libraries must therefore name the private folder too. The paths are
# absolute, so that a copy of a program also starts.
include(GNUInstallDirs)
option(RAFTBUS_PRIVATE_RUNTIME "install the compiler's libstdc++ and libgcc_s with raftbus" OFF)

# raftbus_pass_on_runtime(library): makes the users of the installed library link and load the
# private runtime.
function(raftbus_pass_on_runtime library)
    if(RAFTBUS_PRIVATE_RUNTIME)
        set(folder ${CMAKE_INSTALL_FULL_LIBDIR}/raftbus)
        set_target_properties(${library} PROPERTIES INSTALL_RPATH ${folder})
        target_link_options(${library} INTERFACE
            $<INSTALL_INTERFACE:-L${folder}> $<INSTALL_INTERFACE:LINKER:-rpath=${folder}>)
    endif()
endfunction()

if(NOT RAFTBUS_PRIVATE_RUNTIME)
    return()
endif()

set(CMAKE_INSTALL_RPATH ${CMAKE_INSTALL_PREFIX}/lib/raftbus)
set(RAFTBUS_RUNTIME_FLAGS [[ -L${libdir}/raftbus -Wl,-rpath,${libdir}/raftbus]])  # For raftbus.pc.

block()
    set(copies ${PROJECT_BINARY_DIR}/runtime)
    file(MAKE_DIRECTORY ${copies})
    foreach(name libstdc++.so.6 libgcc_s.so.1)
        execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${name}
            OUTPUT_VARIABLE original OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
        execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copies}/${name} ${original}
            COMMAND_ERROR_IS_FATAL ANY)
    endforeach()
    file(CREATE_LINK libstdc++.so.6 ${copies}/libstdc++.so SYMBOLIC)  # The linker looks for this name.

    install(DIRECTORY ${copies}/ DESTINATION lib/raftbus COMPONENT program PATTERN *.so EXCLUDE)
    install(DIRECTORY ${copies}/ DESTINATION ${CMAKE_INSTALL_LIBDIR}/raftbus COMPONENT library)
endblock()
