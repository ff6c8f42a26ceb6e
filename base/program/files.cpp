// SPDX-License-Identifier: MPL-2.0
#include "base/program/files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "base/os/posix_calls.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/terminal/input.hpp"

namespace raftbus::inline program {

std::string read_all(std::istream& stream, std::size_t most) {
    std::string bytes;
    char buffer[64 << 10];
    while (bytes.size() <= most && stream) {
        stream.read(buffer, sizeof buffer);
        bytes.append(buffer, static_cast<std::size_t>(stream.gcount()));
    }
    return bytes;
}

std::string read_file(const std::string& path, std::string_view what, std::size_t most,
                      std::string next) {
    const std::string failure = fmt::format("cannot read {} from {}", what, in_quotes(path));
    // Without O_NONBLOCK, opening a named pipe would wait for a writer.
    const posix::Fd fd(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!fd) throw Failure(Exit::refused, with_reason(failure), std::move(next));
    InputBuffer buffer(fd.get(), failure, std::move(next));
    std::istream file(&buffer);
    file.exceptions(std::ios::badbit);
    return read_all(file, most);
}

std::ofstream private_file(const std::string& path) {
    const posix::Fd fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
    struct stat status = {};
    // The file may have existed. Changing its mode fails only if another user has provided it, or
    // if the file system has no modes.
    if (fd && ::fstat(fd.get(), &status) == 0 && S_ISREG(status.st_mode))
        ::fchmod(fd.get(), S_IRUSR | S_IWUSR);
    std::ofstream file;
    if (fd) file.open(path, std::ios::binary | std::ios::trunc);
    if (!file.is_open()) throw Failure(Exit::refused, with_reason("cannot write " + path));
    return file;
}

void create_private_file(const std::string& path) {
    if (!posix::Fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)))
        throw Failure(Exit::refused, with_reason("cannot write " + path),
                      "choose a file that does not exist yet");
}

void sync_directory_of(const std::string& path) {
    const posix::Fd directory(
        ::open(std::filesystem::absolute(path).parent_path().c_str(), O_RDONLY | O_CLOEXEC));
    if (directory && ::fsync(directory.get()) != 0)
        throw Failure(Exit::refused, with_reason("cannot write " + path));
}

std::string with_reason(std::string what) {
    const int error = errno;
    return error == 0 ? what : what + ": " + std::strerror(error);
}

}  // namespace raftbus::inline program
