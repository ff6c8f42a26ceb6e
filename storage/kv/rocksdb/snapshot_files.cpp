// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/snapshot_files.hpp"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <system_error>

#include "base/check.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kMagic = "RBSNAP01";
constexpr std::uint32_t kFilesMax = 1'000'000;

// The last two digits of kMagic are the version.
bool has_other_version(std::string_view bytes) {
    return bytes.starts_with(kMagic.substr(0, kMagic.size() - 2)) && !bytes.starts_with(kMagic);
}

// The error for bytes that do not begin with kMagic.
std::string other_version(std::string_view bytes) {
    const std::size_t name = kMagic.size() - 2;
    if (!has_other_version(bytes)) return "it does not begin like a snapshot";
    return "it has snapshot format version " + std::string(bytes.substr(name, 2)) +
           ", this program reads version " + std::string(kMagic.substr(name)) +
           ": a newer release wrote it, so run the same release on both sides";
}

[[noreturn]] void cannot(const std::string& what, const std::string& path, int error) {
    throw DiskFailed("cannot " + what + " " + path + ": " + std::generic_category().message(error));
}

// The disk is full, or no more files can be opened: both may pass.
bool is_shortage(int error) {
    return error == ENOSPC || error == EDQUOT || error == EMFILE || error == ENFILE;
}

void sync_path(const std::string& path, int flags) {
    const int fd = ::open(path.c_str(), flags | O_CLOEXEC);
    if (fd < 0) cannot("open", path, errno);
    const int error = ::fsync(fd) == 0 ? 0 : errno;
    ::close(fd);
    if (error != 0) cannot("sync", path, error);
}

bool is_plain_name(std::string_view name) {
    return !name.empty() && name != "." && name != ".." &&
           name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

}  // namespace

void remove_directory(const std::string& directory) {
    std::error_code error;
    fs::remove_all(directory, error);
    if (error) cannot("remove", directory, error.value());
}

void move_directory(const std::string& from, const std::string& to) {
    std::error_code error;
    fs::rename(from, to, error);
    if (error) cannot("rename", from, error.value());
}

void sync_directory(const std::string& directory) {
    sync_path(directory, O_RDONLY | O_DIRECTORY);
}

OwnedDirectory::~OwnedDirectory() {
    std::error_code ignored;  // The next start removes leftovers.
    if (!path_.empty()) fs::remove_all(path_, ignored);
}

// ---- sending

DirectorySnapshot::DirectorySnapshot(std::string directory, EntryId last, Verify verify,
                                     std::shared_ptr<Attachments> attachments)
    : directory_(std::move(directory)),
      last_(last),
      verify_(std::move(verify)),
      attachments_(std::move(attachments)) {
    for (const auto& entry : fs::directory_iterator(directory_.path()))
        if (entry.is_regular_file())
            parts_.push_back({0, entry.file_size(), entry.path().filename().string()});
    std::ranges::sort(parts_, {}, &Part::path);
    for (std::size_t i = 0; attachments_ && i < attachments_->sizes().size(); ++i)
        parts_.push_back({.begin = 0,
                          .size = attachments_->sizes()[i],
                          .path = value_file_name(i),
                          .attachment = i});
    list_ = kMagic;
    append_little_endian(list_, parts_.size());
    for (const Part& part : parts_) {
        append_little_endian(list_, part.size);
        append_little_endian(list_, part.path.size());
        list_ += part.path;
    }
    size_ = list_.size();
    for (Part& part : parts_) {
        part.begin = size_;
        part.path = directory_.path() + "/" + part.path;
        size_ += part.size;
    }
}

std::string DirectorySnapshot::read(std::uint64_t offset, std::size_t count) {
    std::string out;
    if (offset < list_.size()) out = list_.substr(offset, count);
    auto part = std::ranges::upper_bound(parts_, offset + out.size(), {}, &Part::begin);
    if (part != parts_.begin()) --part;
    for (; part != parts_.end() && out.size() < count; ++part) {
        const std::uint64_t at = offset + out.size();
        if (at < part->begin || at >= part->begin + part->size) continue;
        const std::uint64_t from = at - part->begin;
        read_part(*part, from, std::min<std::uint64_t>(count - out.size(), part->size - from), out);
    }
    return out;
}

void DirectorySnapshot::read_part(Part& part, std::uint64_t from, std::size_t count,
                                  std::string& out) {
    if (part.attachment) {
        out += attachments_->read(*part.attachment, from, count);
        return;
    }
    if (verify_ && !std::exchange(part.verified, true)) verify_(part.path);
    if (open_ != part.path) {
        file_ = std::ifstream(part.path, std::ios::binary);
        if (!file_ && is_shortage(errno)) cannot("open", part.path, errno);
        open_ = part.path;
    }
    const std::size_t before = out.size();
    out.resize(before + count);
    file_.seekg(static_cast<std::streamoff>(from));
    if (!file_.read(out.data() + before, static_cast<std::streamsize>(count)))
        throw StateDamaged("the state is damaged: " + part.path + " cannot be read to its end");
}

// ---- receiving

