# message_texts: turns the comments of the message structs into the tables of message_texts.hpp.
#
# A message has a comment of the form "// SENDER -> RECEIVER: Meaning." directly above its struct.
# Each field has its own line, with a comment above or after it. help_messages_test fails if a
# description is missing.

# Sets `variable` to the words of the comments in `code`, as a C++ string literal's content.
function(raftbus_comment_text variable code)
    string(REGEX MATCHALL "//[^\n]*" lines "${code}")
    list(TRANSFORM lines REPLACE "^// *" "")
    list(JOIN lines " " text)
    string(REGEX REPLACE "([\\\\\"])" "\\\\\\1" text "${text}")
    set(${variable} "${text}" PARENT_SCOPE)
endfunction()

# Writes the source file `output` from the headers below `folder`, unless it is up to date.
function(raftbus_write_message_texts output folder)
    file(GLOB_RECURSE headers ${folder}/*.hpp)
    set(messages "")
    set(fields "")
    foreach(header ${headers})
        file(READ ${header} code)
        # A semicolon would split CMake's lists.
        string(REPLACE ";" "<semicolon>" code "${code}")
        string(REGEX MATCHALL "\n// [^\n:]+ -> [^\n]+(\n//[^\n]*)*\nstruct [A-Za-z]+ {(\n [^\n]*)+"
               structs "${code}")
        if(structs)
            set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header})
        endif()
        foreach(struct IN LISTS structs)
            string(REGEX MATCH "^(.*)\nstruct ([A-Za-z]+) {(.*)\n +RAFTBUS_FIELDS" _ "${struct}")
            set(name ${CMAKE_MATCH_2})
            set(body "${CMAKE_MATCH_3}")
            raftbus_comment_text(head "${CMAKE_MATCH_1}")
            string(REGEX MATCH "^([^:]+) -> ([^:]+): (.*)" _ "${head}")
            string(APPEND messages
                "    {\"${name}\", \"${CMAKE_MATCH_1}\", \"${CMAKE_MATCH_2}\", \"${CMAKE_MATCH_3}\"},\n")
            string(REGEX MATCHALL "(\n +//[^\n]*)*\n +[A-Za-z][^\n]*" members "${body}")
            foreach(member IN LISTS members)
                raftbus_comment_text(text "${member}")
                string(REGEX REPLACE "//[^\n]*" "" declaration "${member}")
                string(REGEX MATCH "([a-z0-9_]+)( = .*|{})?<semicolon>" _ "${declaration}")
                string(APPEND fields "    {\"${name}\", \"${CMAKE_MATCH_1}\", \"${text}\"},\n")
            endforeach()
        endforeach()
    endforeach()
    string(REPLACE "<semicolon>" ";" messages "${messages}")
    string(REPLACE "<semicolon>" ";" fields "${fields}")
    file(CONFIGURE OUTPUT ${output} @ONLY CONTENT [[
#include "cli/help/message_texts.hpp"
namespace raftbus::cli {
constexpr MessageText kMessageTexts[] = {
@messages@};
constexpr FieldText kFieldTexts[] = {
@fields@};
std::span<const MessageText> message_texts() { return kMessageTexts; }
std::span<const FieldText> field_texts() { return kFieldTexts; }
}
]])
endfunction()
