# Finds msgpack for C++ and sets MSGPACK_TARGET. Debian's package for C may be installed as well,
# and the name of its folder is a prefix of the other one's. It must not be found instead.
include(${CMAKE_CURRENT_LIST_DIR}/require.cmake)
set(MSGPACK_TARGET "")
# Debian 12 keeps the C++ package's msgpack-config.cmake in a folder msgpackc-cxx.
find_package(msgpack CONFIG QUIET
             NAMES msgpack-cxx msgpackc-cxx
             CONFIGS msgpack-cxx-config.cmake msgpackc-cxx-config.cmake msgpack-config.cmake)
foreach(target msgpack-cxx msgpackc-cxx)
    if(NOT MSGPACK_TARGET AND TARGET ${target})
        set(MSGPACK_TARGET ${target})
    endif()
endforeach()
if(NOT MSGPACK_TARGET)
    note_missing("msgpack for C++" libmsgpack-cxx-dev)
endif()
