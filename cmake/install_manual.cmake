# install_manual: runs during `cmake --install`, with doc_dir set by install.cmake. It installs the
# manual, and each file that a page links to, at the path that the file has in the source tree.
cmake_minimum_required(VERSION 4.4)
cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE prefix)
cmake_path(ABSOLUTE_PATH doc_dir BASE_DIRECTORY "${prefix}")
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH top)

file(GLOB_RECURSE pending RELATIVE "${top}" "${top}/docs/*" "${top}/clients/examples/*")
list(APPEND pending README.md launch/raftbus.conf.example launch/zookeeper_dump.py)
set(installed "")
while(pending)
    list(POP_FRONT pending path)
    if(path IN_LIST installed)
        continue()
    endif()
    list(APPEND installed "${path}")
    cmake_path(GET path PARENT_PATH folder)
    file(INSTALL "${top}/${path}" DESTINATION "${doc_dir}/${folder}")
    if(NOT path MATCHES "\\.md$")
        continue()
    endif()

    # A CMake list cannot hold an unbalanced bracket, so a marker takes its place.
    file(READ "${top}/${path}" text)
    string(REPLACE "](" "<link>" text "${text}")
    # The pattern skips links to other hosts, which have a colon, and leaves out anchors.
    string(REGEX MATCHALL "<link>[A-Za-z0-9_./-]+[#)]" links "${text}")
    list(TRANSFORM links REPLACE "<link>(.*)." "\\1")
    foreach(link IN LISTS links)
        cmake_path(APPEND folder "${link}" OUTPUT_VARIABLE target)
        cmake_path(NORMAL_PATH target)
        if(EXISTS "${top}/${target}")  # Code, such as a C++ lambda, can look like a link.
            list(APPEND pending "${target}")
        endif()
    endforeach()
endwhile()
