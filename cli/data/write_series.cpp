// SPDX-License-Identifier: MPL-2.0
#include "cli/data/write_series.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace raftbus::cli {

Failure after_writes(const Failure& failure, const std::string& state, const std::string& next) {
    const bool is_signal = failure.exit >= Exit::interrupted;
    std::string_view own = failure.next;
    if (constexpr std::string_view kUntouched = "nothing was written; ";
        own.starts_with(kUntouched))
        own.remove_prefix(kUntouched.size());
    return {is_signal ? failure.exit : Exit::unknown, fmt::format("{}: {}", state, failure.what()),
            fmt::format("{}{}{}", own, own.empty() || next.empty() ? "" : "; ", next)};
}

void WriteSeries::add(std::uint64_t revision, std::uint64_t keys) {
    if (keys == 0 && !revisions_.empty()) return;
    revisions_.push_back(revision);
    keys_ += keys;
    if (session_.output.format == Format::text && !session_.options.on("trace"))
        session_.output.out << fmt::format("OK revision {} {} {}\n", revision, verb_, keys_)
                            << std::flush;
}

void WriteSeries::finish() const {
    if (session_.output.format == Format::text || session_.options.on("trace")) return;
    print_record(session_.output,
                 {{"ok", true},
                  {"revision", revisions_.back()},
                  {verb_, keys_},
                  {"revisions", Value::List(revisions_.begin(), revisions_.end())}},
                 "");
}

void WriteSeries::fail(const Failure& failure, const std::string& next) const {
    if (keys_ == 0) throw failure;
    std::string state = fmt::format("{} keys are {}", keys_, verb_);
    if (session_.output.format != Format::text)
        state += fmt::format(", at the revisions {}", fmt::join(revisions_, " "));
    throw after_writes(failure, state, next);
}

}  // namespace raftbus::cli
