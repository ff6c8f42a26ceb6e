// SPDX-License-Identifier: MPL-2.0
// private_logging: the parts of spdlog and fmt that the layers otherwise take from the shared
// libraries. The dynamic linker could bind those calls to another version in the user's program.
#include <fmt/format-inl.h>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/ansicolor_sink.h>
#include <spdlog/sinks/base_sink.h>

// The definitions need the declarations above.
#include <spdlog/common-inl.h>
#include <spdlog/details/backtracer-inl.h>
#include <spdlog/details/log_msg-inl.h>
#include <spdlog/details/log_msg_buffer-inl.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/details/os-inl.h>
#include <spdlog/logger-inl.h>
#include <spdlog/pattern_formatter-inl.h>
#include <spdlog/sinks/ansicolor_sink-inl.h>
#include <spdlog/sinks/base_sink-inl.h>
#include <spdlog/sinks/sink-inl.h>

template class spdlog::sinks::base_sink<std::mutex>;
template class spdlog::sinks::base_sink<spdlog::details::null_mutex>;
template class spdlog::sinks::ansicolor_sink<spdlog::details::console_mutex>;
template class spdlog::sinks::ansicolor_stderr_sink<spdlog::details::console_mutex>;

#if FMT_VERSION < 120000
using FmtLocale = fmt::detail::locale_ref;
#else
using FmtLocale = fmt::locale_ref;
#endif

template std::locale FmtLocale::get<std::locale>() const;
template char fmt::detail::decimal_point_impl<char>(FmtLocale);
template fmt::detail::thousands_sep_result<char> fmt::detail::thousands_sep_impl<char>(FmtLocale);
template fmt::detail::dragonbox::decimal_fp<float> fmt::detail::dragonbox::to_decimal(
    float) noexcept;
template fmt::detail::dragonbox::decimal_fp<double> fmt::detail::dragonbox::to_decimal(
    double) noexcept;
#if FMT_VERSION < 110100
template void fmt::detail::vformat_to(fmt::detail::buffer<char>&, fmt::string_view,
                                      fmt::format_args, FmtLocale);
#endif
