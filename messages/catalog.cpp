// SPDX-License-Identifier: MPL-2.0
#include "messages/catalog.hpp"

#include <array>

#include "messages/type_tables.hpp"

namespace raftbus {
namespace {

// What is known of a message's type without a message.
struct MessageKind {
    const TypeTable& table;
    void (*make)(std::byte* place);
};

template <class M>
void make_message(std::byte* place) {
    static_assert(alignof(M) <= alignof(std::uint64_t));
    static_assert(std::is_nothrow_move_constructible_v<M>);
    new (place) M();
}

template <class... M>
constexpr auto kinds_of(Messages<M...>) {
    return std::array{MessageKind{kTableOf<M>, make_message<M>}...};
}
constexpr auto kMessageKinds = kinds_of(AllMessages());

}  // namespace

std::string_view name_of(MessageType type) {
    return table_of(type).name;
}

const TypeTable& table_of(MessageType type) {
    return kMessageKinds.at(type).table;
}

AnyMessage::AnyMessage(MessageType type) : type_(type) {
    CHECK(type < kMessageCount);
    kMessageKinds[type].make(bytes_);
}

AnyMessage::AnyMessage(const AnyMessage& other) : type_(other.type_) {
    other.visit([this]<class M>(const M& message) { new (bytes_) M(message); });
}

AnyMessage::AnyMessage(AnyMessage&& other) noexcept : type_(other.type_) {
    other.visit([this]<class M>(M& message) { new (bytes_) M(std::move(message)); });
}

AnyMessage& AnyMessage::operator=(const AnyMessage& other) {
    if (this != &other) *this = AnyMessage(other);
    return *this;
}

AnyMessage& AnyMessage::operator=(AnyMessage&& other) noexcept {
    if (this == &other) return *this;
    this->~AnyMessage();
    return *new (this) AnyMessage(std::move(other));
}

AnyMessage::~AnyMessage() {
    visit([]<class M>(M& message) { message.~M(); });
}

bool AnyMessage::operator==(const AnyMessage& other) const {
    bool same = type_ == other.type_;
    if (same) visit([&]<class M>(const M& message) { same = message == *other.get_if<M>(); });
    return same;
}

}  // namespace raftbus
