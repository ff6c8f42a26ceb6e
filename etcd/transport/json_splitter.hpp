// SPDX-License-Identifier: MPL-2.0
// json_splitter: finds the ends of the JSON objects that follow each other in a request's body.
#pragma once

#include <string>
#include <string_view>

namespace raftbus::etcd {

class JsonSplitter {
public:
    // Consumes bytes up to the end of the next object, and returns true if that object is complete.
    // The caller must then call clear(). Anything other than an object is left for the parser to
    // reject.
    bool consume(std::string_view& bytes) {
        while (!bytes.empty()) {
            const char c = bytes.front();
            bytes.remove_prefix(1);
            if (text_.empty() && std::string_view(" \t\r\n").contains(c)) continue;
            text_ += c;
            if (in_string_) {
                in_string_ = escaped_ || c != '"';
                escaped_ = !escaped_ && c == '\\';
            } else if (c == '"') {
                in_string_ = true;
            } else if (c == '{') {
                ++depth_;
            } else if (c == '}' && --depth_ <= 0) {
                return true;
            }
        }
        return false;
    }
    // The current object, as far as it was consumed.
    const std::string& text() const { return text_; }
    void clear() {
        std::string().swap(text_);
        depth_ = 0;
        in_string_ = escaped_ = false;
    }

private:
    std::string text_;
    int depth_ = 0;
    bool in_string_ = false, escaped_ = false;
};

}  // namespace raftbus::etcd
