// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/plan.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "cli/data/write_series.hpp"
#include "cli/runner.hpp"
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::cli::moving {
namespace {

std::string plan_text(const Plan& plan, std::string_view tense) {
    std::string text =
        fmt::format("{} write {} keys", tense, plan.creates.count + plan.overwrites.count);
    for (const Tally* tally : {&plan.creates, &plan.overwrites, &plan.deletes, &plan.keeps})
        if (!tally->examples.empty()) text += tally->line();
    for (const std::string& what : plan.unchecked) text += "\nnot checked: " + what;
    return text;
}

void print_dry_run(const Output& output, const Plan& plan) {
    Value::Map record{{"written", plan.creates.count + plan.overwrites.count},
                      {"created", plan.creates.count},
                      {"overwritten", plan.overwrites.count},
                      {"deleted", plan.deletes.count},
                      {"left_alone", plan.keeps.count},
                      {"not_carried_over", plan.loss_records()},
                      {"not_checked", Value::List(plan.unchecked.begin(), plan.unchecked.end())}};
    record.append_range(plan.details);
    print_record(output, record, plan_text(plan, "would") + plan.loss_lines());
}

}  // namespace

const OptionSpec kDryRun{.name = "dry-run",
                         .help = "print the plan, write nothing, and fail if the real run would"};
const OptionSpec kWithoutAuthentication{
    .name = "without",
    .value = "authentication",
    .help = "copy protected keys into a cluster that serves anybody",
    .choices = "authentication"};

bool omits_authentication(const Options& options) {
    return std::ranges::contains(split_list(options.text("without")), "authentication");
}

bool Rule::allows(const Options& options) const {
    if (!option_) return false;
    if (option_ == "authentication") return omits_authentication(options);
    return option_->empty() || options.on(*option_);
}

void Tally::add(std::string_view key, std::size_t examples_max) {
    if (++count <= examples_max) examples.emplace_back(key);
}

std::string Tally::line() const {
    std::string names;
    for (const std::string& name : examples)
        names += fmt::format("{}\"{}\"", names.empty() ? "" : ", ", shortened(escaped(name), 40));
    return fmt::format("\n{:>8}  {}: {}{}", count, what, names,
                       count > examples.size() ? ", …" : "");
}

bool Plan::may_overwrite(std::string_view key) const {
    const auto lock = locks.find(key);
    return lock == locks.end() ? !key.starts_with(client::kLockPrefix) : !lock->second;
}

std::string Plan::loss_lines() const {
    std::string text = losses.empty() ? "" : "\nnot carried over (--report FILE lists every key):";
    for (const Tally& loss : losses) text += loss.line();
    return text;
}

Value::List Plan::loss_records() const {
    Value::List records;
    for (const Tally& loss : losses)
        records.push_back(Value::Map{{"reason", loss.what}, {"count", loss.count}});
    return records;
}

std::optional<Approved> Approved::of(const Session& session, Plan plan, const Policy& policy) {
    const bool is_dry = session.options.on("dry-run");
    if (is_dry) print_dry_run(session.output, plan);
    for (const Finding& finding : plan.findings)
        if (!(policy.*finding.concern).allows(session.options))
            throw Failure(Exit::refused, finding.text, "nothing was written; " + finding.next);
    for (const Finding& finding : plan.findings)
        if ((policy.*finding.concern).warns()) session.output.note("warning: " + finding.text);
    if (is_dry) return std::nullopt;
    if (plan.changes_values || plan.deletes.count > 0) session.output.note(plan_text(plan, "will"));
    return Approved(std::move(plan));
}

void carry_out(Session& session, std::string_view move, const std::string& repeat,
               const std::function<void()>& write) {
    const std::uint64_t changes = session.runner.changes();
    try {
        write();
    } catch (const Failure& failure) {
        // The runner does not count the writes of a BulkWriter. That throws such a failure only
        // while none of its writes can have been executed.
        const bool is_refusal = dynamic_cast<const blocking::Refused*>(&failure) != nullptr ||
                                failure.exit == Exit::not_executed ||
                                failure.exit == Exit::unreachable;
        if (is_refusal && session.runner.changes() == changes) throw;
        throw after_writes(failure, fmt::format("the {} is incomplete", move), repeat);
    }
}

}  // namespace raftbus::cli::moving
