// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/mirror_place.hpp"

#include "base/crc32c.hpp"
#include "base/program/json.hpp"

namespace raftbus::cli::moving {

std::optional<MirrorPlace> MirrorPlace::decode(std::string_view note) {
    const auto parsed = from_json(note);
    if (!parsed || (*parsed)["from"].number() == 0) return std::nullopt;
    const Value& fields = *parsed;
    const auto key_in = [&](const char* name) {
        return fields[name].empty() ? std::nullopt
                                    : std::optional(std::string(fields[name].text()));
    };
    const Value& witness = fields["witness"];
    return MirrorPlace{
        .cluster = std::string(fields["cluster"].text()),
        .incarnation = fields["incarnation"].number(),
        .from = fields["from"].number(),
        .from_part = fields["from_part"].number(),
        .copy_from = key_in("copy_from"),
        .witness = {std::string(witness[0].text()), witness[1].number(), witness[2].number()},
        .is_exclusive = fields["exclusive"].is_true(),
        .foreign = key_in("foreign")};
}

std::string MirrorPlace::encode(const std::string& prefix) const {
    Value::Map note{{"prefix", Blob{prefix}},     {"cluster", cluster},
                    {"incarnation", incarnation}, {"from", from},
                    {"from_part", from_part},     {"exclusive", is_exclusive}};
    if (copy_from) note.emplace_back("copy_from", Blob{*copy_from});
    if (witness.revision != 0)
        note.emplace_back("witness",
                          Value::List{Blob{witness.key}, witness.revision, witness.checksum});
    if (foreign) note.emplace_back("foreign", Blob{*foreign});
    return to_json(note);
}

void MirrorPlace::note_write(std::string_view key, std::string_view value, std::uint64_t revision) {
    if (revision > witness.revision) witness = {std::string(key), revision, crc32c(value)};
}

}  // namespace raftbus::cli::moving
