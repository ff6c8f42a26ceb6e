// SPDX-License-Identifier: MPL-2.0
// bytes: keys and values as text that a user can read and type.
//
// A key is handled as its label, which determines its bytes: ‹ff› stands for a byte that is
// invisible or not UTF-8, and for each byte of a "‹" that would otherwise begin such an escape.
// Labels are displayed and appear in addresses. An input field never contains one: its text is literal.

const ESCAPE = /‹([0-9a-f]{2})›/g;
/** In a text with one character for each byte: a possible UTF-8 sequence, or another byte that is not printable ASCII. */
const SPECIAL_BYTES = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]/g;
/**
 * An input field cannot hold a line break or a byte that is not UTF-8, so a prefilled field has this code plus the byte.
 * The sum is an unpaired surrogate, which the browser draws as a placeholder, and which no keyboard produces.
 */
const PLACEHOLDER_BASE = 0xdc00;

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @param {Bytes} data */
const bytesOf = data => typeof data === "string" ? new TextEncoder().encode(data) : Uint8Array.from(atob(data.base64), c => c.charCodeAt(0));
/**
 * Returns one character for each byte.
 * @param {Bytes} data
 */
const binaryOf = data => Array.from(bytesOf(data), byte => String.fromCharCode(byte)).join("");
/** @param {Bytes} data */
const byteCount = data => typeof data === "string" ? bytesOf(data).length : Math.floor(data.base64.replace(/==?$/, "").length * 3 / 4);
/** @param {number} byte */
const hexDigits = byte => byte.toString(16).padStart(2, "0");

/**
 * @param {string} binary One character for each byte.
 * @returns {Bytes}
 */
function fromBinary(binary) {
  const data = { base64: btoa(binary) };
  try {
    return UTF8.decode(bytesOf(data));
  } catch {
    return data;
  }
}

/**
 * Returns the character that a match of SPECIAL_BYTES encodes, or null for a control byte or invalid UTF-8.
 * @param {string} sequence
 */
function characterOf(sequence) {
  const text = sequence.length > 1 ? fromBinary(sequence) : null;
  return typeof text === "string" ? text : null;
}

/** @param {Bytes} data */
const escapedOf = data => binaryOf(data).replace(SPECIAL_BYTES, (sequence, at, binary) => {
  const text = characterOf(sequence), mimicsEscape = text === "‹" && /^[0-9a-f]{2}\xe2\x80\xba/.test(binary.slice(at + 3, at + 8));
  const visible = text !== null && !/[\p{C}\p{Z}]/u.test(text) && !mimicsEscape;
  return visible ? text : Array.from(sequence, c => `‹${hexDigits(c.charCodeAt(0))}›`).join("");
});

/**
 * A space is visible only between two other characters of a name.
 * @param {Bytes} data
 */
const labelOf = data => escapedOf(data).replace(/(?<=^|[/ ]) | (?=$|[/ ])/g, "‹20›");

/**
 * The reverse of labelOf().
 * @param {string} label
 */
const keyOf = label => fromBinary(label.split(ESCAPE).map((part, i) => i % 2 ? String.fromCharCode(parseInt(part, 16)) : binaryOf(part)).join(""));

/**
 * Returns the text with which an input field is prefilled.
 * @param {string} label
 */
const fieldTextOf = label => binaryOf(keyOf(label)).replace(SPECIAL_BYTES, sequence =>
  characterOf(sequence) ?? Array.from(sequence, c => String.fromCharCode(PLACEHOLDER_BASE + c.charCodeAt(0))).join(""));
/**
 * The reverse of fieldTextOf(). Whatever the user has typed or pasted is literal.
 * @param {string} text
 */
const labelOfTyped = text => labelOf(fromBinary(text.split(/([\udc00-\udcff])/u)
  .map((part, i) => i % 2 ? String.fromCharCode(part.charCodeAt(0) - PLACEHOLDER_BASE) : binaryOf(part)).join("")));
/**
 * Returns the label up to its last "/".
 * @param {string} label
 */
const folderOf = label => label.slice(0, label.lastIndexOf("/") + 1);

/**
 * Returns the first characters of a string, or the first bytes of binary data.
 * @type {(data: Bytes, length: number) => Bytes}
 */
