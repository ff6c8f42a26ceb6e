// SPDX-License-Identifier: MPL-2.0
// format: numbers, sizes and times as text.

const [FRACTIONS, TENTHS, WHOLE] = [2, 1, 0].map(maximumFractionDigits => new Intl.NumberFormat("en", { maximumFractionDigits }));

/** @param {number | null | undefined} number */
const figure = number => number == null ? "–" : (number < 10 ? FRACTIONS : number < 100 ? TENTHS : WHOLE).format(number);
/** @type {(count: number, noun: string) => string} */
const plural = (count, noun) => `${figure(count)} ${noun}${count === 1 ? "" : "s"}`;
/** @type {(text: string, length: number) => string} */
const shortened = (text, length) => text.length > length ? `${text.slice(0, length)}…` : text;

/** @param {number} number */
const compactText = number =>
  number >= 1e9 ? `${figure(number / 1e9)}G` : number >= 1e6 ? `${figure(number / 1e6)}M` : number >= 1e4 ? `${figure(number / 1e3)}k` : figure(number);

/** @param {number} bytes */
const sizePower = bytes => Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
/** @param {number} bytes */
const sizeText = bytes => `${figure(bytes / 1024 ** sizePower(bytes))} ${["B", "KiB", "MiB", "GiB", "TiB"][sizePower(bytes)]}`;

/**
 * Returns the two greatest units, such as "2h 5m".
 * @param {number} ms
 */
function durationText(ms) {
  const s = Math.ceil(ms / 1000), parts = [s / 86_400, s / 3600 % 24, s / 60 % 60, s % 60].map(Math.floor);
  const first = parts.findIndex(part => part > 0);
  return first < 0 ? "0s" : parts.map((part, i) => part && i <= first + 1 ? part + "dhms"[i] : "").filter(Boolean).join(" ");
}

/** @param {number} ms Since 1970. */
const clockText = ms => new Date(ms).toTimeString().slice(0, 8);

/** @param {number} us Since 1970, or since a simulated run began. */
const timeText = us => us < 1e13 ? `${(us / 1e6).toFixed(3)} s` : `${clockText(us / 1e3)}.${String(Math.floor(us / 1e3)).slice(-3)}`;

/**
 * Returns an element that counts down by itself.
 * @param {number} ms
 */
const countdown = ms => html("span", { "data-until": Date.now() + ms }, durationText(ms));
setInterval(() => {
  for (const element of document.querySelectorAll("[data-until]"))
    patch(element, durationText(Math.max(0, Number(element.getAttribute("data-until")) - Date.now())));
}, 1000);

/**
 * Returns "worker.py[812]", or an empty text for a client without a name.
 * @param {ClientRow} row
 */
const programText = ({ program, pid }) => `${program ?? ""}${pid ? `[${pid}]` : ""}`;
