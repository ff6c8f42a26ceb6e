// SPDX-License-Identifier: MPL-2.0
// witnessed_files: the files of large values, of the audit and of the archive, as the state machine
// sees them while it is recorded or replayed.
#include "node/recording/data/witness.hpp"

namespace raftbus::recording {
namespace {

class WitnessedFiles final : public ValueFiles {
public:
    WitnessedFiles(Tape& tape, std::shared_ptr<ValueFiles> real)
        : witness_(tape), real_(std::move(real)) {}

    std::optional<ValuePlace> body_of(EntryId first) const override {
        return witness_.ask("files.body_of", [&] { return real_->body_of(first); }, first);
    }
    FileNumber newest_segment() const override {
        return witness_.ask("files.newest_segment", [&] { return real_->newest_segment(); });
    }
    FilePin pin(FileNumber file) const override {
        return one_pin("files.pin", [&] { return real_->pin(file); }, file);
    }
    FilePins pin_all() const override {
        return pins("files.pin_all", [&] { return real_->pin_all(); });
    }
    bool in_log(const ValueFile& file) const override {
        return witness_.ask("files.in_log", [&] { return real_->in_log(file); }, file.number);
    }
    void read(std::vector<ValueRead> reads) const override {
        std::vector<std::pair<ValuePlace, std::uint32_t>> places;
        for (const ValueRead& read : reads) places.emplace_back(read.ref.place, read.ref.size);
        const auto read_all = [&] {
            real_->read(reads);
            std::string bytes;
            for (const ValueRead& read : reads) bytes.append(read.into, read.ref.size);
            return bytes;
        };
        const std::string bytes = witness_.ask("files.read", read_all, places);
        if (real_) return;
        std::size_t at = 0;
        for (const ValueRead& read : reads) at += bytes.copy(read.into, read.ref.size, at);
    }
    FilePin write(std::string_view bytes, std::uint64_t besides) override {
        return one_pin("files.write", [&] { return real_->write(bytes, besides); }, bytes, besides);
    }
    FilePin adopt(const std::string& path, std::string_view bytes) override {
        return one_pin("files.adopt", [&] { return real_->adopt(path, bytes); }, path, bytes);
    }
    void sweep() override {
        witness_.tell("files.sweep", [&] { real_->sweep(); });
    }
    bool in_use() const override {
        return witness_.ask("files.in_use", [&] { return real_->in_use(); });
    }
    std::uint64_t bytes() const override {
        return witness_.ask("files.bytes", [&] { return real_->bytes(); });
    }
    std::uint64_t unpinned_bytes() const override {
        return witness_.ask("files.unpinned_bytes", [&] { return real_->unpinned_bytes(); });
    }
    std::uint64_t log_bytes() const override {
        return witness_.ask("files.log_bytes", [&] { return real_->log_bytes(); });
    }

private:
    // A replay makes pins of the numbers and sizes; they keep nothing alive.
    template <class... Arguments>
    FilePins pins(std::string_view call, const std::function<FilePins()>& real,
                  const Arguments&... arguments) const {
        FilePins found;
        const auto sizes = [&] {
            std::map<FileNumber, std::uint64_t> all;
            for (const auto& [number, file] : found = real()) all[number] = file->bytes;
            return all;
        };
        for (const auto& [number, bytes] : witness_.ask(call, sizes, arguments...))
            if (!real_) found[number] = FilePin(new ValueFile{number, bytes, false});
        return found;
    }
    template <class... Arguments>
    FilePin one_pin(std::string_view call, const std::function<FilePin()>& real,
                    const Arguments&... arguments) const {
        const auto none_or_one = [&] {
            const FilePin file = real();
            return file ? FilePins{{file->number, file}} : FilePins();
        };
        const FilePins found = pins(call, none_or_one, arguments...);
        return found.empty() ? nullptr : found.begin()->second;
    }

    const Witness witness_;
    const std::shared_ptr<ValueFiles> real_;
};

class WitnessedTrail final : public TrailFiles {
public:
    WitnessedTrail(Tape& tape, TrailFiles* real, std::string name)
        : witness_(tape), real_(real), name_(std::move(name)) {}

    const std::string& name() const override { return name_; }
    LogIndex through() const override {
        return witness_.ask(name_ + ".through", [&] { return real_->through(); });
    }
    Status append(const TrailPiece& piece, WallTime now) override {
        const auto real = [&] { return real_->append(piece, now); };
        return witness_.attempt(name_ + ".append", real, piece.first, piece.last,
                                std::string_view(piece.lines), piece.offset, piece.more, now);
    }
    Result<AuditRead> read(const ReadAudit& query) const override {
        const auto real = [&]() -> std::variant<AuditRead, std::string> {
            Result<AuditRead> page = real_->read(query);
            if (!page) return page.error().message;
            return std::move(*page);
        };
        const auto page = witness_.ask(name_ + ".read", real, query);
        if (const auto* why = std::get_if<std::string>(&page)) return Error{*why};
        return std::get<AuditRead>(page);
    }

private:
    const Witness witness_;
    TrailFiles* const real_;
    const std::string name_;
};

}  // namespace

std::shared_ptr<ValueFiles> witnessed_files(Tape& tape, std::shared_ptr<ValueFiles> real) {
    return std::make_shared<WitnessedFiles>(tape, std::move(real));
}

std::unique_ptr<TrailFiles> witnessed_trail(Tape& tape, TrailFiles* real, std::string name) {
    return std::make_unique<WitnessedTrail>(tape, real, std::move(name));
}

}  // namespace raftbus::recording
