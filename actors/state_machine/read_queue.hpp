// SPDX-License-Identifier: MPL-2.0
// read_queue: answers reads, and holds those that wait for an index, a turn or the disk.
//
// Owns: the waiting reads, and how long one read may delay everything else. Sends: StateRead
// (gateway). Must not know: how a query is evaluated, how entries are applied.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/state_machine/held_reads.hpp"
#include "actors/state_machine/history/history_searcher.hpp"
#include "actors/state_machine/lookups/key_reader.hpp"
#include "actors/state_machine/pacer.hpp"
#include "actors/state_machine/queries.hpp"
#include "actors/state_machine/read_answers.hpp"
#include "actors/state_machine/value_reader.hpp"

namespace raftbus {

class ReadQueue {
public:
    // All references must outlive the queue.
    ReadQueue(Context& context, StateJobs& jobs, KvReading& state, Pacer& pacer,
              ValueReader& reader, Queries& queries)
        : context_(context),
          state_(state),
          key_reader_(jobs, lookups_, state_job::kReadLookups, kLoadedBytesMax),
          pacer_(pacer),
          reader_(reader),
          queries_(queries),
          searcher_(jobs, state) {}

    // The next two methods stop at the first damage in the state, and return its description;
    // otherwise they return an empty string.
    // Answers the read or holds it. `at_one_index` is false while the state must not be shown.
    [[nodiscard]] std::string add(const ReadState& read, const Envelope& envelope,
                                  bool at_one_index);
    // Answers the reads that are due, as far as the burst allows. The state must be at one index.
    [[nodiscard]] std::string answer_due();

    // Holds a read without an index until recovered() is called. Call answer_due() after that.
    void await_recovery(const ReadState& read, const Envelope& envelope) {
        held_.add({envelope, read}, ReadWait::recovery);
    }
    void recovered();

    // Frees the place of a read for which no client waits, whatever the read itself waits for.
    void drop(ReadNumber number);
    bool awaits_disk() const;
    // Keeps the revisions of the pages that wait for a long deletion, which can outlast any pin.
    void renew_pins();
    // Discards what was found in the history of a state that has been replaced.
    void forget_searches();
    // Paused readers start no jobs, so that their tokens run out.
    void pause_readers(bool paused);
    std::uint64_t keys_loaded() const { return key_reader_.loaded(); }

    // These two methods answer without data, because the state is damaged.
    void refuse(const ReadState& read, const Envelope& envelope);
    void refuse_all();

    void tombstones_skipped() { awaits_skip_ = false; }
    void end_burst() { answered_bytes_ = 0; }
    std::size_t size() const { return held_.size(); }

private:
    // The keys of at most this many reads are loaded at a time, because each job's end looks at all
    // of them.
    static constexpr std::size_t kLoadingReadsMax = 256;
    // The keys of one read are loaded until their values reach this size.
    static constexpr std::uint64_t kLoadedBytesMax = 1 << 20;
    // A read loses its loaded keys while it waits for something else. After this many loads, it
    // reads them on the main thread, so that it cannot alternate between two waits forever.
    static constexpr std::uint32_t kLoadsMax = 8;

    bool may_answer() const;
    bool key_reader_full() const;
    const HeldRead* first_due(ReadWait wait) const;
    void answer_long_read();
    void answer_due(ReadWait wait);
    void search_history();
    void hold(HeldRead read, ReadWait wait);
    void answer_or_hold(const ReadState& read, const Envelope& envelope, ReadStops stops = {},
                        std::span<const SharedSearch> searches = {},
                        const KeySet* loaded = nullptr);
    bool answer(const ReadState& read, const Envelope& envelope, ReadStops& stops,
                std::span<const SharedSearch> searches = {}, const KeySet* loaded = nullptr);
    ReadAnswers evaluate(const ReadState& read, std::span<const SharedSearch> searches);
    QueryResult result_of(const Query& query, SharedSearch& search, bool may_fetch);
    StateRead reply_to(const ReadState& read, std::vector<Answer> answers) const;
    void answer_all_with(const Answer& answer, const ReadState& read, const Envelope& envelope);
    void prefetch(std::span<const Query> queries);

    Context& context_;
    KvReading& state_;
    KeyLookups& lookups_ = state_.lookups();
    KeyReader key_reader_;
    Pacer& pacer_;
    ValueReader& reader_;
    Queries& queries_;
    HistorySearcher searcher_;
    HeldReads held_;
    bool awaits_skip_ = false;          // Long reads wait for the job that skips tombstones.
    std::uint64_t answered_bytes_ = 0;  // The size of the answers in this burst.
    std::string damage_;                // The damage that the current call has found.
};

}  // namespace raftbus
