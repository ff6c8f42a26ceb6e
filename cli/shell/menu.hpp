// SPDX-License-Identifier: MPL-2.0
// menu: the numbered menu of common commands.
#pragma once

#include "cli/shell/shell.hpp"

namespace raftbus::cli {

// Runs the choices that the shell reads. A choice may have its input on the same line. Returns true
// if the user has left only the menu, and false if the input has ended or the user has typed
// `exit`.
bool run_menu(Shell& shell);

}  // namespace raftbus::cli
