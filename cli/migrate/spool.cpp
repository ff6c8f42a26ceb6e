// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/spool.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "base/os/this_process.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"

namespace raftbus::cli::moving {

std::string spool_directory(const Options& options) {
    return options.text("tmp", environment_variable("TMPDIR").value_or("/tmp"));
}

Spool::Spool(std::string directory) : directory_(std::move(directory)) {
    std::string name = directory_ + "/raftbus-XXXXXX";
    const int descriptor = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor >= 0) file_.reset(::fdopen(descriptor, "w+b"));
    if (!file_) fail("write");
    ::unlink(name.c_str());
    std::setvbuf(file_.get(), buffer_.data(), _IOFBF, buffer_.size());
}

void Spool::add(std::string_view bytes) {
    if (::fwrite_unlocked(bytes.data(), 1, bytes.size(), file_.get()) != bytes.size())
        fail("write");
}

void Spool::rewind() {
    if (std::fseek(file_.get(), 0, SEEK_SET) != 0) fail("write");  // A seek flushes the buffer.
}

std::size_t Spool::read(std::span<char> into) {
    const std::size_t size = ::fread_unlocked(into.data(), 1, into.size(), file_.get());
    if (size < into.size() && std::ferror(file_.get()) != 0) fail("read");
    return size;
}

std::string Spool::path() const {
    return fmt::format("/proc/self/fd/{}", ::fileno(file_.get()));
}

void Spool::fail(std::string_view action) const {
    throw Failure(Exit::refused,
                  with_reason(fmt::format("cannot {} a temporary file in {}", action, directory_)),
                  "repeat the command, with another directory as --tmp");
}

}  // namespace raftbus::cli::moving
