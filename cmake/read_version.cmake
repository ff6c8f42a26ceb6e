# read_version: sets `declared_version` to the version in the top CMakeLists.txt, for builds and
# scripts that do not run that file.
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/../CMakeLists.txt declaration REGEX "^project\\(raftbus VERSION ")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" declared_version "${declaration}")
