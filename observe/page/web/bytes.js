// SPDX-License-Identifier: MPL-2.0
// bytes: keys and values as text that a user can read and type.
//
// A key is handled as its label, which determines its bytes: \xNN stands for a byte that is
// invisible or not UTF-8, and for a backslash that would otherwise begin such an escape.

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

/** @param {Bytes} data */
const labelOf = data => binaryOf(data).replace(
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]|\\(?=x[0-9a-f]{2})/g, sequence => {
    const text = fromBinary(sequence);
    const visible = typeof text === "string" && !/[\p{C}\p{Z}\\]/u.test(text);
    return visible ? text : Array.from(sequence, c => `\\x${hexDigits(c.charCodeAt(0))}`).join("");
  });

/**
 * The reverse of labelOf().
 * @param {string} label
 */
const keyOf = label => fromBinary(binaryOf(label).replace(/\\x([0-9a-f]{2})/g, (_, digits) => String.fromCharCode(parseInt(digits, 16))));
/**
 * Returns the label up to its last "/".
 * @param {string} label
 */
const folderOf = label => label.slice(0, label.lastIndexOf("/") + 1);

/**
 * A text area would turn a carriage return into a line feed, so such a value is no text.
 * @param {Bytes} data
 */
const isText = data => typeof data === "string" && !/[^\P{Cc}\t\n]/u.test(data);
/** @param {Bytes} data */
const previewOf = data => isText(data) ? String(data) : labelOf(data);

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
 * Lays out JSON token by token, because parsing would round large numbers.
 * @param {string} text
 * @param {boolean} indented Otherwise all white space between tokens is removed.
 */
function layOutJson(text, indented) {
  let depth = 0;
  const line = (/** @type {number} */ change) => indented ? "\n" + "  ".repeat(Math.min(depth += change, 20)) : "";
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\s+|\{\s*\}|\[\s*\]|[{}[\],:]/g, token =>
    token === "{" || token === "[" ? token + line(1) : token === "}" || token === "]" ? line(-1) + token :
      token === "," ? token + line(0) : token === ":" && indented ? ": " : token.trim());
}

/** @typedef {"Text" | "JSON" | "Hex"} ValueForm */

/**
 * Returns the form that shows the value best.
 * @param {Bytes} data
 * @returns {ValueForm}
 */
const formOf = data => !isText(data) ? "Hex" : /^\s*[[{]/.test(String(data)) && isJson(data) ? "JSON" : "Text";

/**
 * @param {Bytes} data
 * @param {ValueForm} form
 */
function textOf(data, form) {
  if (form === "Hex") return Array.from(bytesOf(data), (byte, i) => (i % 16 ? " " : i ? "\n" : "") + hexDigits(byte)).join("");
  if (!isText(data)) throw new Error("This value is not plain text, so only Hex can show all of it.");
  if (form === "Text" || data === "") return String(data);
  if (!isJson(data)) throw new Error("This value is not valid JSON.");
  return layOutJson(String(data), true);
}

/**
 * The reverse of textOf().
 * @param {string} text
 * @param {ValueForm} form
 */
function dataOf(text, form) {
  if (form !== "Hex") return text;
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error("Hex needs two digits for each byte, such as 00 ff.");
  return fromBinary(digits.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16))));
}
