// SPDX-License-Identifier: MPL-2.0
#include "base/program/whole_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "base/check.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"

namespace raftbus::inline program {

WholeFile::WholeFile(std::string path) : path_(std::move(path)), part_(path_ + ".part") {
    ::unlink(part_.c_str());  // Another user may have a leftover open.
    file_ = posix::Fd(::open(part_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file_) throw Failure(Exit::refused, with_reason("cannot write " + part_));
}

WholeFile::~WholeFile() {
    if (file_) ::unlink(part_.c_str());
}

void WholeFile::add(std::string_view bytes) {
    CHECK(file_, "a finished file does not change");
    if (const int error = posix::write_steadily(file_.get(), size_, bytes))
        throw Failure(Exit::refused, "cannot write " + path_ + ": " + posix::error_text(error));
    size_ += bytes.size();
}

void WholeFile::finish() {
    if (::fsync(file_.get()) != 0 || ::rename(part_.c_str(), path_.c_str()) != 0)
        throw Failure(Exit::refused, with_reason("cannot write " + path_));
    file_ = posix::Fd();
    sync_directory_of(path_);
}

void refuse_replacing(const std::string& path, bool forced) {
    if (std::error_code error; !forced && std::filesystem::exists(path, error))
        throw Failure(Exit::refused, path + " already exists",
                      "name another file, or replace this one with --force");
}

}  // namespace raftbus::inline program
