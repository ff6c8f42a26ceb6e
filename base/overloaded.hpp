// SPDX-License-Identifier: MPL-2.0
// overloaded: builds a visitor for std::visit from one function for each group of alternatives.
#pragma once

#include <concepts>
#include <type_traits>

namespace raftbus {

template <class... Functions>
struct Overloaded : Functions... {
    using Functions::operator()...;
};

// Unlike a plain `auto` parameter, this one does not accept an alternative that is added later.
template <class T, class... Types>
concept OneOf = (std::same_as<std::remove_const_t<T>, Types> || ...);

}  // namespace raftbus
