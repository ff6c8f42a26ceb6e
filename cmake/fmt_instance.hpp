// SPDX-License-Identifier: MPL-2.0
// fmt_instance: keeps each unit that logs from compiling all of fmt's formatting code again.
//
// The shared library of fmt 9 contains this instance, but its headers do not declare it.
#pragma once

#include <fmt/format.h>

#if FMT_VERSION / 10000 == 9 && defined(FMT_SHARED)
extern template void fmt::detail::vformat_to(fmt::detail::buffer<char>&, fmt::string_view,
                                             fmt::format_args, fmt::detail::locale_ref);
#endif
