// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/run.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <ranges>
#include <thread>

#include "base/os/this_process.hpp"
#include "base/program/display.hpp"
#include "base/program/ids.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "cli/sim/listener.hpp"
#include "cli/sim/machine_guard.hpp"
#include "cli/sim/page.hpp"
#include "cli/sim/picture.hpp"
#include "cli/sim/replay.hpp"
#include "cli/sim/screen.hpp"
#include "cli/sim/summary.hpp"
#include "node/trace_file.hpp"
#include "observe/trace/diagram.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/filter.hpp"
#include "sim/faults/shrink.hpp"

namespace raftbus::cli {
namespace {

const std::string& recording_build() {
    static const std::string build = environment_variable(kSimCallerVariable).value_or(build_id());
    return build;
}

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::size_t kNewsShown = 6;
constexpr std::size_t kTriesMax = 200;    // to make a failure smaller
constexpr auto kFrame = 50ms;             // between two frames
constexpr Duration kRunSlice = 100ms;     // of virtual time, between two checks of the clock
constexpr Duration kFrameSliceMax = 10s;  // of virtual time, at most, between two frames

double seconds_since(Clock::time_point start) {
    return std::chrono::duration<double>(Clock::now() - start).count();
}

Colour colour_of_row(const std::string& row) {
    if (row.contains(" leader")) return Colour::green;
    if (row.contains(" down") || row.contains(" refuses")) return Colour::red;
    return Colour::none;
}

class SingleRun {
public:
    // `page` may be null.
    SingleRun(Session& session, const SimSettings& settings, SimPage* page)
        : session_(session),
          output_(session.output),
          settings_(settings),
          page_(page),
          filter_(observe::TraceFilter::from(session.options)),
          simulation_(listened()) {}

    Exit run() {
        if (drawn()) draw();
        while (!simulation_.done() && interrupt_pending() == 0) advance_a_frame();
        if (drawn()) draw();
        if (file_) file_->flush();
        print_diagram();
        const SimReport report = report_of(simulation_, seconds_since(start_));
        if (page_ && report.done)
            page_->end(simulation_.cluster(), simulation_.elapsed(), report.result);
        print(report);
        if (!report.done) throw_if_interrupted();
        return exit_of(report.result.ending);
    }

private:
    bool as_text() const { return output_.format == Format::text; }
    // True if the cluster is shown as a table that is redrawn in place.
    bool drawn() const {
        return output_.out_terminal && as_text() && !settings_.verbose && !settings_.trace;
    }

    sim::RunOptions listened() {
        if (drawn() || settings_.verbose || page_)
            listener_.news = [this](const SimNews& news) { on_news(news); };
        if (session_.options.given("write")) file_.emplace(session_.options.text("write"));
        if (file_)
            listener_.steps = [this](NodeId node, recording::Part part, std::string_view step) {
                file_->add_steps({node, part}, recording_build(), step);
            };
        if (settings_.trace || page_ || file_)
            listener_.messages = [this](const TraceEvent& event) { on_message(event); };
        sim::RunOptions run = settings_.run;
        run.observer = &listener_;
        return run;
    }

    void on_news(const SimNews& news) {
        if (page_) page_->on_news(news);
        if (settings_.verbose) {
            words() << news_line(news) << '\n';
        } else if (!news.detail) {
            news_.push_back(news);
            if (news_.size() > kNewsShown) news_.pop_front();
        }
    }

    void on_message(const TraceEvent& event) {
        if (page_) page_->on_message(event);
        if (file_) {
            TraceEvent kept = event;
            kept.wall = WallTime(time_of(event).count());  // the nodes' own clocks jump
            file_->add(kept);
        }
        if (!settings_.trace || !filter_.wants(event)) return;
        if (settings_.view == TraceView::diagram)
            for_diagram_.push_back(event);
        else if (output_.format == Format::json)
            output_.out << to_json(observe::event_record(event)) << '\n';
        else
            output_.out << observe::event_line(output_, event, message_time(event)) << '\n';
    }

    // Advances as far as the speed allows; without a speed, until the next frame is due.
    void advance_a_frame() {
        const Clock::time_point next = Clock::now() + kFrame;
        const Duration frame_end = simulation_.elapsed() + kFrameSliceMax;
        const auto goal = [&] {
            if (settings_.speed == 0) return frame_end;
            const double due = seconds_since(start_) * settings_.speed * 1e6;
            return std::min(frame_end, Duration(static_cast<std::int64_t>(due)));
        };
        while (!simulation_.done() && simulation_.elapsed() < goal() && Clock::now() < next)
            simulation_.advance(std::min(kRunSlice, goal() - simulation_.elapsed() + 1us));
        if (drawn()) draw();
        if (page_) page_->show(simulation_.cluster(), simulation_.elapsed());
        output_.out.flush();
        if (settings_.speed != 0) std::this_thread::sleep_until(next);
    }

