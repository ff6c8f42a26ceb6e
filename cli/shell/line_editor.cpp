// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/line_editor.hpp"

#include <fmt/format.h>
#include <histedit.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>

#include "base/program/interrupt.hpp"
#include "cli/shell/typed_text.hpp"

namespace raftbus::cli {
namespace {

constexpr int kHistoryLines = 1000;

bool begins_character(char c) {
    return (static_cast<unsigned char>(c) & 0xC0) != 0x80;  // UTF-8
}

// Never ends inside a UTF-8 character.
std::string common_start(const std::vector<std::string>& words) {
    std::string common = words.front();
    for (const std::string& word : words) {
        const auto end =
            std::mismatch(common.begin(), common.end(), word.begin(), word.end()).first;
        std::size_t length = static_cast<std::size_t>(end - common.begin());
        while (length > 0 && ((length < common.size() && !begins_character(common[length])) ||
                              (length < word.size() && !begins_character(word[length]))))
            --length;
        common.resize(length);
    }
    return common;
}

LineEditor& owner_of(EditLine* editor) {
    void* owner = nullptr;
    el_get(editor, EL_CLIENTDATA, &owner);
    return *static_cast<LineEditor*>(owner);
}

}  // namespace

LineEditor::LineEditor(std::string history_file)
    : history_file_(std::move(history_file)),
      screen_(isatty(STDOUT_FILENO) != 0 ? stdout : stderr),
      history_(history_init()) {
    const TypingLocale locale;  // It decides which keys libedit binds as text.
    editor_ = el_init("raftbus", stdin, screen_, stderr);
    int edit_mode = 0;
    el_get(editor_, EL_EDITMODE, &edit_mode);
    edits_ = edit_mode != 0 && isatty(fileno(screen_)) != 0;
    HistEvent event;
    history(history_, &event, H_SETSIZE, kHistoryLines);
    history(history_, &event, H_SETUNIQUE, 1);
    if (!history_file_.empty()) {
        std::error_code ignored;
        std::filesystem::create_directories(std::filesystem::path(history_file_).parent_path(),
                                            ignored);
        history(history_, &event, H_LOAD, history_file_.c_str());
    }
    el_set(editor_, EL_CLIENTDATA, this);
    el_set(editor_, EL_PROMPT, &LineEditor::prompt_of);
    el_set(editor_, EL_EDITOR, "emacs");
    el_wset(editor_, EL_GETCFN, &LineEditor::next_character);
    el_set(editor_, EL_HIST, history, history_);
    // The wide form keeps the names where they are; the narrow one copies and never frees them.
    el_wset(editor_, EL_ADDFN, L"raftbus-complete", L"complete the word", &LineEditor::complete);
    el_set(editor_, EL_BIND, "^I", "raftbus-complete", nullptr);
    el_set(editor_, EL_BIND, "^R", "em-inc-search-prev", nullptr);
}
LineEditor::~LineEditor() {
    history_end(history_);
    el_end(editor_);
}

LineInput LineEditor::read(const std::string& prompt, Completer completer) {
    const TypingLocale locale;
    prompt_ = prompt;
    completer_ = std::move(completer);
    if (edits_) enter_editing_mode();

    int count = 0;
    const wchar_t* const typed = el_wgets(editor_, &count);
    std::wstring_view line(typed, typed == nullptr ? 0 : static_cast<std::size_t>(count));
    if (interrupt_pending() == 0 && (line.ends_with(L'\n') || line.ends_with(L'\r'))) {
        line.remove_suffix(1);
        std::string text = bytes_of_typed(line);
        // libedit's history would drop the bytes that are no text, and recall another line.
        if (is_locale_text(line)) remember(text);
        return text;
    }
    std::fputc('\n', screen_);
    std::fflush(screen_);
    undecoded_.clear();
    if (interrupt_pending() == 0) return EndOfInput{};
    if (interrupt_pending() != SIGINT) throw_if_interrupted();
    clear_interrupt();
    return InterruptedInput{};
}

// Reads one byte at a time, so that later input stays available to the next reader of the terminal.
std::optional<char> LineEditor::next_byte() {
    constexpr int kPollMs = 100;  // A signal just before the wait is noticed only after the wait.
    while (interrupt_pending() == 0) {
        keep_editing_mode();
        pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
        if (::poll(&input, 1, kPollMs) <= 0 || interrupt_pending() != 0) continue;
        char byte = 0;
        const ssize_t count = ::read(STDIN_FILENO, &byte, 1);
        if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
        if (count <= 0) break;
        if (byte != suspend_key_) return byte;
        suspend();
    }
    return std::nullopt;
}

void LineEditor::enter_editing_mode() {
    termios modes{};
    el_set(editor_, EL_PREP_TERM, 0);
    if (tcgetattr(STDIN_FILENO, &modes) != 0) return;
    const cc_t key = modes.c_cc[VSUSP];
    suspend_key_ = key == _POSIX_VDISABLE ? std::nullopt : std::optional(static_cast<char>(key));
    el_set(editor_, EL_PREP_TERM, 1);
    // The editor handles Ctrl-Z itself, because the terminal's driver would discard the unread
    // part of the line, and would stop the process in editing mode.
    if (tcgetattr(STDIN_FILENO, &modes) != 0) return;
    modes.c_cc[VSUSP] = _POSIX_VDISABLE;
    tcsetattr(STDIN_FILENO, TCSANOW, &modes);
}

// The terminal leaves editing mode while this process is stopped.
void LineEditor::keep_editing_mode() {
    termios modes{};
    if (!edits_ || tcgetattr(STDIN_FILENO, &modes) != 0 || (modes.c_lflag & ICANON) == 0) return;
    enter_editing_mode();
    std::fputc('\r', screen_);
    el_set(editor_, EL_REFRESH);
}

// Stops the job, as Ctrl-Z does. keep_editing_mode() shows the line again afterwards.
void LineEditor::suspend() {
    if (tcgetpgrp(STDIN_FILENO) != getpgrp()) return;  // The terminal does not control this job.
    el_set(editor_, EL_PREP_TERM, 0);
    ::kill(0, SIGTSTP);
    tcdrain(STDIN_FILENO);  // After `bg`, this call stops the job again until `fg`.
}

int LineEditor::next_character(EditLine* editor, wchar_t* character) {
    LineEditor& self = owner_of(editor);
    for (;;) {
        if (const std::optional<wchar_t> decoded = take_typed_character(self.undecoded_)) {
            *character = *decoded;
            return 1;
        }
        const std::optional<char> byte = self.next_byte();
        if (!byte) return 0;
        self.undecoded_ += *byte;
    }
}

// Saved at once: a terminal may be closed at any moment.
void LineEditor::remember(const std::string& line) {
    if (line.find_first_not_of(" \t") == std::string::npos) return;
    HistEvent event;
    history(history_, &event, H_ENTER, line.c_str());
    if (!history_file_.empty()) history(history_, &event, H_SAVE, history_file_.c_str());
}

char* LineEditor::prompt_of(EditLine* editor) {
    return owner_of(editor).prompt_.data();
}

// Inserts what all candidates have in common; if there is nothing to insert, lists them.
unsigned char LineEditor::complete(EditLine* editor, wint_t /*key*/) {
    const LineEditor& self = owner_of(editor);
    const LineInfoW* info = el_wline(editor);
    const std::string before = bytes_of_typed({info->buffer, info->cursor});
    std::size_t start = before.size();
    const auto candidates = self.completer_ ? self.completer_(before, start) : std::nullopt;
    if (!candidates) {
        el_winsertstr(editor, L"\t");
        return CC_REFRESH;
    }
    const std::vector<std::string>& words = *candidates;
    if (words.empty()) return CC_REFRESH_BEEP;
    std::string inserted = common_start(words);
    const std::size_t typed = before.size() - start;
    if (words.size() == 1) inserted += ' ';
    if (words.size() > 1 && inserted.size() <= typed) {
        std::fputc('\n', self.screen_);
        for (const std::string& word : words) fmt::print(self.screen_, "{}  ", word);
        std::fputc('\n', self.screen_);
        return CC_REDISPLAY;
    }
    el_deletestr(editor, static_cast<int>(typed_characters(before.substr(start)).size()));
    el_winsertstr(editor, typed_characters(inserted).c_str());
    return CC_REFRESH;
}

}  // namespace raftbus::cli
