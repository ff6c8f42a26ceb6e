// SPDX-License-Identifier: MPL-2.0
// dialogs: notices, errors, and the question before a destructive action.

let noticeTimer = 0;
/** @param {string} text */
function notice(text) {
  show("notice", text);
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(show, 8_000, "notice");
}

/** @param {unknown} error */
const messageOf = error => error instanceof Error ? error.message : String(error);
/** @param {unknown} error */
const wasCancelled = error => error instanceof DOMException && error.name === "AbortError";
/** @param {unknown} error */
const problem = error => html("p", { class: "banner down", role: "alert" }, messageOf(error));

/**
 * Returns an event handler that shows what `action` throws.
 * @param {(event: any) => unknown} action
 */
const guarded = action => async (/** @type {Event | undefined} */ event) => {
  event?.preventDefault();
  try {
    await action(event);
  } catch (error) {
    if (!wasCancelled(error)) notice(messageOf(error));
  }
};

/**
 * Asks the user, and resolves to true if the user confirms.
 * @param {string} question
 * @param {string} verb The label of the confirming button.
 * @param {Child[]} consequences
 * @returns {Promise<boolean>}
 */
function confirmed(question, verb, consequences, destructive = true) {
  const dialog = /** @type {HTMLDialogElement} */ ($("compare"));
  show("question", question);
  $("consequences").replaceChildren(...consequences.map(each => typeof each === "string" ? html("p", {}, each) : each));
  show("confirm", verb);
  $("confirm").className = destructive ? "primary danger" : "primary";
  $("confirm").onclick = () => dialog.close("yes");
  $("cancel").onclick = () => dialog.close();
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise(resolve => { dialog.onclose = () => resolve(dialog.returnValue === "yes"); });
}
