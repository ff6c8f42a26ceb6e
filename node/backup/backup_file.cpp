// SPDX-License-Identifier: MPL-2.0
#include "node/backup/backup_file.hpp"

#include <fmt/format.h>

#include "base/crc32c.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/input/file_kind.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::node {
namespace {

constexpr std::string_view kMagic = "RBBACKUP";
constexpr std::string_view kEndMagic = "RBBKEND.";
constexpr std::size_t kHeadBytesMax = 64 << 10;

std::string le32(std::uint32_t number) {
    std::string bytes;
    for (int i = 0; i < 4; ++i) bytes += static_cast<char>(number >> (8 * i));
    return bytes;
}
std::uint32_t from_le32(std::string_view bytes) {
    std::uint32_t number = 0;
    for (std::size_t i = 4; i-- > 0;) number = number << 8 | static_cast<std::uint8_t>(bytes[i]);
    return number;
}

std::string encode(const BackupHead& head) {
    Value::Map fields = fields_of(head);
    // The length of a name has no limit, but that of the header has.
    if (head.cluster_name.size() <= kHeadBytesMax / 2)
        fields.emplace_back("cluster_name", head.cluster_name);
    if (head.epoch) fields.emplace_back("epoch", head.epoch);
    const std::string map = pack(std::move(fields));
    std::string bytes(kMagic);
    bytes += le32(head.at ? kBackupVersion : kBackupVersion - 1) +
             le32(static_cast<std::uint32_t>(map.size())) + map;
    return bytes + le32(crc32c(bytes));
}

// Reads a file piece by piece. Errors say what is wrong with it.
class Reader {
public:
    explicit Reader(const std::string& path) : file_(Input::of_file(path)) {}

    Result<BackupHead> head() {
        if (!file_.peek(kMagic.size()).starts_with(kMagic))
            refuse_file_kind(file_, "a backup", "name a file that raftbus backup has written");
        std::string bytes = file_.take(kMagic.size() + 8);
        if (bytes.size() < kMagic.size() + 8)
            return wrong("it is cut short: its header is incomplete");
        const std::uint32_t version = from_le32(std::string_view(bytes).substr(8));
        const std::uint32_t length = from_le32(std::string_view(bytes).substr(12));
        if (version > kBackupVersion)
            return newer_format_error(file_.name(), version, kBackupVersion);
        if (version == 0) return wrong("its header is damaged");
        if (length > kHeadBytesMax) return wrong("its header is damaged");
        const std::string map = file_.take(length);
        const std::string crc = file_.take(4);
        if (map.size() < length || crc.size() < 4)
            return wrong("it is cut short: its header is incomplete");
        if (crc32c(bytes + map) != from_le32(crc)) return wrong("its header is damaged");
        const auto value = unpack(map);
        if (!value) return wrong("its header is damaged");
        const auto text = [&](const char* name) { return std::string((*value)[name].text()); };
        const auto number = [&](const char* name) { return (*value)[name].number(); };
        return BackupHead{.cluster = text("cluster"),
                          .node = number("node"),
                          .revision = number("revision"),
                          .term = number("term"),
                          .digest = text("digest"),
                          .time_us = number("time_us"),
                          .made_ms = number("made_ms"),
                          .size = number("size"),
                          .version = text("version"),
                          .at = number("at"),
                          .local = (*value)["local"].is_true(),
                          .cluster_name = text("cluster_name"),
                          .epoch = number("epoch")};
    }

    // Passes the state of that size to `take` in pieces, and then checks the end of the file.
    Status state(std::uint64_t size, const std::function<Status(std::string_view)>& take) {
        std::uint32_t crc = 0;
        for (std::uint64_t left = size; left > 0;) {
            const std::string_view bytes = file_.peek().substr(0, left);
            if (bytes.empty())
                return wrong(
                    fmt::format("it is cut short: {} bytes of the state are missing", left));
            crc = crc32c(bytes, crc);
            if (const Status taken = take(bytes); !taken) return taken.error();
            left -= bytes.size();
            file_.skip(bytes.size());
        }
        return end(crc);
    }

private:
    Status end(std::uint32_t crc) {
        const std::string bytes = file_.take(4 + kEndMagic.size() + 1);
        if (bytes.size() < 4 + kEndMagic.size())
            return wrong("it is cut short: its end is missing");
        if (from_le32(bytes) != crc) return wrong("it is damaged: the checksum differs");
        if (std::string_view(bytes).substr(4, kEndMagic.size()) != kEndMagic ||
            bytes.size() > 4 + kEndMagic.size())
            return wrong("it has data after its end; were two files joined?");
        return Done{};
    }

    Error wrong(const std::string& what) const { return Error{file_.name() + ": " + what}; }

    Input file_;
};

}  // namespace

Value::Map fields_of(const BackupHead& head) {
    return {{"cluster", head.cluster}, {"node", head.node},     {"revision", head.revision},
            {"term", head.term},       {"digest", head.digest}, {"time_us", head.time_us},
            {"made_ms", head.made_ms}, {"size", head.size},     {"version", head.version},
            {"at", head.at},           {"local", head.local}};
}

