// SPDX-License-Identifier: MPL-2.0
// cached_process_id: answers getpid(2) without a system call.
//
// libzmq calls getpid() whenever it signals or polls a socket, to detect a fork. On a quiet
// cluster, those calls would be a quarter of all system calls. This program therefore defines the
// function itself, and the dynamic linker binds libzmq to that definition.
#pragma once

#include <sys/types.h>

namespace raftbus {

pid_t cached_process_id() noexcept;

}  // namespace raftbus
