// SPDX-License-Identifier: MPL-2.0
#include <iostream>
#include <raftbus/client.hpp>

int main() {
    const auto client = raftbus::Client::open().value();
    client.set("greeting", "hello").wait().value();
    std::cout << client.get("greeting").wait().value()->value << "\n";
}
