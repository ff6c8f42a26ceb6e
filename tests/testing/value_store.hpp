// SPDX-License-Identifier: MPL-2.0
// value_store: a real log and a real state in one data directory, with small files, in which values
// of a hundred bytes are large.
#pragma once

#include <filesystem>
#include <fstream>

#include "messages/raft/versions.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "storage/startup.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus::testing {

inline std::string large(char letter, std::size_t bytes = 1'000) {
    return std::string(bytes, letter);
}

class ValueStore {
public:
    static constexpr std::uint64_t kSegmentBytes = 16 << 10;
    static constexpr std::size_t kOpenFilesMax = 2;

    explicit ValueStore(std::uint32_t version = kKnowsLeases) {
        open();
        Configuration configuration =
            configuration_of({{NodeId(1), true, "tcp://127.0.0.1:1", ""}});
        configuration.version = version;
        Batch batch = no_op_batch(LogIndex(1), Term(1));
        batch.header.kind = BatchKind::config;
        batch.body = SharedBytes::own(encode_configuration(configuration));
        state->apply(append(batch), nullptr);
    }

    // As after a crash: applies again what was not flushed.
    void open() {
        state.reset();
        log.reset();
        disk.reset();
        disk = std::move(open_posix_disk(path()).value());
        KvRocksdbOptions of_state;
        of_state.layers = layers;
        of_state.layers.values = options;
        of_state.values =
            std::make_shared<ValueFiles>(open_posix_value_disk(path(), disk.get(), kOpenFilesMax),
                                         kSegmentBytes, options.threshold);
        log =
            std::move(Log::open(*disk, {.segment_bytes = kSegmentBytes, .values = of_state.values},
                                kCommandPolicy)
                          .value());
        state = std::move(KvRocksdb::open(path() + "/state", of_state).value());
        CHECK(bring_together(*log, *state).ok());
        for (const Batch& batch : log->read(state->applied().index.next(), UINT64_MAX))
            state->apply(batch, nullptr);
    }

    Batch append(const Batch& batch) {
        CHECK(log->stage(batch.header.first, {batch}));
        log->sync();
        return batch;
    }
    Batch logged(const std::vector<Command>& commands) {
        return append(batch_of(log->last().index.next(), log->last().term, commands));
    }
    CommandOutcome write(const Command& command) {
        std::vector<CommandOutcome> outcomes;
        state->apply(logged({command}), &outcomes);
        return outcomes.at(0);
    }
    // "-": there is none.
    std::string get(std::string_view key) {
        const auto item = state->get(key);
        return item ? std::string(item->value.view()) : "-";
    }

    // Afterwards nothing is in the log, and no file is left that nobody needs.
    void flush() {
        state->begin_flush()();
        CHECK(state->end_flush());
        log->compact(state->flushed().index, Log::Keep::nothing);
        values().files()->sweep();
    }
    // As when clients have been silent for a while. Null if there is nothing to collect.
    std::shared_ptr<Collection> begin_collection() {
        for (int second = 0; second < 3; ++second) values().tick();
        return values().begin_collection();
    }
    void collect() {
        for (flush(); const auto round = begin_collection(); flush()) {
            round->copy();
            CHECK(values().end_collection(*round));
        }
    }

    // Of a value that has left the log.
    std::string file_of(std::string_view key) {
        return path() + "/" + value_file_name(values().index().find(key)->place.file);
    }
    void rot(std::string_view key) {
        std::fstream file(file_of(key), std::ios::in | std::ios::out | std::ios::binary);
        file.seekp(values().index().find(key)->place.offset).put('?');
    }
    std::uint64_t file_bytes() const {
        std::uint64_t bytes = 0;
        for (const auto& file : std::filesystem::directory_iterator(path()))
            if (file.path().filename().string().starts_with("val-")) bytes += file.file_size();
        return bytes;
    }
    LargeValues& values() { return state->values(); }
    std::string path() const { return directory.path(); }

    TempDirectory directory;
    KvLayersOptions layers;  // Like `options`, this takes effect with the next open().
    LargeValueOptions options{.threshold = 100, .cache_bytes = 0, .file_bytes = 4'000};
    std::unique_ptr<Disk> disk;
    std::unique_ptr<Log> log;
    std::unique_ptr<KvState> state;
};

}  // namespace raftbus::testing