std::string_view checked_bytes(const Value& piece, std::uint64_t offset, std::uint64_t size) {
    const std::string_view bytes = piece[Field::bytes].text();
    if (crc32c(bytes) != piece[Field::crc].number())
        throw Failure(Exit::refused, "a piece of the backup was damaged in transit", "try again");
    if (piece[Field::offset].number() != offset || (bytes.empty() && offset < size))
        throw Failure(Exit::refused,
                      "the node sent a different piece of the backup than was requested",
                      "use the same release here and on all nodes");
    return bytes;
}

BackupHead head_of(const Value& piece, const Value& status, bool local) {
    return {.cluster = std::string(status[Field::cluster].text()),
            .node = status[Field::node].number(),
            .revision = piece[Field::revision].number(),
            .term = piece[Field::term].number(),
            .digest = std::string(piece[Field::digest].text()),
            .time_us = piece[Field::time_us].number(),
            .made_ms = static_cast<std::uint64_t>(wall_now().value / 1'000),
            .size = piece[Field::size].number(),
            .version = std::string(status[Field::version].text()),
            .local = local,
            .cluster_name = std::string(status[Field::cluster_name].text()),
            .epoch = status[Field::epoch].number()};
}

std::chrono::microseconds backup_begin_timeout(const Value& status) {
    constexpr std::uint64_t kKeysPerSecond = 20'000;
    return std::chrono::minutes(1) +
           std::chrono::seconds(status[Field::keys].number() / kKeysPerSecond);
}

std::string local_warning(const BackupHead& head) {
    return fmt::format(
        "this is the local state of node {}, read without a quorum: acknowledged "
        "writes after revision {} are missing, if there are any",
        head.node, head.revision);
}

// ---- writing

void BackupWriter::begin(const BackupHead& head) {
    if (!to_stdout()) file_.emplace(path_, replaces_);
    left_ = head.size;
    write(encode(head));
}

void BackupWriter::add(std::string_view bytes) {
    crc_ = crc32c(bytes, crc_);
    left_ -= std::min<std::uint64_t>(left_, bytes.size());
    write(bytes);
}

void BackupWriter::write(std::string_view bytes) {
    if (to_stdout()) {
        if (out_.write(bytes.data(), static_cast<std::streamsize>(bytes.size()))) return;
        throw Failure(Exit::refused, with_reason("cannot write the output"));
    }
    file_.value().add(bytes);
}

void BackupWriter::finish() {
    CHECK(left_ == 0, "a backup is complete before it is finished");
    write(le32(crc_) + std::string(kEndMagic));
    if (to_stdout())
        out_.flush();
    else
        file_.value().finish();
}

// ---- reading

bool is_newer_backup(const std::string& path) try {
    const Result<BackupHead> head = Reader(path).head();
    return !head && head.error().newer_format;
} catch (const Failure&) {
    return false;
}

Result<BackupHead> check_backup_bytes(const std::string& path,
                                      const std::function<void()>& checkpoint) try {
    Reader reader(path);
    const Result<BackupHead> head = reader.head();
    if (!head) return head.error();
    const auto skip = [&](std::string_view /*piece*/) -> Status {
        checkpoint();
        return Done{};
    };
    if (const Status whole = reader.state(head->size, skip); !whole) return whole.error();
    return head;
} catch (const Failure& failure) {
    return Error{failure.what()};
}

Result<BackupHead> unpack_backup(const std::string& path, DirectoryIntake& into,
                                 const std::function<void(std::uint64_t, std::uint64_t)>& done) {
    Reader reader(path);
    const auto head = reader.head();
    if (!head) return head;
    std::uint64_t behind = 0;
    const auto store = [&](std::string_view piece) -> Status {
        if (!into.append(piece))
            return Error{"there is no free space in " + into.directory() +
                         ": name another directory with --tmp"};
        done(behind += piece.size(), head->size);
        return Done{};
    };
    if (const Status whole = reader.state(head->size, store); !whole) return whole.error();
    if (const Status complete = into.finish(); !complete)
        return Error{path + ": " + complete.error().message, complete.error().newer_format};
    return head;
}

Result<ArchiveCounts> verify_state(KvArchive& state, const BackupHead& head,
                                   const std::function<void(std::uint64_t)>& done) {
    if (const auto damages = state.verify(done); !damages.empty())
        return Error{fmt::format("{}: {}", damages[0].file, damages[0].what)};
    Result<ArchiveCounts> counts = state.count();
    const KvProgress& progress = state.progress();
    if (counts && (progress.applied.index.value != head.revision ||
                   progress.applied.term.value != head.term ||
                   fmt::format("{:016x}", progress.digest) != head.digest))
        return Error{"its header does not match the state in it"};
    return counts;
}

}  // namespace raftbus::node
