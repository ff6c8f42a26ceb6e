// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/yaml_file.hpp"

#include <fmt/format.h>
#include <yaml.h>

#include <algorithm>
#include <span>

#include "base/program/failure.hpp"
#include "base/program/files.hpp"

namespace raftbus::etcd::member {
namespace {

// Aliases can repeat a part of the file any number of times, so the limit also applies to the
// result.
constexpr std::size_t kYamlBytesMax = 64 << 10;
constexpr int kYamlMergesMax = 100;  // A mapping can merge itself.

// Owns the first document of a file.
class YamlDocument {
public:
    YamlDocument(std::string path, const std::string& text) : path_(std::move(path)) {
        yaml_parser_t parser;
        if (yaml_parser_initialize(&parser) == 0) throw std::bad_alloc();
        yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                                     text.size());
        const bool loaded = yaml_parser_load(&parser, &document_) != 0;
        const std::string problem = parser.problem != nullptr ? parser.problem : "it is not YAML";
        const yaml_mark_t place = parser.problem_mark;
        yaml_parser_delete(&parser);
        if (!loaded) fail(place, problem);
    }
    YamlDocument(YamlDocument&&) = delete;
    ~YamlDocument() { yaml_document_delete(&document_); }

    std::vector<YamlEntry> entries() {
        std::vector<YamlEntry> all;
        if (const yaml_node_t* root = yaml_document_get_root_node(&document_)) add(*root, "", all);
        return all;
    }

private:
    [[noreturn]] void fail(const yaml_mark_t& place, const std::string& problem) const {
        throw Failure(Exit::refused, fmt::format("{}, line {}: {}", path_, place.line + 1, problem),
                      "the file must be YAML with lines such as data-dir: /var/lib/etcd");
    }

    const yaml_node_t& node(int id) { return *yaml_document_get_node(&document_, id); }

    void add(const yaml_node_t& mapping, const std::string& section, std::vector<YamlEntry>& all) {
        if (mapping.type != YAML_MAPPING_NODE)
            fail(mapping.start_mark, "expected keys with values");
        const auto& pairs = mapping.data.mapping.pairs;
        for (const yaml_node_pair_t& pair : std::span(pairs.start, pairs.top)) {
            const yaml_node_t &key = node(pair.key), &value = node(pair.value);
            const std::string name = scalar(key);
            if (name.empty()) fail(key.start_mark, "expected the name of a flag");
            if (name == "<<")
                merge(value, section, all);
            else if (value.type == YAML_MAPPING_NODE && section.empty())
                add(value, name, all);
            else
                all.push_back(
                    {section, name, text_of(value), key.start_mark.line + 1, is_quoted(value)});
        }
    }

    // In a list of mappings, the first one takes precedence, so it is added last.
    void merge(const yaml_node_t& value, const std::string& section, std::vector<YamlEntry>& all) {
        if (++merges_ > kYamlMergesMax) fail(value.start_mark, "the file has too many merges (<<)");
        if (value.type != YAML_SEQUENCE_NODE) return add(value, section, all);
        const auto& items = value.data.sequence.items;
        for (const int* item = items.top; item != items.start; --item)
            merge(node(item[-1]), section, all);
    }

    static bool is_quoted(const yaml_node_t& value) {
        return value.type == YAML_SCALAR_NODE && value.data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    }

    std::string text_of(const yaml_node_t& value) {
        if (value.type != YAML_SEQUENCE_NODE) return scalar(value);
        std::string list;
        const auto& items = value.data.sequence.items;
        for (const int item : std::span(items.start, items.top))
            list += (list.empty() ? "" : ",") + scalar(node(item));
        return list;
    }

    std::string scalar(const yaml_node_t& value) {
        if (value.type != YAML_SCALAR_NODE) fail(value.start_mark, "expected a single value");
        const auto& content = value.data.scalar;
        std::string text(reinterpret_cast<const char*>(content.value), content.length);
        bytes_ += text.size() + 1;
        if (bytes_ > 2 * kYamlBytesMax) fail(value.start_mark, "aliases make the file too large");
        if (text.contains('\0')) fail(value.start_mark, "a value has a zero byte");
        const bool is_null = text == "~" || text == "null" || text == "Null" || text == "NULL";
        if (is_null && content.style == YAML_PLAIN_SCALAR_STYLE) text.clear();
        return text;
    }

    const std::string path_;
    yaml_document_t document_{};
    std::size_t bytes_ = 0;  // The size of all scalars that were read.
    int merges_ = 0;
};

}  // namespace

std::vector<YamlEntry> read_yaml_file(const std::string& path) {
    const std::string text = read_file(path, "the configuration", kYamlBytesMax);
    if (text.size() > kYamlBytesMax)
        throw Failure(Exit::refused, fmt::format("{} exceeds {} KiB", path, kYamlBytesMax >> 10),
                      "check the path of --config-file");
    return YamlDocument(path, text).entries();
}

}  // namespace raftbus::etcd::member