    // Long lines are wrapped between words, because a number that lacks digits is a wrong number.
    void draw() {
        constexpr std::size_t kIndent = 11;  // The text of a news line begins in this column.
        const std::size_t columns = screen_.size().columns;
        std::vector<std::string> lines;
        const auto add = [&](const std::string& text, Colour colour) {
            for (const std::string& line :
                 wrapped_lines(text, columns, std::min(kIndent, columns / 4)))
                lines.push_back(output_.painted(line, colour));
        };
        add(fmt::format("seed {}   {} s   {}   {} messages", settings_.run.seed,
                        seconds_text(simulation_.elapsed()),
                        speed_text(simulation_.elapsed(), seconds_since(start_)),
                        grouped(simulation_.cluster().messages())),
            Colour::bold);
        for (const std::string& line :
             split(aligned(picture_of(simulation_.cluster(), output_.unicode), columns), '\n'))
            add(line, colour_of_row(line));
        for (const SimNews& news : news_) add(news_line(news), Colour::dim);
        screen_.draw(lines);
    }

    void print_diagram() const {
        if (settings_.trace && settings_.view == TraceView::diagram)
            output_.out << observe::draw_diagram(output_, for_diagram_, message_time);
    }

    void print(const SimReport& report) {
        Value::Map record = summary_record(report);
        if (report.done && report.result.failed()) {
            print_failure(report);
            if (const auto smaller = make_smaller(report)) {
                record.emplace_back("smaller", replay_command(*smaller));
                words() << "A smaller run that fails in the same way: " << replay_command(*smaller)
                        << '\n';
            }
        }
        std::string text = summary_text(output_, report);
        text.pop_back();
        print_record(output_, record, text);
    }

    // Where text goes: with JSON, stdout has only the record.
    std::ostream& words() const { return as_text() ? output_.out : output_.err; }

    void print_failure(const SimReport& report) const {
        const std::string cause =
            output_.painted(fmt::format("{} at {} s: {}", verdict_of(report),
                                        seconds_text(report.result.at), report.result.what),
                            Colour::red);
        words() << cause << '\n';
        if (!settings_.trace && !report.result.in_machine) {
            words() << "The last messages before it:\n" << last_messages(report.result.at);
            if (output_.rows > 0) words() << cause << '\n';  // The messages have scrolled it away.
        }
        words() << "To replay it: " << replay_command(settings_.run) << '\n' << std::flush;
    }

    // Replays the run, which failed at `failed_at`. Returns the last messages that pass the filter.
    std::string last_messages(Duration failed_at) const {
        constexpr std::size_t kShown = 30;
        constexpr Duration kTraced = 10s;  // Tracing a whole run would take too long.
        const bool as_diagram = settings_.view == TraceView::diagram;
        observe::TraceFilter filter = observe::TraceFilter::from(session_.options);
        std::deque<TraceEvent> last;
        SimListener listener;
        sim::RunOptions run = settings_.run;
        run.observer = &listener;
        sim::Simulation replay(run);
        if (failed_at > kTraced) replay.advance(failed_at - kTraced);
        listener.messages = [&](const TraceEvent& event) {
            if (event.kind != TraceKind::handled || !filter.wants(event)) return;
            if (as_diagram && event.node == event.other.node) return;
            last.push_back(event);
            if (last.size() > kShown) last.pop_front();
        };
        while (!replay.done()) replay.advance(1s);
        if (as_diagram)
            return observe::draw_diagram(output_, std::ranges::to<std::vector>(last), message_time);
        std::string text;
        for (const TraceEvent& event : last)
            text += observe::event_line(output_, event, message_time(event)) + "\n";
        return text;
    }

    // nullopt if it is not wanted, or nothing could be left out.
    std::optional<sim::RunOptions> make_smaller(const SimReport& report) const {
        if (!settings_.shrink || report.result.before_cluster) return std::nullopt;
        if (output_.out_terminal)
            output_.note("searching for a smaller run that fails in the same way …");
        sim::RunOptions run = settings_.run;
        if (run.machine) run.machine_alone.commands = 0;  // That part has passed.
        const sim::Shrunk shrunk =
            sim::shrink(run, report.result, kTriesMax, [] { return interrupt_pending() == 0; });
        if (replay_command(shrunk.options) == replay_command(run)) return std::nullopt;
        return shrunk.options;
    }

    Session& session_;
    const Output& output_;
    const SimSettings& settings_;
    SimPage* const page_;
    observe::TraceFilter filter_;
    std::deque<SimNews> news_;
    std::vector<TraceEvent> for_diagram_;
    std::optional<node::TraceWriter> file_;
    SimListener listener_;
    sim::Simulation simulation_;
    SimScreen screen_{output_.out};
    const Clock::time_point start_ = Clock::now();
};

}  // namespace

Exit play_seed(Session& session, const SimSettings& settings) {
    watch_interrupts(true);
    const MachineGuard guard(settings.run);
    if (!session.options.on("page")) return SingleRun(session, settings, nullptr).run();
    SimPage page;
    session.output.note("the run begins when you open " + page.link());
    for (; !page.is_open(); throw_if_interrupted()) std::this_thread::sleep_for(kFrame);
    const Exit exit = SingleRun(session, settings, &page).run();
    session.output.out.flush();
    session.output.note("the web UI stays available until Ctrl-C");
    while (interrupt_pending() == 0) std::this_thread::sleep_for(kFrame);
    return exit;
}

}  // namespace raftbus::cli
