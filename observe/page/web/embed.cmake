# embed: puts the page's files together, and writes them as html.cpp into the current directory.
file(READ ${CMAKE_CURRENT_LIST_DIR}/style.css style)
set(script "")
# The scripts share one scope. A script runs after those whose names it uses at its top level.
foreach(name dom dialogs theme format bytes diff server router login permissions cluster actions
             chart charts overview pager history editor keys leases
             timeline recording pictures listing requests panels player main)
    file(READ ${CMAKE_CURRENT_LIST_DIR}/${name}.js part)
    # The browser needs neither JSDoc comments nor lines that are only a comment.
    string(REGEX REPLACE "/\\*\\*[^*]*\\*+([^*/][^*]*\\*+)*/" "" part "${part}")
    string(REGEX REPLACE "\n *//[^\n]*" "" part "${part}")
    string(APPEND script "${part}")
endforeach()
file(READ ${CMAKE_CURRENT_LIST_DIR}/index.html html)
string(REPLACE "/* style */" "${style}" html "${html}")
string(REPLACE "/* script */" "${script}" html "${html}")
file(WRITE html.cpp "#include <string_view>
namespace raftbus::observe::page {
extern const std::string_view kHtml = R\"html(${html})html\";
}
")
