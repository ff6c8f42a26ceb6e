// SPDX-License-Identifier: MPL-2.0
#include "storage/disk/posix_disk.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "base/os/posix_calls.hpp"
#include "storage/disk/direct_writes.hpp"
#include "storage/disk/gentle_pace.hpp"
#include "storage/disk/posix_reserve.hpp"

namespace raftbus {
namespace {

using posix::error_text;
using posix::fail;
using posix::Fd;
using posix::fits;
using posix::free_bytes;
using posix::kLeftForOthers;
using posix::kZeroChunk;
using posix::minus;
using posix::no_room;
using posix::to_iovec;
using posix::write_all;

constexpr const char* kLockName = "lock";
constexpr std::string_view kUnfinishedPrefix = "unfinished-";  // removed by the next start
constexpr const char* kSpareName = "unfinished-spare";
// Enough for what one flush lets the log drop: what it writes under load until the next one.
constexpr std::uint64_t kRecycledBytesMax = 256 << 20;
constexpr std::size_t kRecycledMax = 10;

static_assert(std::string_view(kSpareName).starts_with(kUnfinishedPrefix));
static_assert(kZeroChunk % kDiskBlockBytes == 0, "no block is written twice");

class PosixFile : public DiskFile {
public:
    PosixFile(std::string name, Fd fd, bool direct) : name_(std::move(name)), fd_(std::move(fd)) {
        if (direct) direct_.emplace(fd_.get());
        struct stat status{};
        if (::fstat(fd_.get(), &status) != 0) fail("cannot read the size of", name_, errno);
        size_ = static_cast<std::uint64_t>(status.st_size);
    }

    std::uint64_t size() const override { return size_; }

    void append(std::uint64_t offset, const std::vector<std::string_view>& parts) override {
        const int error = direct_ ? direct_->append(offset, parts, size_) : EINVAL;
        if (error == EINVAL) return write(offset, parts);
        if (error != 0) fail("cannot write to", name_, error);
    }

    void write(std::uint64_t offset, const std::vector<std::string_view>& parts) override {
        if (direct_) direct_->through_cache();
        std::vector<iovec> vectors;
        vectors.reserve(parts.size());
        std::uint64_t end = offset;
        for (std::string_view part : parts) {
            vectors.push_back(to_iovec(part));
            end += part.size();
        }
        if (const int error = write_all(fd_.get(), offset, std::move(vectors)))
            fail("cannot write to", name_, error);
        size_ = std::max(size_, end);
    }

    std::string read(std::uint64_t offset, std::size_t count) override {
        if (direct_) direct_->through_cache();
        std::string bytes(offset < size_ ? std::min<std::uint64_t>(count, size_ - offset) : 0,
                          '\0');
        std::size_t done = 0;
        while (done < bytes.size()) {
            const ssize_t got = ::pread(fd_.get(), bytes.data() + done, bytes.size() - done,
                                        static_cast<off_t>(offset + done));
            if (got < 0 && errno == EINTR) continue;
            if (got < 0) fail("cannot read from", name_, errno);
            if (got == 0) break;
            done += static_cast<std::size_t>(got);
        }
        bytes.resize(done);
        return bytes;
    }

    void sync() override {
        // Never retried: after an error the kernel may call lost pages clean.
        if (::fdatasync(fd_.get()) != 0) fail("cannot sync", name_, errno);
    }

private:
    const std::string name_;
    const Fd fd_;
    std::uint64_t size_ = 0;
    std::optional<DirectWrites> direct_;
};

// Fills a new file with zeros, durably; without a pace as fast as it can. Returns 0, or the error.
int fill_with_zeros(int fd, std::uint64_t bytes, Blocks blocks, GentlePace* pace) {
    const bool reserved = ::fallocate(fd, 0, 0, static_cast<off_t>(bytes)) == 0;
    if (!reserved && errno != EOPNOTSUPP) return errno;
    if (reserved && blocks == Blocks::reserved) return ::fsync(fd) == 0 ? 0 : errno;
    const std::string zeros(std::min<std::uint64_t>(pace ? pace->kChunk : kZeroChunk, bytes), '\0');
    for (std::uint64_t at = 0; at < bytes; at += zeros.size()) {
        const std::string_view chunk = std::string_view(zeros).substr(0, bytes - at);
        if (const int error =
                pace ? pace->write(fd, at, chunk) : write_all(fd, at, {to_iovec(chunk)}))
            return error;
    }
    if (::fsync(fd) != 0) return errno;
    ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);  // zeros are never read
    return 0;
}

class PosixDisk : public Disk {
public:
    PosixDisk(std::string path, Fd directory, Fd lock, const PosixDiskOptions& options)
        : path_(std::move(path)),
          direct_(options.direct_appends),
          directory_(std::move(directory)),
          lock_(std::move(lock)),
          reserve_(directory_.get(), options.reserve_bytes) {
        reserve_.hold();
        for (const std::string& name : list())
            if (name.starts_with(kUnfinishedPrefix)) remove(name);
        // A killed process may have renamed a file without getting this far.
        sync_directory();
    }
    ~PosixDisk() override {
        spare_pace_.hurry();
        if (spare_.valid()) spare_.wait();
    }

