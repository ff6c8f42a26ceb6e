// SPDX-License-Identifier: MPL-2.0
// child: another program that this one runs. It never outlives the thread that started it.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace raftbus::inline program {

class Child {
public:
    // Looks for the program in PATH. It writes to the file descriptor `output`, reads nothing, and
    // gets no signal of the terminal. It inherits the variables RAFTBUS_… only if `our_variables`.
    Child(std::vector<std::string> command, int output, bool our_variables = true);
    Child(Child&&) = delete;
    // Kills it.
    ~Child();

    void signal(int number) const;
    bool runs();
    // True if it has exited with 0.
    bool wait();

private:
    pid_t pid_ = 0;  // 0: it has ended
    int status_ = 0;
};

// Returns the null-terminated array that exec functions take. The array points into `texts`.
std::vector<char*> exec_array(std::vector<std::string>& texts);

// What the program prints, up to 16 MiB. Throws Failure with that if it does not exit with 0.
std::string output_of(const std::vector<std::string>& command);

// A new directory that only this user can enter. It is removed with all that it holds.
struct ScratchDirectory {
    // `parent`: empty for TMPDIR, or /tmp.
    explicit ScratchDirectory(const std::string& name, const std::string& parent = {});
    ScratchDirectory(ScratchDirectory&&) = delete;
    ~ScratchDirectory();
    std::string path;
};

}  // namespace raftbus::inline program
