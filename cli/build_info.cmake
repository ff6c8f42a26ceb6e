# build_info: generates the definitions of build_info.hpp. They are a source of their own, so that a
# new commit does not recompile a layer.

# Writes the source file `output`, unless it is up to date. A new commit configures the build again.
function(raftbus_write_build_info output)
    set(commit "")
    find_program(GIT git)
    if(GIT AND EXISTS ${PROJECT_SOURCE_DIR}/.git)
        set(rev_parse ${GIT} -c safe.directory=${PROJECT_SOURCE_DIR} -C ${PROJECT_SOURCE_DIR} rev-parse)
        execute_process(COMMAND ${rev_parse} --verify --quiet --short=12 HEAD
            OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
        execute_process(COMMAND ${rev_parse} --absolute-git-dir
            OUTPUT_VARIABLE git_dir OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
        if(EXISTS "${git_dir}/logs/HEAD")
            set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${git_dir}/logs/HEAD")
        endif()
    endif()
    file(CONFIGURE OUTPUT ${output} @ONLY CONTENT [[
#include "cli/build_info.hpp"
namespace raftbus::cli {
std::string_view source_commit() { return "@commit@"; }
std::string_view build_type() { return "@CMAKE_BUILD_TYPE@"; }
}
]])
endfunction()
