// SPDX-License-Identifier: MPL-2.0
// asan_options: the default options of AddressSanitizer in every sanitized program.
//
// Abseil's headers poison the free slots of a hash table, but its precompiled library fills slots
// without unpoisoning them. AddressSanitizer would report each insertion.

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" const char* __asan_default_options() {
    return "allow_user_poisoning=0";
}
