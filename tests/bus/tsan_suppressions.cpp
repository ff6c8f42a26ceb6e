// SPDX-License-Identifier: MPL-2.0
// What ThreadSanitizer is told about libzmq, which is not built with it: libzmq's own locks and
// queues order what it does with its own sockets. Our memory that passes through it is reported in
// bus/frames.cpp and stays checked. One exception: libzmq reads the answer whether a client may
// connect (ZAP) itself, with code that the compiler has put into this program.
extern "C" const char* __tsan_default_suppressions() {
    return "called_from_lib:libzmq.so\n"
           "race:raftbus::Zap::answer\n";
}

// That exception is known by the stack of the write, which a shorter history may have lost.
extern "C" const char* __tsan_default_options() {
    return "history_size=7";
}
