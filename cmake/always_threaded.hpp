// SPDX-License-Identifier: MPL-2.0
// always_threaded: keeps libstdc++ from asking whether the process has threads.
//
// It asks at each copy of a shared_ptr, and position-independent code needs one more instruction
// for that question. A node always has threads.
#pragma once

#if __has_include(<sys/single_threaded.h>)
#include <sys/single_threaded.h>

inline constexpr char kProcessIsSingleThreaded = 0;
#define __libc_single_threaded kProcessIsSingleThreaded
#endif
