# plant.cmake: plants the mutants of mutants.cmake in a copy of a source file.
#   cmake -DFILE=actors/replicator/leader/leader.cpp -DINTO=copy -P plant.cmake
# The copy holds all of them, each behind a switch (planted.hpp), so one program serves for all.
#
# mutate(bug file [AFTER text] REPLACE text [BY text])
#   REPLACE  an expression, or statements that end with a semicolon. It has to be in the file exactly
#            once; AFTER, the text before it, may help with that. Any run of whitespace equals any
#            other, so a source whose lines are only wrapped in another way still matches.
#   BY       what is there while the bug is planted; nothing, if it is left out
# A bug may consist of several mutations.
get_filename_component(top ${CMAKE_CURRENT_LIST_DIR}/../.. ABSOLUTE)
set(space "[ \t\r\n]")

function(pattern_of text into)
    string(REGEX REPLACE "([][+.*()^$?|\\])" "\\\\\\1" pattern "${text}")
    string(REGEX REPLACE "${space}+" "${space}+" pattern "${pattern}")
    string(REPLACE "\\(" "\\(${space}*" pattern "${pattern}")
    set(${into} "${pattern}" PARENT_SCOPE)
endfunction()

# Changes the variable `source`, if `file` is FILE.
function(mutate bug file)
    if(NOT "${file}" STREQUAL "${FILE}")
        return()
    endif()
    cmake_parse_arguments(PARSE_ARGV 2 TEXT "" "AFTER;REPLACE;BY" "")
    pattern_of("${TEXT_AFTER}" after)
    pattern_of("${TEXT_REPLACE}" old)
    set(pattern "(${after}${space}*)(${old})")
    string(REGEX REPLACE "${pattern}" "\\1@here@" marked "${source}")
    string(REGEX MATCHALL "@here@" places "${marked}")
    list(LENGTH places times)
    if(NOT times EQUAL 1)
        message(SEND_ERROR
            "The planted bug ${bug} replaces a text that should be once in ${file}, and is there "
            "${times} times. If the source has changed, change the text in "
            "tests/planted/mutants.cmake, too:\n${TEXT_AFTER} ${TEXT_REPLACE}\n")
        return()
    endif()
    set(planted "::raftbus::planted::mutant == \"${bug}\"")
    if("${TEXT_REPLACE}" MATCHES ";$")
        set(both "{ if (${planted}) { ${TEXT_BY} } else { ${TEXT_REPLACE} } }")
    else()
        set(both "(${planted} ? (${TEXT_BY}) : (${TEXT_REPLACE}))")
    endif()
    string(REPLACE "@here@" "${both}" marked "${marked}")
    set(source "${marked}" PARENT_SCOPE)
endfunction()

# Sets `source` to the text of FILE with all its mutants.
macro(plant)
    file(READ ${top}/${FILE} source)
    include(${top}/tests/planted/mutants.cmake)
endmacro()

# The files that have mutants.
file(STRINGS ${top}/tests/planted/mutants.cmake mutated_files REGEX "^mutate")
list(TRANSFORM mutated_files REPLACE "^[^ ]+ ([^ ]+)$" "\\1")
list(REMOVE_DUPLICATES mutated_files)

if(INTO)
    plant()
    file(WRITE ${INTO} "#include \"tests/planted/planted.hpp\"\n#line 1\n${source}")
endif()
