// SPDX-License-Identifier: MPL-2.0
// feed: the queue between a scan or watch and the reader of its stream.
//
// Owns: the unread elements, and the stream's end. Must not know: where the elements come from.
#pragma once

#include <deque>

#include "clients/cpp/src/engine.hpp"

namespace raftbus::v1::detail {

class Producer : public Activity {
public:
    using Activity::Activity;
    // A reader waits, and the feed is empty.
    virtual void produce() = 0;
};

template <class T>
class Feed final : public Stream<T>::Source, public std::enable_shared_from_this<Feed<T>> {
public:
    using Next = Outcome<std::optional<T>>;
    using Reader = std::function<void(Next)>;

    explicit Feed(SharedEngine engine) : engine_(std::move(engine)) {}

    // ---- for the stream, on any thread

    Call<std::optional<T>> next() override {
        auto self = this->shared_from_this();
        const auto start = [self](Reader reader) {
            self->engine_->post([self, reader = std::move(reader)](Core* core) mutable {
                self->read(core != nullptr, std::move(reader));
            });
        };
        return Call<std::optional<T>>(start, [self] { return self->take(); });
    }

    void cancel() override {
        {
            const std::lock_guard lock(mutex_);
            unread_.clear();
            end_.emplace(std::optional<T>());
        }
        engine_->post([self = this->shared_from_this()](Core* core) {
            if (core == nullptr) return;
            if (const auto producer = self->producer.lock()) producer->stop({});
        });
    }

    // ---- for the producer, on the client's thread

    // Returns about how many bytes are unread.
    std::size_t push(T element) {
        std::unique_lock lock(mutex_);
        if (end_) return 0;
        const std::size_t bytes = bytes_ += size_of(element);
        unread_.push_back(std::move(element));
        lock.unlock();
        serve();
        return bytes;
    }

    // Readers get it after the unread elements. nullopt: a regular end.
    void end(std::optional<Failure> why) {
        {
            const std::lock_guard lock(mutex_);
            if (!end_) end_.emplace(why ? Next(std::move(*why)) : Next(std::optional<T>()));
        }
        serve();
    }

    bool awaited() const { return !readers_.empty(); }

    std::weak_ptr<Producer> producer;

private:
    static std::size_t size_of(const KeyValue& item) {
        return sizeof item + item.key.size() + item.value.size();
    }
    static std::size_t size_of(const Change& change) {
        return sizeof change + change.key.size() + change.value.size() +
               (change.previous ? size_of(*change.previous) : 0);
    }
    static std::size_t size_of(const Page&) { return 0; }  // a scan fetches one page at a time
    static std::size_t size_of(const VersionedKey& key) { return size_of(key.item); }
    static std::size_t size_of(const VersionedChange& versioned) {
        return size_of(versioned.change) + (versioned.previous ? size_of(*versioned.previous) : 0);
    }
    static std::size_t size_of(const VersionedPage&) { return 0; }

    std::optional<Next> take() {
        const std::lock_guard lock(mutex_);
        if (unread_.empty()) return end_;
        bytes_ -= size_of(unread_.front());
        Next next(std::move(unread_.front()));
        unread_.pop_front();
        return next;
    }

    void read(bool open, Reader reader) {
        if (auto next = take()) return reader(std::move(*next));
        if (!open) return reader(closed_failure());
        readers_.push_back(std::move(reader));
        if (const auto source = producer.lock()) source->produce();
    }

    void serve() {
        while (!readers_.empty()) {
            auto next = take();
            if (!next) return;
            const Reader reader = std::move(readers_.front());
            readers_.pop_front();
            reader(std::move(*next));
        }
    }

    const SharedEngine engine_;
    std::deque<Reader> readers_;  // that wait; only the client's thread uses it
    std::mutex mutex_;            // for the following
    std::deque<T> unread_;
    std::size_t bytes_ = 0;
    std::optional<Next> end_;
};

}  // namespace raftbus::v1::detail
