// SPDX-License-Identifier: MPL-2.0
// rocksdb_load: fills, reads and counts a RocksDB database in one thread.
//
// Owns: the database. A measurement is printed in the form of `raftbus bench -o json`.
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Microseconds = std::chrono::duration<double, std::micro>;

void require(const rocksdb::Status& status) {
    if (!status.ok()) throw std::runtime_error(status.ToString());
}

std::unique_ptr<rocksdb::DB> open_database(const std::string& directory) {
    rocksdb::BlockBasedTableOptions table;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    table.block_cache = rocksdb::NewLRUCache(256 << 20);
    rocksdb::Options options;
    options.create_if_missing = true;
    options.compression = rocksdb::kLZ4Compression;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    rocksdb::DB* database = nullptr;
    require(rocksdb::DB::Open(options, directory, &database));
    return std::unique_ptr<rocksdb::DB>(database);
}

std::string key_of(std::uint64_t number) {
    const std::string digits = std::to_string(number);
    return "key" + std::string(13 - digits.size(), '0') + digits;
}

void print(std::vector<double> latencies, double per_second) {
    if (latencies.empty()) throw std::runtime_error("No operation completed in that time.");
    std::ranges::sort(latencies);
    const auto percentile = [&](std::size_t percent) {
        return latencies[(latencies.size() - 1) * percent / 100];
    };
    std::cout << R"({"per_second":)" << std::fixed << per_second << R"(,"latency_us":{"p50":)"
              << percentile(50) << R"(,"p90":)" << percentile(90) << R"(,"p99":)" << percentile(99)
              << R"(,"max":)" << latencies.back() << R"(},"errors":{}})" << '\n';
}

void fill(rocksdb::DB& database, std::uint64_t keys, std::size_t value_bytes) {
    std::mt19937_64 random(std::random_device{}());
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    std::string value(value_bytes, '\0');
    for (std::uint64_t number = 0; number < keys; ++number) {
        for (char& byte : value) byte = static_cast<char>(random());
        require(database.Put(options, key_of(number), value));
    }
    require(database.Flush({}));
}

// Returns the latency of each read.
std::vector<double> read_for(rocksdb::DB& database, std::uint64_t keys, std::chrono::seconds time) {
    std::mt19937_64 random(std::random_device{}());
    std::vector<double> latencies;
    std::string value;
    const Clock::time_point end = Clock::now() + time;
    for (Clock::time_point began = Clock::now(); began < end;) {
        require(database.Get({}, key_of(random() % keys), &value));
        const Clock::time_point now = Clock::now();
        latencies.push_back(Microseconds(now - began).count());
        began = now;
    }
    return latencies;
}

void count(rocksdb::DB& database, std::uint64_t keys) {
    const Clock::time_point began = Clock::now();
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> iterator(database.NewIterator(options));
    std::uint64_t found = 0;
    for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) ++found;
    require(iterator->status());
    if (found != keys) throw std::runtime_error("The database holds another number of keys.");
    print({Microseconds(Clock::now() - began).count()}, 0);
}

void run(const std::vector<std::string>& words) {
    const std::string work = words.empty() ? "" : words[0];
    if (work == "version") {
        std::cout << "RocksDB " << ROCKSDB_MAJOR << '.' << ROCKSDB_MINOR << '\n';
    } else if (work == "fill" && words.size() == 4) {
        fill(*open_database(words[1]), std::stoull(words[2]), std::stoull(words[3]));
    } else if (work == "count" && words.size() == 3) {
        count(*open_database(words[1]), std::stoull(words[2]));
    } else if (work == "get" && words.size() == 5) {
        const auto database = open_database(words[1]);
        const std::uint64_t keys = std::stoull(words[2]);
        const std::chrono::seconds time(std::stoi(words[3]));
        read_for(*database, keys, std::chrono::seconds(std::stoi(words[4])));
        const std::vector<double> latencies = read_for(*database, keys, time);
        print(latencies, static_cast<double>(latencies.size()) / static_cast<double>(time.count()));
    } else {
        throw std::runtime_error(
            "usage: version | fill DIRECTORY KEYS VALUE_BYTES | count DIRECTORY KEYS | "
            "get DIRECTORY KEYS SECONDS WARM_UP_SECONDS");
    }
}

}  // namespace

int main(int argc, char** argv) {
    try {
        run({argv + 1, argv + argc});
    } catch (const std::exception& error) {
        std::cerr << "rocksdb_load: " << error.what() << '\n';
        return 1;
    }
}
