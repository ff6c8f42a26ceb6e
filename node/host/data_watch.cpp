// SPDX-License-Identifier: MPL-2.0
#include "node/host/data_watch.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <condition_variable>
#include <filesystem>
#include <mutex>

#include "base/os/thread.hpp"

namespace raftbus::node {
namespace {

// A snapshot's installation replaces the state and the log, so one failed check proves nothing.
constexpr int kFailedChecksMax = 3;

// Knows the directory by its device and inode. Only a definite absence counts as a loss, because
// the writes themselves report other disk errors.
class WatchedDirectory {
public:
    explicit WatchedDirectory(std::filesystem::path path) : path_(std::move(path)) {
        known_ = ::stat(path_.c_str(), &original_) == 0;
    }

    // Returns an empty text if the data is there.
    std::string loss() {
        if (is_absent(path_)) return "was deleted or moved";
        struct stat now = {};
        if (known_ && ::stat(path_.c_str(), &now) == 0 &&
            (now.st_dev != original_.st_dev || now.st_ino != original_.st_ino))
            return "was replaced";
        if (is_absent(path_ / "identity")) return "has lost its identity file";
        if (is_absent(path_ / "state") && is_absent(path_ / "state-old"))
            return "has lost its state";
        return has_segment() ? "" : "has lost its Raft log";
    }

private:
    static bool is_absent(const std::filesystem::path& path) {
        struct stat facts = {};
        return ::stat(path.c_str(), &facts) != 0 &&
               (errno == ENOENT || errno == ENOTDIR || errno == ESTALE);
    }

    bool has_segment() {
        if (!segment_.empty() && !is_absent(segment_)) return true;
        std::error_code error;
        for (std::filesystem::directory_iterator file(path_, error), end; !error && file != end;
             file.increment(error)) {
            if (!file->path().filename().string().starts_with("seg-")) continue;
            segment_ = file->path();
            return true;
        }
        return static_cast<bool>(error);
    }

    const std::filesystem::path path_;
    struct stat original_ = {};
    bool known_ = false;             // `original_` is valid.
    std::filesystem::path segment_;  // The segment that the last listing has found.
};

}  // namespace

std::jthread watch_data_directory(const std::string& path,
                                  std::function<void(const std::string&)> lost) {
    return std::jthread([directory = WatchedDirectory(path),
                         lost = std::move(lost)](const std::stop_token& stop) mutable {
        enter_thread("data-watch");
        std::mutex mutex;
        std::condition_variable_any never;
        std::unique_lock lock(mutex);
        std::string reason;
        for (int failed = 0; failed < kFailedChecksMax; failed = reason.empty() ? 0 : failed + 1) {
            never.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
            if (stop.stop_requested()) return;
            reason = directory.loss();
        }
        lost(reason);
    });
}

}  // namespace raftbus::node
