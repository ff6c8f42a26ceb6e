# require: finds libraries, and reports all missing ones in one error. The argument `debian` is the
# name of Debian's package, which also helps to find the package of another system.
include_guard()

macro(note_missing library debian)
    list(APPEND RAFTBUS_MISSING "  ${library} (on Debian, install ${debian})")
endmacro()

# require_package(debian name [find_package's arguments...])
macro(require_package debian name)
    find_package(${name} ${ARGN} QUIET)
    if(NOT ${name}_FOUND)
        note_missing(${name} ${debian})
    endif()
endmacro()

# require_module(debian prefix module): defines the target PkgConfig::<prefix>.
macro(require_module debian prefix module)
    pkg_check_modules(${prefix} QUIET IMPORTED_TARGET ${module})
    if(NOT ${prefix}_FOUND)
        note_missing(${module} ${debian})
    endif()
endmacro()

macro(require_header debian variable header)
    find_path(${variable} ${header})
    if(NOT ${variable})
        note_missing(${header} ${debian})
    endif()
endmacro()

function(report_missing)
    if(RAFTBUS_MISSING)
        list(JOIN RAFTBUS_MISSING "\n" lines)
        message(FATAL_ERROR "These libraries are missing:\n${lines}\n"
                            "Install them with their headers, or add their prefix to CMAKE_PREFIX_PATH.")
    endif()
endfunction()
