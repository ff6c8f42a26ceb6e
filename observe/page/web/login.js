// SPDX-License-Identifier: MPL-2.0
// login: obtains the token of this tab, from a single-use link or from the user's key file.

const KEY_FILE_BYTES_MAX = 1 << 20;

/** Exchanges the ticket at the end of a link for a token. An address of a view is no ticket. */
async function redeemTicket() {
  const ticket = location.hash.slice(1);
  if (!ticket || ticket.startsWith("/")) return;
  history.replaceState(null, "", location.pathname + (sessionStorage.address ?? ""));
  sessionStorage.removeItem("address");
  sessionStorage.token = await post("enter", "", ticket).catch(() => sessionStorage.token ?? "");
}

/** Only tabs of this browser that show the same origin can use this channel. */
const otherTabs = new BroadcastChannel("token");

/** Lets in the further tabs that the user opens from this one. */
function shareToken() {
  otherTabs.onmessage = ({ data }) => {
    if (data.wanted) otherTabs.postMessage({ token: sessionStorage.token });
  };
}

/** Reloads the page if another tab has a token that the server accepts. */
function borrowToken() {
  otherTabs.onmessage = async ({ data: { token } }) => {
    if (!token || !await send("offer", {}, token).catch(() => null)) return;
    sessionStorage.token = token;
    location.reload();
  };
  otherTabs.postMessage({ wanted: true });
}

/**
 * Shows the login form, and resolves when the node has accepted a key file.
 * @param {string} reason
 */
function logIn(reason) {
  router.close("login");
  $("login").hidden = false;
  show("login-reason", ...reason ? [reason] : []);
  sessionStorage.clear();
  return new Promise(resolve => {
    const submit = async (/** @type {string} */ keyFile) => {
      try {
        sessionStorage.token = await post("login", keyFile);
        control("key-text").value = "";
        $("login").hidden = true;
        resolve(undefined);
      } catch (error) {
        show("login-reason", messageOf(error));
      }
    };
    $("login-form").onsubmit = guarded(() => submit(control("key-text").value));
    $("key-file").onchange = guarded(async () => {
      const file = control("key-file").files?.[0];
      control("key-file").value = "";
      if (file && file.size > KEY_FILE_BYTES_MAX) show("login-reason", `${file.name} is too large to be a key file.`);
      else if (file) await submit(await file.text());
    });
  });
}

/** Keeps only the view in the address. Its parameters name keys, which the next user of this tab must not see. */
const forgetPlace = () => history.replaceState(null, "", location.pathname + location.hash.split("?")[0]);

/** The reload removes the user's data from the page. */
async function logOut() {
  try {
    await send("logout", { method: "POST", body: "" });
  } finally {
    sessionStorage.clear();
    forgetPlace();
    location.reload();
  }
}

/**
 * Returns what the server offers to this tab, after a login if the server requires one.
 * @returns {Promise<Offer>}
 */
async function obtainOffer() {
  await redeemTicket();
  for (;;) {
    try {
      return await (await send("offer")).json();
    } catch (error) {
      if (refusedWith(error, 403)) borrowToken();
      if (!refusedWith(error, 401)) throw error;
    }
    if (sessionStorage.token) forgetPlace();
    await logIn(sessionStorage.token ? "Your session has ended. Log in again." : "");
  }
}
