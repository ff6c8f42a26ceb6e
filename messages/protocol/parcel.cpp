// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/parcel.hpp"

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"

namespace raftbus {
namespace {

// A map of one field, and the name of that field. Then an array with a count of two bytes.
constexpr std::string_view kParcelMark = "\x81\xa6parcel";
constexpr std::string_view kEmptyArray16("\xdc\0\0", 3);
constexpr std::size_t kParcelHeadBytes = kParcelMark.size() + kEmptyArray16.size();
static_assert(kParcelBodiesMax < 256, "only the last byte of the count is written");

}  // namespace

bool is_parcel(std::string_view body) {
    return body.starts_with(kParcelMark);
}

bool open_parcel(std::string_view parcel, std::vector<std::string_view>& bodies) {
    bodies.clear();
    if (!is_parcel(parcel)) return false;
    MsgpackReader reader(parcel.substr(kParcelMark.size()));
    MsgpackValue array, body;
    if (!reader.enter(array) || array.kind != MsgpackKind::array) return false;
    if (array.number == 0 || array.number > kParcelBodiesMax) return false;
    while (bodies.size() < array.number) {
        if (!reader.read(body)) return false;
        bodies.push_back(body.raw);
    }
    return reader.done();
}

Parcel::Parcel() {
    bytes_.append(kParcelMark).append(kEmptyArray16);
}

void Parcel::add(std::string_view body) {
    CHECK(bodies_ < kParcelBodiesMax, "has_room() was asked");
    bytes_[kParcelHeadBytes - 1] = static_cast<char>(++bodies_);
    bytes_ += body;
}

void Parcel::clear() {
    bytes_.resize(kParcelHeadBytes);
    bytes_.back() = 0;
    bodies_ = 0;
}

}  // namespace raftbus
