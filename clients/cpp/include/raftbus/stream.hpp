// SPDX-License-Identifier: MPL-2.0
// stream: the items of a scan, or the changes of a watch, one after the other.
//
// Owns: the scan or watch, which ends with the stream. Must not know: where the elements come from.
#pragma once

#include <iterator>
#include <memory>
#include <optional>

#include "raftbus/call.hpp"

namespace raftbus {
inline namespace v1 {

template <class T>
class Stream {
public:
    // The library's side of a stream.
    struct Source {
        virtual ~Source() = default;
        virtual Call<std::optional<T>> next() = 0;
        virtual void cancel() = 0;
    };

    // Blocks in each step. A failure is the last element.
    class Iterator {
    public:
        using value_type = Outcome<T>;
        using difference_type = std::ptrdiff_t;

        explicit Iterator(Source& source) : source_(&source) { ++*this; }
        const Outcome<T>& operator*() const { return *current_; }
        bool operator==(std::default_sentinel_t) const { return !current_; }
        void operator++(int) { ++*this; }
        Iterator& operator++() {
            const bool failed = current_ && !current_->ok();
            current_.reset();
            if (failed) return *this;
            auto got = source_->next().wait();
            if (!got)
                current_.emplace(got.failure());
            else if (got.value())
                current_.emplace(std::move(*got.value()));
            return *this;
        }

    private:
        Source* source_;
        std::optional<Outcome<T>> current_;
    };

    explicit Stream(std::shared_ptr<Source> source) : source_(std::move(source)) {}
    Stream(Stream&&) noexcept = default;
    Stream& operator=(Stream&& other) noexcept {
        source_.swap(other.source_);  // `other` cancels the old one
        return *this;
    }
    ~Stream() { cancel(); }

    // The next element; nullopt after the last one of a scan, and after cancel(). It waits as long
    // as a watch has no change. After a failure, each further call gives that failure. Ask for one
    // element at a time, or they may come in another order.
    Call<std::optional<T>> next() const { return source_->next(); }

    // Ends the stream, and drops what is unread. Another thread may call it to end a wait.
    void cancel() const {
        if (source_) source_->cancel();
    }

    Iterator begin() const { return Iterator(*source_); }
    std::default_sentinel_t end() const { return {}; }

private:
    std::shared_ptr<Source> source_;
};

}  // namespace v1
}  // namespace raftbus
