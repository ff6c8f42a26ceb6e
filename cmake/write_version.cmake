# write_version: copies the declared version into the packages that other tools build without CMake.
#
# usage: cmake [-DCHECK=ON] -P cmake/write_version.cmake
# With CHECK, the script changes nothing, and fails if a file has another version.
include(${CMAKE_CURRENT_LIST_DIR}/read_version.cmake)

# Sets the version that follows the first match of the regular expression `before` in the file.
function(write_version name before)
    set(path ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../${name})
    file(READ ${path} text)
    if(NOT text MATCHES "(${before})([0-9]+\\.[0-9]+\\.[0-9]+)")
        message(SEND_ERROR "${name} has no version after '${before}'. Update cmake/write_version.cmake.")
    elseif(CMAKE_MATCH_2 STREQUAL declared_version)
        return()
    elseif(CHECK)
        message(SEND_ERROR "${name} has the version ${CMAKE_MATCH_2} instead of ${declared_version}. "
            "Run: cmake -P cmake/write_version.cmake")
    else()
        string(REPLACE "${CMAKE_MATCH_0}" "${CMAKE_MATCH_1}${declared_version}" text "${text}")
        file(WRITE ${path} "${text}")
    endif()
endfunction()

write_version(package.json "\"version\": \"")
write_version(clients/js/package.json "\"version\": \"")
write_version(clients/js/src/index.ts "version: string = \"")
write_version(clients/python/raftbus/__init__.py "__version__ = \"")
write_version(debian/changelog "raftbus \\(")
write_version(launch/helm/raftbus/Chart.yaml "\nversion: ")
write_version(launch/helm/raftbus/Chart.yaml "\nappVersion: \"")
write_version(docs/operations/kubernetes.md "/raftbus:")
