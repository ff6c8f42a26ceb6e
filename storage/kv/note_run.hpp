// SPDX-License-Identifier: MPL-2.0
// note_run: many small notes of one part of the state, in a few blocks of memory. Adding one is an
// append; the flush that writes them puts them in order. A value.
#pragma once

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "storage/kv/table_key.hpp"

namespace raftbus {

class NoteRun {
public:
    // The name is `space`, the same for all, then `key`. Without content it is a deletion.
    void add(char space, std::string_view key, std::string_view content) {
        CHECK(empty() || space == this->space(), "other notes would come between these");
        const Sizes sizes{static_cast<std::uint32_t>(1 + key.size()),
                          static_cast<std::uint32_t>(content.size())};
        const std::size_t bytes = sizeof sizes + sizes.name + sizes.content;
        if (empty())
            blocks_.emplace_back();
        else if (blocks_.back().size() + bytes > kBlockBytes)
            blocks_.emplace_back().reserve(kBlockBytes);
        std::string& block = blocks_.back();
        block.append(reinterpret_cast<const char*>(&sizes), sizeof sizes).append(1, space);
        block.append(key).append(content);
        bytes_ += bytes;
        ++count_;
    }

    bool empty() const { return blocks_.empty(); }
    std::uint64_t bytes() const { return bytes_; }
    char space() const { return blocks_.at(0).at(sizeof(Sizes)); }

    // Calls use(name, content or nullopt) for the newest note of each name, in the order of the
    // names.
    template <class Use>
    void each(const Use& use) const {
        struct Note {
            TableKey name;
            std::string_view content;
        };
        std::vector<Note> notes;
        notes.reserve(count_);
        for (std::string_view rest : blocks_) {
            while (!rest.empty()) {
                Sizes sizes;
                std::memcpy(&sizes, rest.data(), sizeof sizes);
                rest.remove_prefix(sizeof sizes);
                notes.push_back(
                    {TableKey(rest.substr(0, sizes.name)), rest.substr(sizes.name, sizes.content)});
                rest.remove_prefix(sizes.name + sizes.content);
            }
        }
        std::ranges::stable_sort(notes, [](const Note& a, const Note& b) {
            return TableKey::compare(a.name, b.name) < 0;
        });
        for (std::size_t i = 0; i < notes.size(); ++i) {
            const auto& [name, content] = notes[i];
            if (i + 1 < notes.size() && notes[i + 1].name.view() == name.view()) continue;
            use(name.view(), content.empty() ? std::nullopt : std::optional(content));
        }
    }

private:
    struct Sizes {
        std::uint32_t name, content;
    };
    // A mass deletion adds millions of notes. One string would pause the thread whenever it grows.
    static constexpr std::size_t kBlockBytes = 1 << 20;

    std::vector<std::string> blocks_;  // of each note: its sizes, its name, its content
    std::uint64_t bytes_ = 0, count_ = 0;
};

}  // namespace raftbus
