// SPDX-License-Identifier: MPL-2.0
#include "base/program/ids.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <link.h>

#include <random>
#include <span>

namespace raftbus::inline program {

std::uint64_t draw_id() {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>(1, UINT64_MAX)(device);
}

const std::string& build_id() {
    constexpr std::size_t kNameBytes = sizeof ELF_NOTE_GNU, kShownBytes = 8;
    // The first object is the program itself. Its build id is among the notes of one segment.
    const auto find = [](dl_phdr_info* program, std::size_t, void* id) {
        for (const ElfW(Phdr) & part : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
            if (part.p_type != PT_NOTE) continue;
            const std::uintptr_t address = program->dlpi_addr + part.p_vaddr;
            // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
            const auto* at = reinterpret_cast<const unsigned char*>(address);
            for (const unsigned char* const end = at + part.p_memsz; at < end;) {
                const auto* note = reinterpret_cast<const ElfW(Nhdr)*>(at);
                at += sizeof *note + (note->n_namesz + 3) / 4 * std::size_t{4};
                if (note->n_type == NT_GNU_BUILD_ID && note->n_namesz == kNameBytes &&
                    note->n_descsz >= kShownBytes)
                    *static_cast<std::string*>(id) +=
                        fmt::format(" {:02x}", fmt::join(at, at + kShownBytes, ""));
                at += (note->n_descsz + 3) / 4 * std::size_t{4};
            }
        }
        return 1;
    };
    static const std::string id = [&] {
        std::string found = RAFTBUS_VERSION;
        dl_iterate_phdr(find, &found);
        return found;
    }();
    return id;
}

}  // namespace raftbus::inline program
