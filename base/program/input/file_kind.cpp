// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/file_kind.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>

#include "base/program/failure.hpp"

namespace raftbus::inline program {
namespace {

using namespace std::string_view_literals;

struct FileSignature {
    std::size_t offset;
    std::string_view bytes;
    FileKind kind;
};

constexpr FileKind kRdbFile{"an RDB file of Redis", "read it with raftbus import --from redis",
                            "redis"};
constexpr std::string_view kMakeRdb =
    "start Redis on its append-only files, and make a dump with redis-cli --rdb FILE";
constexpr std::string_view kMakeZookeeperDump =
    "start ZooKeeper on its data, and make a dump with zookeeper_dump.py HOST:PORT";

constexpr FileSignature kFileSignatures[] = {
    {0, "\x1f\x8b", {"compressed with gzip", "decompress it first, with gunzip or zcat"}},
    {0, "\x28\xb5\x2f\xfd", {"compressed with zstd", "decompress it first, with unzstd"}},
    {0, "\xfd\x37zXZ", {"compressed with xz", "decompress it first, with unxz"}},
    {0, "BZh", {"compressed with bzip2", "decompress it first, with bunzip2"}},
    {0, "\x04\x22\x4d\x18", {"compressed with lz4", "decompress it first, with unlz4"}},
    {0, "PK\x03\x04", {"a ZIP archive or a spreadsheet", "extract or export the file first"}},
    {0, "RBBACKUP", {"a raftbus backup", "read it with raftbus restore or export --backup"}},
    {1,
     "\xa6"
     "format\xad"
     "raftbus-trace",
     {"a trace file", "read it with raftbus trace read"}},
    {0,
     "# incarnation ",
     {"a file of a node's archive", "pass its directory to raftbus restore FILE --archive"}},
    {0, "REDIS0", kRdbFile},
    {0, "VALKEY0", kRdbFile},
    {0, "*2\r\n$6\r\nSELECT", {"an append-only file (AOF) of Redis", kMakeRdb}},
    {0, "#TS:", {"an append-only file (AOF) of Redis", kMakeRdb}},
    {0, "file appendonly", {"the manifest of Redis' append-only files (AOF)", kMakeRdb}},
    {16,
     "\xed\xda\x0c\xed",
     {"a snapshot or database of etcd",
      "copy its keys with raftbus import --from etcd, or keep their revisions with etcdutl "
      "snapshot restore and raftbus etcd",
      "etcd"}},
    {0, "ZKSN", {"a snapshot of ZooKeeper", kMakeZookeeperDump}},
    {0, "ZKLG", {"a transaction log of ZooKeeper", kMakeZookeeperDump}},
    {257, "ustar\0"sv, {"a tar archive", "extract the file first, with tar -xf"}},
    {257, "ustar  \0"sv, {"a tar archive", "extract the file first, with tar -xf"}},
};

// Removes white space, and all that differs between the encodings of ASCII text.
std::string printable_ascii_of(std::string_view head) {
    std::string text(head);
    std::erase_if(text, [](unsigned char c) { return c <= ' ' || c > '~'; });
    return text;
}

}  // namespace

FileKind FileKind::of(Input& input) {
    constexpr std::size_t kHeadBytes = 512;
    const std::string_view head = input.peek(kHeadBytes).substr(0, kHeadBytes);
    if (head.empty()) return {.name = "empty", .binary = false};
    for (const auto& [offset, bytes, kind] : kFileSignatures)
        if (head.size() > offset && head.substr(offset).starts_with(bytes)) return kind;
    const std::string text = printable_ascii_of(head);
    if (text.starts_with(R"({"header":)"))
        return {"a dump of etcd", "read it with raftbus import --from etcd", "etcd", false};
    if (text.starts_with(R"({"path":)"))
        return {"a dump of ZooKeeper", "read it with raftbus import --from zookeeper", "zookeeper",
                false};
    if (text.starts_with(R"({"key":)"))
        return {"an export", "read it with raftbus import, without --from", "raftbus", false};
    if (text.starts_with("{\"") || text.starts_with("[{")) return {.name = "JSON", .binary = false};
    if (head.starts_with("\xff\xfe") || head.starts_with("\xfe\xff"))
        return {"UTF-16 text",
                "PowerShell's > converts binary output to text, which destroys it; create the file "
                "again without a redirection",
                {},
                false};
    return {.binary = false};
}

void refuse_file_kind(Input& input, std::string_view expected, std::string_view advice) {
    FileKind kind = FileKind::of(input);
    if (kind.name == expected) kind = {.name = "cut short or damaged"};
    throw Failure(
        Exit::refused,
        fmt::format("{} is not {}{}{}", input.name(), expected, kind.name.empty() ? "" : ": it is ",
                    kind.name),
        fmt::format("nothing was written; {}", kind.advice.empty() ? advice : kind.advice));
}

void refuse_overwriting(const std::string& path,
                        bool (*replaceable)(const FileKind& kind, std::string_view head)) {
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error) || ::access(path.c_str(), R_OK) != 0) return;
    Input file = Input::of_file(path);
    const FileKind kind = FileKind::of(file);
    if ((!kind.binary && kind.store.empty()) || replaceable(kind, file.peek())) return;
    throw Failure(Exit::refused,
                  fmt::format("{} would be overwritten, and it is {}", path, kind.name),
                  "nothing was written; name another file, or remove this one first");
}

}  // namespace raftbus::inline program
