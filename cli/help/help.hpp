// SPDX-License-Identifier: MPL-2.0
// help: the program's help texts, all made from the table of verbs.
#pragma once

#include <string>

#include "cli/verb.hpp"

namespace raftbus::cli {

// These texts are wrapped to the width of a terminal. If the overview is higher than the terminal,
// a summary replaces it; a command's page then only names the common options, or only lists the
// subcommands if they have pages of their own.
std::string overview(const Output& output);
std::string help_for(const Verb& verb, const Output& output);
std::string help_for(const Verb& verb, const Subcommand& subcommand, const Output& output);
// The verb's three examples.
std::string cheat_sheet(const Verb& verb);

// The same texts as manual pages, in roff: raftbus(1), and raftbus-VERB(1).
std::string manual_overview();
std::string manual_for(const Verb& verb);

}  // namespace raftbus::cli
