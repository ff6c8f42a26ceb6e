// SPDX-License-Identifier: MPL-2.0
// message_texts: the comments of the message structs, which message_texts.cmake extracts.
#pragma once

#include <span>
#include <string_view>

namespace raftbus::cli {

struct MessageText {
    std::string_view name;
    std::string_view sender;
    std::string_view receiver;
    std::string_view meaning;  // Its first sentence serves as a summary.
};

struct FieldText {
    std::string_view message;
    std::string_view name;
    std::string_view meaning;
};

std::span<const MessageText> message_texts();
std::span<const FieldText> field_texts();

}  // namespace raftbus::cli
