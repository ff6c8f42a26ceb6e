// SPDX-License-Identifier: MPL-2.0
// What ThreadSanitizer is told about libzmq, which is not built with it: libzmq's own locks and
// queues order what it does with its own sockets. Our memory that passes through it is reported in
// bus/frames.cpp and stays checked.
extern "C" const char* __tsan_default_suppressions() {
    return "called_from_lib:libzmq.so\n";
}
