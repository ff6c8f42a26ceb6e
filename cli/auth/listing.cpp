// SPDX-License-Identifier: MPL-2.0
// listing: the subcommands of `raftbus keys` that show the keyring.
#include <spdlog/fmt/fmt.h>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/suggest.hpp"
#include "cli/auth/actions.hpp"
#include "cli/auth/previous_keys.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::keys {
namespace {

WallTime time_in(const Value& ms) {
    return WallTime(static_cast<std::int64_t>(ms.number()) * 1000);
}

std::string name_in(const Value& entry) {
    return entry[Field::name].empty() ? fmt::format("n{}", entry[Field::node].number())
                                      : std::string(entry[Field::name].text());
}

Value prefixes_cell(const Value& entry, std::string_view field) {
    if (entry[Field::role].text() == "admin" && entry[Field::standing].text() != "revoked")
        return "*";
    std::string text;
    for (const Value& prefix : entry[field].list())
        text.append(text.empty() ? "" : " ").append(prefix.text()) += '*';
    return text.empty() ? Value() : Value(Blob{text});
}

// What `list` shows of a name or a node.
Value::Map summary_of(const Value& entry) {
    const WallTime expires = time_in(entry[Field::expires_at_ms]);
    const bool node = entry[Field::name].empty();
    std::string_view standing = node ? "active" : entry[Field::standing].text();
    if (standing == "active" && expires && expires <= wall_now()) standing = "expired";
    Value role = node ? "node" : entry[Field::role];
    if (auth::Holder{name_in(entry)}.invited())
        role = entry[Field::replaces].empty()
                   ? std::string("invitation")
                   : fmt::format("replaces-n{}", entry[Field::replaces].number());
    return {{"name", name_in(entry)},
            {"role", std::move(role)},
            {"standing", standing},
            {"read", prefixes_cell(entry, "read")},
            {"write", prefixes_cell(entry, "write")},
            {"expires", expires ? auth::date_text(expires) : "never"}};
}

// Returns the keys that the account's roles permit it to read, or to write.
Value permitted_cell(const Value& account, const Value& roles, auth::Access access) {
    std::string text;
    for (const Value& name : account[Field::roles].list()) {
        if (name.text() == auth::kRoot) return "*";
        for (const Value& role : roles.list()) {
            if (role[Field::name].text() != name.text()) continue;
            for (const Value& one : role[Field::permissions].list()) {
                const auth::Permission permission{
                    std::string(one[Field::key].text()), std::string(one[Field::end].text()),
                    auth::access_from(one[Field::access].text()).value_or(auth::Access::read)};
                if (!permission.allows(access)) continue;
                text.append(text.empty() ? "" : " ").append(permission.key);
                if (!permission.range_end.empty()) text += ".." + permission.end().value_or("");
            }
        }
    }
    return text.empty() ? Value() : Value(Blob{text});
}

// What `list` shows of a user with a password.
Value::Map summary_of_account(const Value& account, const Value& roles) {
    std::string names;
    for (const Value& role : account[Field::roles].list())
        names.append(names.empty() ? "" : ",").append(role.text());
    return {{"name", Blob{std::string(account[Field::name].text())}},
            {"role", names.empty() ? Value() : Value(Blob{names})},
            {"standing", "password"},
            {"read", permitted_cell(account, roles, auth::Access::read)},
            {"write", permitted_cell(account, roles, auth::Access::write)},
            {"expires", "never"}};
}

}  // namespace

Value ask_keyring(Session& session) {
    return session.client->ask(client::Keys{});
}

const Value& entry_of(const Value& keyring, const std::string& name) {
    std::vector<std::string> names;
    for (const std::string_view field : {"names", "nodes"})
        for (const Value& entry : keyring[field].list())
            if (names.emplace_back(name_in(entry)) == name) return entry;
    throw Failure(Exit::refused, "there is no user " + in_quotes(name),
                  did_you_mean(name, names, "raftbus keys list shows all users"));
}

void list(Session& session) {
    const Value keyring = ask_keyring(session);
    const PreviousKeys previous(*session.client, keyring);
    if (session.output.format == Format::json) {
        Value::List names = keyring[Field::names].list();
        for (Value& entry : names) previous.add_use_to(entry);
        return print_json(session.output,
                          Value::Map{{"names", names}, {"nodes", keyring[Field::nodes]}});
    }
    Records records;
    for (const auto& [column, cell] : summary_of({})) records.columns.push_back(column);
    if (!previous.empty()) records.columns.emplace_back("old_key");
    const auto add_row = [&](Value::Map summary, const Value& entry) {
        if (!previous.empty()) summary.emplace_back("old_key", previous.cell_of(entry));
        records.add_rows(Value::List{std::move(summary)});
    };
    for (const std::string_view field : {"names", "nodes"})
        for (const Value& entry : keyring[field].list())
            if (!entry[Field::account].is_true()) add_row(summary_of(entry), entry);
    for (const Value& account : keyring[Field::accounts].list())
        add_row(summary_of_account(account, keyring[Field::roles]), {});
    print_list(session.output, records);
}

void show(Session& session) {
    const Value keyring = ask_keyring(session);
    const Value& entry = entry_of(keyring, session.options.words[1]);
    if (session.output.format == Format::json) return print_json(session.output, entry);
    Value::Map fields = summary_of(entry);
    for (const char* const name : {"rate", "bytes_per_second", "revision"})
        if (entry[std::string_view(name)].number() != 0)
            fields.emplace_back(name, entry[std::string_view(name)]);
    fields.emplace_back("public_key", entry[Field::public_key]);
    if (const WallTime until = time_in(entry[Field::previous_until_ms]); until > wall_now())
        fields.emplace_back("previous", fmt::format("{} until {}", entry[Field::previous].text(),
                                                    auth::date_text(until)));
    std::string text;
    for (const auto& [name, cell] : fields)
        text += fmt::format("{}{:<18}{}", text.empty() ? "" : "\n", name, cell_text(cell));
    print_record(session.output, fields, text);
}

}  // namespace raftbus::cli::keys
