// SPDX-License-Identifier: MPL-2.0
#include "messages/local/watches.hpp"

#include "base/check.hpp"

namespace raftbus {

SharedBytes SharedFields::joined_with(const SharedBytes& body) const {
    constexpr std::uint32_t kLargestFixMap = 0x8f;
    if (pairs.empty()) return body;
    CHECK(offset > 0 && offset <= body.size(), "the fields follow the map's head");
    const std::uint32_t head = static_cast<unsigned char>(body.view().front()) + count;
    CHECK(head <= kLargestFixMap, "an event has at most 15 fields");
    const std::size_t size = body.size() + pairs.size();
    const auto memory = std::make_shared_for_overwrite<char[]>(size);
    char* at = memory.get();
    for (const std::string_view part :
         {body.view().substr(0, offset), pairs.view(), body.view().substr(offset)})
        at += part.copy(at, part.size());
    memory[0] = static_cast<char>(head);
    return {memory, {memory.get(), size}};
}

}  // namespace raftbus
