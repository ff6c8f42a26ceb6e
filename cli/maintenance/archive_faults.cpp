// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/archive_faults.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <set>

#include "storage/audit/changes.hpp"
#include "toolkit/input/file_kind.hpp"

namespace raftbus::cli {
namespace {

std::string archive_file_prefix() {
    return fmt::format("{}-", kArchiveName);
}

// Includes names with a further extension.
std::set<std::string> archive_file_names(const std::string& directory) {
    std::set<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error)) {
        const std::string name = at->path().filename();
        if (name.starts_with(archive_file_prefix()) && name.find(".tsv") != std::string::npos)
            names.insert(name);
    }
    return names;
}

std::string conversion_of(const std::string& path) {
    Input file = Input::of_file(path);
    const FileKind kind = FileKind::of(file);
    if (kind.name.starts_with("compressed") || kind.name.starts_with("UTF-16"))
        return fmt::format("{} is {}", path, kind.name);
    const std::string_view head = file.peek(4 << 10);
    if (head.starts_with("\xef\xbb\xbf")) return path + " was saved with a byte order mark";
    if (head.find('\r') != std::string_view::npos)
        return path + " has CRLF line endings; convert it back with dos2unix";
    return {};
}

}  // namespace

std::string archive_copy_fault(const std::string& directory) {
    std::error_code error;
    if (std::filesystem::is_regular_file(directory, error))
        return " (--archive takes a directory; extract a packed archive first)";
    const std::set<std::string> names = archive_file_names(directory);
    if (names.empty())
        return fmt::format(" (it has no files named {}*.tsv)", archive_file_prefix());
    std::string fault = unread_archive_file(directory, LogIndex());
    for (auto name = names.begin(); fault.empty() && name != names.end(); ++name)
        if (name->ends_with(".tsv")) fault = conversion_of(directory + "/" + *name);
    return fault.empty() ? fault : fmt::format(" ({})", fault);
}

std::string unread_archive_file(const std::string& directory, LogIndex reached) {
    const std::set<std::string> names = archive_file_names(directory);
    for (const std::string& name : names) {
        const std::string plain = name.substr(0, name.find(".tsv")) + ".tsv";
        const LogIndex first(leading_number(name.substr(archive_file_prefix().size())));
        if (!names.contains(plain) && first > reached)
            return fmt::format("{} is not read; decompress or rename it to {}", name, plain);
    }
    return {};
}

}  // namespace raftbus::cli
