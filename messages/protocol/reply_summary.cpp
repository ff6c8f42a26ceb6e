// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/reply_summary.hpp"

#include "messages/protocol/errors.hpp"
#include "messages/protocol/native_request.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::client {

ReplySummary summarize_reply(std::string_view reply) {
    const ParsedReply parsed(reply);
    const ValueView& fields = parsed.root();
    const auto denies = [&](Field flag) {
        return !fields[flag].empty() && !fields[flag].is_true();
    };
    ReplySummary summary{.revision = fields[Field::revision].number()};
    if (!fields[Field::ok].is_true()) {
        summary.error = fields[Field::error].text();
        summary.explanation = fields[Field::message].text();
        return summary;
    }
    if (summary.revision == 0) summary.revision = fields[Field::at].number();
    if (denies(Field::succeeded)) return summary_of_else_branch(summary.revision);
    // A RENEW of several leases succeeds even if some have ended. The list of LEASES has `more`.
    for (const ValueView& lease : fields[Field::leases].list())
        if (fields[Field::more].empty() && lease[Field::ttl_ms].number() == 0)
            return {summary.revision, std::string(to_string(ErrorCode::lease_expired)),
                    "lease " + std::to_string(lease[Field::lease].number()) +
                        " has ended, so it was not renewed"};
    if (denies(Field::found)) summary.remark = "found=no";
    if (fields[Field::rejected].is_true()) summary.remark = "rejected=yes";
    return summary;
}

ReplySummary summary_of_else_branch(std::uint64_t revision) {
    return {revision, std::string(to_string(ErrorCode::condition_failed)),
            "a condition was false, so the transaction ran its else branch"};
}

bool took_else_branch(std::string_view transacted) {
    return transacted.starts_with("\xa9succeeded\xc2");
}

std::string to_text(const ReplySummary& summary) {
    std::string text = summary.error;
    if (summary.revision != 0)
        text.append(text.empty() ? "revision=" : " revision=") += std::to_string(summary.revision);
    if (text.empty()) text = "OK";
    if (!summary.remark.empty()) text.append(" ") += summary.remark;
    return text;
}

std::string encode_answered(const AnsweredCall& call) {
    constexpr std::size_t kTextBytesMax = 512;  // A client chooses the path of its call.
    const auto bounded = [](std::string_view text) { return text.substr(0, kTextBytesMax); };
    NativeRequest fields;
    fields.add({{Field::name, bounded(call.method)},
                {Field::client, bounded(call.address)},
                {Field::revision, call.reply.revision},
                {Field::error, bounded(call.reply.error)},
                {Field::message, bounded(call.reply.explanation)}});
    return std::move(fields).take();
}

AnsweredCall decode_answered(std::string_view bytes) {
    const ParsedReply parsed(bytes);
    const auto text = [&](Field field) { return std::string(parsed.root()[field].text()); };
    return {text(Field::name), summarize_reply(bytes), text(Field::client)};
}

}  // namespace raftbus::client