    std::vector<std::string> list() override {
        // Not directory_ itself: reading moves a descriptor's position.
        const int fd = ::openat(directory_.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        const std::unique_ptr<DIR, int (*)(DIR*)> listing(fd < 0 ? nullptr : ::fdopendir(fd),
                                                          ::closedir);
        if (!listing) fail("cannot list", path_, errno);
        std::vector<std::string> names;
        errno = 0;
        while (const dirent* entry = ::readdir(listing.get())) {
            struct stat status{};
            const bool there = ::fstatat(directory_.get(), entry->d_name, &status, 0) == 0;
            const std::string_view name = entry->d_name;
            if (there && S_ISREG(status.st_mode) && name != kLockName && name != kReserveFile)
                names.emplace_back(name);
            errno = 0;
        }
        if (errno != 0) fail("cannot list", path_, errno);
        std::sort(names.begin(), names.end());
        return names;
    }

    std::unique_ptr<DiskFile> open(const std::string& name) override {
        Fd fd(::openat(directory_.get(), name.c_str(), O_RDWR | O_CLOEXEC));
        if (!fd) fail("cannot open", in_path(name), errno);
        return std::make_unique<PosixFile>(in_path(name), std::move(fd), direct_);
    }

    std::unique_ptr<DiskFile> create_file(const std::string& name, std::uint64_t bytes) override {
        check_name(name);
        const std::string unfinished = std::string(kUnfinishedPrefix) + name;
        const bool held = reserve_.hold() || (drop_all_recycled() && reserve_.hold());
        if (const auto recycled = take_recycled(bytes)) {
            rename(*recycled, name);
        } else if (take_spare(bytes)) {  // it has its room already
            rename(kSpareName, name);
        } else if (held && make_zeroed(unfinished, bytes, Blocks::written, nullptr)) {
            rename(unfinished, name);
        } else {
            return nullptr;
        }
        return open(name);
    }

    std::unique_ptr<DiskFile> create_from_reserve(const std::string& name,
                                                  std::uint64_t bytes) override {
        check_name(name);
        const std::string unfinished = std::string(kUnfinishedPrefix) + name;
        reserve_.release_some(
            minus(bytes + kDiskBlockBytes + kLeftForOthers, free_bytes(directory_.get())));
        if (!fill_new_file(unfinished, bytes, Blocks::written, nullptr)) return nullptr;
        rename(unfinished, name);
        return open(name);
    }

    DiskRoom room() override {
        // The log first asks when the state is open, for which the whole reserve may have gone.
        if (!std::exchange(room_asked_, true)) reserve_.hold_for_next_start();
        DiskRoom room = reserve_.room(free_bytes(directory_.get()));
        room.free += spare_.valid() || spare_bytes_ ? spare_wanted_ : 0;
        const std::lock_guard guard(recycled_mutex_);
        for (const Recycled& file : recycled_) room.free += file.bytes;
        return room;
    }

    bool has_room(std::uint64_t bytes) override {
        if (spare_.valid() && spare_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
            spare_bytes_ = spare_.get();
        const bool has_file = spare_.valid() || spare_bytes_ == bytes || recycled() > 0;
        if (!fits(directory_.get(), reserve_.missing_bytes() + (has_file ? 0 : bytes)))
            return false;
        if (!has_file) prepare_file(bytes, Blocks::written);  // before others take the room
        return true;
    }

    void prepare_file(std::uint64_t bytes, Blocks blocks) override {
        if (spare_.valid() || spare_bytes_ || recycled() > 0 || !reserve_.hold()) return;
        spare_pace_.begin();
        spare_wanted_ = bytes;
        // If the system refuses another thread, the file is filled when it is needed.
        constexpr std::launch kLaunch = std::launch::async | std::launch::deferred;
        spare_ = std::async(kLaunch, [=, this]() -> std::optional<std::uint64_t> {
            if (!make_zeroed(kSpareName, bytes, blocks, &spare_pace_)) return std::nullopt;
            return bytes;
        });
    }

    bool replace(const std::string& name, std::string_view content) override {
        check_name(name);
        const std::string unfinished = std::string(kUnfinishedPrefix) + name;
        const Fd fd = create(unfinished);
        if (!fd) return false;
        int error = write_all(fd.get(), 0, {to_iovec(content)});
        if (error == 0 && ::fsync(fd.get()) != 0) error = errno;
        if (no_room(error)) {
            remove(unfinished);
            return false;
        }
        if (error != 0) fail("cannot write", in_path(unfinished), error);
        rename(unfinished, name);
        return true;
    }

    void remove(const std::string& name) override {
        if (::unlinkat(directory_.get(), name.c_str(), 0) != 0)
            fail("cannot remove", in_path(name), errno);
        sync_directory();
    }

    void recycle(const std::string& name) override {
        struct stat status{};
        if (::fstatat(directory_.get(), name.c_str(), &status, 0) != 0)
            fail("cannot read the size of", in_path(name), errno);
        const auto bytes = static_cast<std::uint64_t>(status.st_size);
        std::string kept = std::string(kUnfinishedPrefix) + "recycled-" + name;
        {
            const std::lock_guard guard(recycled_mutex_);
            if ((recycled_.size() + 1) * bytes > kRecycledBytesMax ||
                recycled_.size() >= kRecycledMax)
                kept.clear();
        }
        if (kept.empty()) return remove(name);
        rename(name, kept);
        const std::lock_guard guard(recycled_mutex_);
        recycled_.push_back({std::move(kept), bytes});
    }

    bool has_surplus() override { return recycled() > needed(); }
    void trim() override {
        const std::lock_guard guard(recycled_mutex_);
        if (recycled_.size() > needed()) drop_recycled();
    }

    bool hold_reserve() override { return reserve_.hold(); }
    bool release_reserve(bool last) override {
        const bool released = drop_all_recycled();
        return reserve_.release(last) || released;
    }

private:
    std::string in_path(const std::string& name) const { return path_ + "/" + name; }

    // Of a file that is to stay.
    static void check_name(const std::string& name) {
        CHECK(!name.contains('/'), "it would leave the directory");
        CHECK(name != kLockName, "another process could take the lock");
        CHECK(name != kReserveFile, "release_reserve() would empty it");
        CHECK(!name.starts_with(kUnfinishedPrefix), "the next start would remove it");
    }

    // Creates a file in place of any old one. Returns none if the disk is full.
    Fd create(const std::string& name) {
        Fd fd(
            ::openat(directory_.get(), name.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
        if (!fd && !no_room(errno)) fail("cannot create", in_path(name), errno);
        return fd;
    }

    // False, with nothing left behind, if the disk is full.
    bool fill_new_file(const std::string& name, std::uint64_t bytes, Blocks blocks,
                       GentlePace* pace) {
        CHECK(bytes > 0, "fallocate() takes no empty range");
        if (!fits(directory_.get(), bytes)) return false;
        const Fd fd = create(name);
        if (!fd) return false;
        const int error = fill_with_zeros(fd.get(), bytes, blocks, pace);
        if (error == 0) return true;
        if (!no_room(error)) fail("cannot allocate", in_path(name), error);
        remove(name);
        return false;
    }

    // Creates a file as fill_new_file() does, but fails if that would take room from the reserve.
    bool make_zeroed(const std::string& name, std::uint64_t bytes, Blocks blocks,
                     GentlePace* pace) {
        if (!fill_new_file(name, bytes, blocks, pace)) return false;
        // The reserve may have been released meanwhile, for a flush or a collection.
        if (reserve_.hold()) return true;
        remove(name);
        return false;
    }

    // How many recycled files the next create_file needs: none if there is a spare.
    std::size_t needed() const { return spare_.valid() || spare_bytes_ ? 0 : 1; }

    std::size_t recycled() {
        const std::lock_guard guard(recycled_mutex_);
        return recycled_.size();
    }

    std::optional<std::string> take_recycled(std::uint64_t bytes) {
        const std::lock_guard guard(recycled_mutex_);
        const auto found = std::find_if(recycled_.begin(), recycled_.end(),
                                        [&](const Recycled& file) { return file.bytes == bytes; });
        if (found == recycled_.end()) return std::nullopt;
        std::string name = std::move(found->name);
        recycled_.erase(found);
        return name;
    }

    // False if there was none.
    bool drop_all_recycled() {
        const std::lock_guard guard(recycled_mutex_);
        const bool some = !recycled_.empty();
        while (!recycled_.empty()) drop_recycled();
        return some;
    }

    // Removes the newest one. Not synced: the next start removes it if a crash brings it back.
    // Under recycled_mutex_.
    void drop_recycled() {
        CHECK(!recycled_.empty());
        if (::unlinkat(directory_.get(), recycled_.back().name.c_str(), 0) != 0)
            fail("cannot remove", in_path(recycled_.back().name), errno);
        recycled_.pop_back();
    }

    // True if there is a spare file of that size. Waits for the one that is being filled.
    bool take_spare(std::uint64_t bytes) {
        spare_pace_.hurry();
        if (spare_.valid()) spare_bytes_ = spare_.get();
        if (spare_bytes_ != bytes) return false;
        spare_bytes_.reset();
        return true;
    }

    void rename(const std::string& from, const std::string& to) {
        if (::renameat(directory_.get(), from.c_str(), directory_.get(), to.c_str()) != 0)
            fail("cannot rename to", in_path(to), errno);
        sync_directory();
    }

    void sync_directory() {
        if (::fsync(directory_.get()) != 0) fail("cannot sync", path_, errno);
    }

    const std::string path_;
    const bool direct_;  // see PosixDiskOptions
    const Fd directory_;
    const Fd lock_;
    posix::Reserve reserve_;
    GentlePace spare_pace_;
    std::future<std::optional<std::uint64_t>> spare_;  // valid while the spare is being filled
    std::optional<std::uint64_t> spare_bytes_;         // size of the spare, once it is complete
    std::uint64_t spare_wanted_ = 0;                   // its size, complete or not
    bool room_asked_ = false;

    struct Recycled {
        std::string name;
        std::uint64_t bytes;
    };
    std::mutex recycled_mutex_;  // release_reserve() comes from any thread
    std::vector<Recycled> recycled_;
};

Error unusable(const std::string& directory, int error) {
    const bool foreign = error == EACCES;
    return Error{"cannot use the data directory " + directory + ": " + error_text(error) +
                 (foreign ? "; it must belong to the user that runs the node" : "")};
}

// Creates the directory and its parents, each durable in the one above it. Returns 0, or the error.
int make_directory(const std::filesystem::path& path) {
    if (::mkdir(path.c_str(), 0750) == 0) {
        const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
        const Fd above(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        return above && ::fsync(above.get()) == 0 ? 0 : errno;
    }
    if (errno == EEXIST) return 0;
    if (errno != ENOENT || !path.has_parent_path()) return errno;
    const int error = make_directory(path.parent_path());
    return error != 0 ? error : make_directory(path);
}

// The process id that the lock's holder wrote to it; empty if it did not.
std::string holder(int lock) {
    char text[32];
    const ssize_t got = ::pread(lock, text, sizeof(text), 0);
    std::string id(text, got > 0 ? static_cast<std::size_t>(got) : 0);
    return id.substr(0, id.find('\n'));
}

}  // namespace

Result<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory,
                                              const PosixDiskOptions& options) {
    // Without a trailing slash, so that its parent is the directory above it.
    std::filesystem::path path = std::filesystem::path(directory).lexically_normal();
    if (!path.has_filename() && path.has_parent_path()) path = path.parent_path();
    if (const int error = make_directory(path)) return unusable(directory, error);
    Fd root(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!root) return unusable(directory, errno);
    Fd lock(::openat(root.get(), kLockName, O_RDWR | O_CREAT | O_CLOEXEC, 0640));
    if (!lock) return unusable(directory, errno);
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) return unusable(directory, errno);
        const std::string pid = holder(lock.get());
        return Error{"another process" + (pid.empty() ? "" : " (" + pid + ")") +
                     " is using the data directory " + directory +
                     "; stop it, or give this node a directory of its own"};
    }
    const std::string pid = std::to_string(::getpid()) + "\n";
    if (::ftruncate(lock.get(), 0) == 0) {
        // The id is only for the error above: no harm is done if it cannot be written.
        [[maybe_unused]] const int error = write_all(lock.get(), 0, {to_iovec(pid)});
    }
    return std::unique_ptr<Disk>(
        std::make_unique<PosixDisk>(path.string(), std::move(root), std::move(lock), options));
}

}  // namespace raftbus
