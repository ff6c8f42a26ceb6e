// SPDX-License-Identifier: MPL-2.0
// snapshot_files: turns a directory into bytes and back: the snapshot of a state stored in files.
//
// Owns: the directory that is sent and the one that is being received; each is removed with its
// object. The bytes are a list of files, then their contents, one after the other;
// node/backup/format.md has the table.
// Must not know: what the files hold.
#pragma once

#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/os/posix_calls.hpp"
#include "base/result.hpp"
#include "storage/kv/snapshot.hpp"

namespace raftbus {

// Removes the directory and everything in it, if it exists. Throws DiskFailed.
void remove_directory(const std::string& directory);
// Throws DiskFailed.
void move_directory(const std::string& from, const std::string& to);
// Makes it durable that files were created, renamed or removed in it. Throws DiskFailed.
void sync_directory(const std::string& directory);

// Removes a directory at its own end, unless it has passed the directory on.
class OwnedDirectory {
public:
    explicit OwnedDirectory(std::string path) : path_(std::move(path)) {}
    OwnedDirectory(OwnedDirectory&&) = delete;
    ~OwnedDirectory();

    const std::string& path() const { return path_; }
    std::string release() { return std::exchange(path_, {}); }

private:
    std::string path_;
};

// The files of a directory that does not change, in the order of their names; then the attachments,
// named like value files that are numbered from 0.
class DirectorySnapshot final : public Snapshot {
public:
    // Called with a file's path before the first of its bytes is read. Throws StateDamaged.
    using Verify = std::function<void(const std::string& file)>;
    DirectorySnapshot(std::string directory, EntryId last, Verify verify = {},
                      std::shared_ptr<Attachments> attachments = nullptr);

    EntryId last() const override { return last_; }
    std::uint64_t size() const override { return size_; }
    std::string read(std::uint64_t offset, std::size_t count) override;

private:
    struct Part {
        std::uint64_t begin;  // in the snapshot
        std::uint64_t size;
        std::string path;
        bool verified = false;
        std::optional<std::size_t> attachment = {};  // its number; nullopt: it is a file
    };
    void read_part(Part& part, std::uint64_t from, std::size_t count, std::string& out);

    const OwnedDirectory directory_;
    const EntryId last_;
    const Verify verify_;
    const std::shared_ptr<Attachments> attachments_;
    std::string list_;
    std::vector<Part> parts_;
    std::uint64_t size_ = 0;
    std::ifstream file_;  // the last one that was read
    std::string open_;    // its path
};

class DirectoryIntake final : public IncomingSnapshot, public ReceivedAttachments {
public:
    // Whether that many bytes can be written, if need be by releasing the disk's reserve.
    using FindRoom = std::function<bool(std::uint64_t bytes)>;

    // Creates the directory, empty. Without `find_room` it writes until the disk is full.
    explicit DirectoryIntake(std::string directory, FindRoom find_room = {});
    ~DirectoryIntake() override;

    bool expect(std::uint64_t bytes) override { return !find_room_ || find_room_(bytes); }
    bool append(std::string_view bytes) override;
    // Makes all files durable, except attachments. The error says what is wrong with the bytes.
    Status finish();
    std::vector<std::uint64_t> sizes() const override;
    std::string read(std::size_t attachment) const override;
    std::string path(std::size_t attachment) const override;
    std::string take(std::size_t attachment) override;
    const std::string& directory() const { return directory_; }

private:
    struct Part {
        std::string name;
        std::uint64_t size;
    };
    bool parse_list();
    bool fill(std::string_view& bytes);

    const std::string directory_;
    const FindRoom find_room_;
    std::string list_;  // as far as it was received
    bool listed_ = false;
    std::string wrong_;  // what is wrong with the bytes; empty if nothing is
    std::vector<Part> parts_;
    std::size_t part_ = 0;       // the file that is being written
    std::uint64_t written_ = 0;  // bytes of it
    posix::Fd file_;
};

}  // namespace raftbus