const startOf = (data, length) => typeof data !== "string" ? { base64: data.base64.slice(0, 4 * Math.floor(length / 3)) } :
  data.slice(0, data[length - 1] === "\r" ? length + 1 : length);

/** @param {Bytes} data */
const usesCrlf = data => typeof data === "string" && data.includes("\r\n") && !/\r(?!\n)|(?<!\r)\n/.test(data);
/**
 * A text area turns each line ending into a line feed. That is reversible only if all lines end alike.
 * @param {Bytes} data
 */
const isText = data => typeof data === "string" && !/[^\P{Cc}\t\n\r]/u.test(data) && (!data.includes("\r") || usesCrlf(data));

/**
 * Returns the text within binary data. A dot replaces each byte that is invisible or not UTF-8, so the result does not determine the bytes.
 * @param {Bytes} data
 */
const readableOf = data => escapedOf(data).replace(ESCAPE, "·");
/**
 * Returns whether binary data contains something like a word. Otherwise its byte values are more useful than its text.
 * @param {Bytes} data
 */
const hasWords = data => /[\p{L}\p{N}]{2}/u.test(readableOf(data));
/** @param {Bytes} data */
const previewOf = data => isText(data) ? String(data) : hasWords(data) ? readableOf(data) : escapedOf(data);

/** @param {Bytes} data */
function isJson(data) {
  try {
    JSON.parse(isText(data) ? String(data) : "");
    return true;
  } catch {
    return false;
  }
}

/**
 * Lays out JSON token by token, because parsing would round large numbers. White space at the end is kept.
 * @param {string} text
 * @param {boolean} indented Otherwise all white space between tokens is removed.
 */
function layOutJson(text, indented) {
  let depth = 0;
  const line = (/** @type {number} */ change) => indented ? "\n" + "  ".repeat(Math.min(depth += change, 20)) : "";
  return text.trimEnd().replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\s+|\{\s*\}|\[\s*\]|[{}[\],:]/g, token =>
    token === "{" || token === "[" ? token + line(1) : token === "}" || token === "]" ? line(-1) + token :
      token === "," ? token + line(0) : token === ":" && indented ? ": " : token.trim()) + endOf(text);
}

/**
 * Returns the white space at the end.
 * @param {string} text
 */
const endOf = text => text.slice(text.trimEnd().length);
/** @param {Bytes} data */
const isCompactJson = data => isJson(data) && layOutJson(String(data), false) === data;
/** @param {Bytes} data */
const isJsonDocument = data => /^[[{]/.test(String(data)) && isJson(data);

/** A text area blocks the browser for about 30 ms per 1,000 lines. */
const EDITABLE_LINES_MAX = 10_000;
/** @param {string} text */
const hasTooManyLines = text => text.split("\n", EDITABLE_LINES_MAX + 1).length > EDITABLE_LINES_MAX;

/** @typedef {"Text" | "JSON" | "Hex"} ValueForm */

/**
 * Returns the form that shows the value best, among those in which an edit changes no other byte.
 * @param {Bytes} data
 * @returns {ValueForm}
 */
function formOf(data) {
  if (!isText(data)) return "Hex";
  return isJsonDocument(data) && layOutJson(String(data), true) === data ? "JSON" : "Text";
}

/**
 * @param {Bytes} data
 * @param {ValueForm} form
 */
function textOf(data, form) {
  if (form === "Hex") return Array.from(bytesOf(data), (byte, i) => (i % 16 ? " " : i ? "\n" : "") + hexDigits(byte)).join("");
  if (!isText(data)) throw new Error("This value is not plain text, so only Hex can show all of it.");
  const text = String(data).replaceAll("\r\n", "\n");
  if (form === "Text" || text === "") return text;
  if (!isJson(data)) throw new Error("This value is not valid JSON.");
  return layOutJson(text, true);
}

/**
 * Returns the bytes that a text in this form shows.
 * @param {string} text
 * @param {ValueForm} form
 * @param {boolean} crlf Whether the lines end with CRLF.
 */
function dataOf(text, form, crlf) {
  if (form !== "Hex") return crlf ? text.replaceAll("\n", "\r\n") : text;
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error("Hex needs two digits for each byte, such as 00 ff.");
  return fromBinary(digits.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16))));
}
