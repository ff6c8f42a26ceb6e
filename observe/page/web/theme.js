// SPDX-License-Identifier: MPL-2.0
// theme: light or dark. The page follows the system, unless the user has chosen the opposite theme.

const SYSTEM_IS_DARK = matchMedia("(prefers-color-scheme: dark)");

function applyTheme() {
  document.documentElement.classList.toggle("dark", localStorage.theme ? localStorage.theme === "dark" : SYSTEM_IS_DARK.matches);
}

$("theme").onclick = () => {
  const dark = !document.documentElement.classList.contains("dark");
  if (dark === SYSTEM_IS_DARK.matches) localStorage.removeItem("theme");
  else localStorage.theme = dark ? "dark" : "light";
  applyTheme();
};
SYSTEM_IS_DARK.onchange = applyTheme;
applyTheme();