DirectoryIntake::DirectoryIntake(std::string directory, FindRoom find_room)
    : directory_(std::move(directory)), find_room_(std::move(find_room)) {
    remove_directory(directory_);
}

DirectoryIntake::~DirectoryIntake() {
    std::error_code ignored;  // the next start removes leftovers
    fs::remove_all(directory_, ignored);
}

bool DirectoryIntake::append(std::string_view bytes) {
    if (!expect(bytes.size())) return false;  // the log may have taken the reserve back
    if (!listed_) {
        const int error = ::mkdir(directory_.c_str(), 0750) == 0 || errno == EEXIST ? 0 : errno;
        if (is_shortage(error)) return false;
        if (error != 0) cannot("make", directory_, error);
        const std::size_t had = list_.size();
        list_ += bytes;
        if (!parse_list()) return true;
        bytes.remove_prefix(list_.size() - had);
    }
    while (wrong_.empty() && !bytes.empty())
        if (!fill(bytes)) return false;
    return true;
}

// True once the list is complete, to which list_ is shortened, or wrong.
bool DirectoryIntake::parse_list() {
    const auto refuse = [this](std::string why) {
        wrong_ = std::move(why);
        return listed_ = true;
    };
    std::string_view rest = list_;
    if (rest.size() < kMagic.size()) return false;
    if (!rest.starts_with(kMagic)) return refuse(other_version(rest));
    rest.remove_prefix(kMagic.size());
    if (rest.size() < kLittleEndianBytes) return false;
    const std::uint64_t count = take_little_endian(rest);
    if (count > kFilesMax) return refuse("its list of files is too long");
    std::vector<Part> parts;
    std::set<std::string_view> names;
    for (std::uint64_t i = 0; i < count; ++i) {
        if (rest.size() < 2 * kLittleEndianBytes) return false;
        const std::uint64_t size = take_little_endian(rest), length = take_little_endian(rest);
        if (length > NAME_MAX) return refuse("a file's name is too long");
        if (rest.size() < length) return false;
        parts.push_back({std::string(rest.substr(0, length)), size});
        if (!is_plain_name(parts.back().name)) return refuse("a file's name is not a plain one");
        if (!names.insert(rest.substr(0, length)).second) return refuse("it names a file twice");
        rest.remove_prefix(length);
    }
    parts_ = std::move(parts);
    list_.resize(list_.size() - rest.size());
    return listed_ = true;
}

// Writes the bytes of the present file, and removes them from the front. False if the disk is full.
bool DirectoryIntake::fill(std::string_view& bytes) {
    if (part_ == parts_.size()) {
        wrong_ = "it continues after its last file";
        return true;
    }
    const Part& part = parts_[part_];
    const std::string path = directory_ + "/" + part.name;
    if (!file_) {
        file_ = posix::Fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
        if (!file_ && is_shortage(errno)) return false;
        if (!file_) cannot("make", path, errno);
    }
    const std::size_t count = std::min<std::uint64_t>(bytes.size(), part.size - written_);
    const int error = posix::write_steadily(file_.get(), written_, bytes.substr(0, count));
    if (is_shortage(error)) return false;
    if (error != 0) cannot("write", path, error);
    bytes.remove_prefix(count);
    written_ += count;
    if (written_ < part.size) return true;
    file_ = posix::Fd();
    written_ = 0;
    ++part_;
    return true;
}

Status DirectoryIntake::finish() {
    if (!wrong_.empty()) return Error{wrong_, has_other_version(list_)};
    // Bytes never come for an empty file, so append() may not have created the last ones.
    for (; part_ < parts_.size() && parts_[part_].size == 0; ++part_)
        std::ofstream(directory_ + "/" + parts_[part_].name, std::ios::binary);
    if (!listed_ || part_ < parts_.size()) return Error{"it ends too early"};
    for (const Part& part : parts_)
        if (!value_file_number(part.name)) sync_path(directory_ + "/" + part.name, O_RDONLY);
    sync_directory(directory_);
    return Done{};
}

std::vector<std::uint64_t> DirectoryIntake::sizes() const {
    std::vector<std::uint64_t> sizes;
    for (const Part& part : parts_)
        if (part.name == value_file_name(sizes.size())) sizes.push_back(part.size);
    return sizes;
}

std::string DirectoryIntake::read(std::size_t attachment) const {
    const auto part = std::ranges::find(parts_, value_file_name(attachment), &Part::name);
    CHECK(part != parts_.end(), "sizes() says how many there are");
    std::string bytes(part->size, '\0');
    if (!std::ifstream(path(attachment), std::ios::binary)
             .read(bytes.data(), static_cast<std::streamsize>(bytes.size())))
        throw StateDamaged(path(attachment) + " cannot be read to its end");
    return bytes;
}

std::string DirectoryIntake::path(std::size_t attachment) const {
    return directory_ + "/" + value_file_name(attachment);
}

std::string DirectoryIntake::take(std::size_t attachment) {
    std::string bytes = read(attachment);
    const std::string file = path(attachment);
    if (::unlink(file.c_str()) != 0) cannot("remove", file, errno);
    return bytes;
}

}  // namespace raftbus
