// SPDX-License-Identifier: MPL-2.0
// main: creates the views that the server's offer allows, and feeds them.

const clusterState = new ClusterState(), player = new Player(clusterState);
/** @type {Editor | null} */
let editor = null;

/**
 * @param {Offer} offer
 * @returns {Record<string, View>}
 */
function createViews(offer) {
  const browses = offer.mode === "client" || offer.mode === "login";
  clusterState.simulated = offer.mode === "sim";
  clusterState.servedByCommand = offer.mode === "client";
  show("mode", offer.user || (clusterState.simulated ? "simulated" : offer.writes ? "may write" : "read-only"));
  $("logout").hidden = offer.mode !== "login";
  $("no-request-keys").hidden = offer.mode !== "node";
  document.body.classList.toggle("read-only", !offer.writes);
  for (const unused of document.querySelectorAll(browses ? "#no-keys" : ".data")) unused.classList.add("absent");
  if (offer.writes) offerActions(clusterState, offer);
  if (offer.mode === "client") shareToken();
  if (clusterState.simulated) return { raft: player };
  const overview = new Overview(clusterState), explanation = { enter() {} };
  if (!browses) return { overview, keys: explanation, leases: explanation, raft: player };
  const permissions = new UserPermissions(offer.writes);
  editor = new Editor(permissions);
  return { overview, keys: new KeysView(permissions, editor), leases: new LeasesView(permissions, clusterState), raft: player };
}

/**
 * Returns whether the same user has logged in again to continue an unsaved edit. Meanwhile all views are hidden.
 * @param {string} user
 */
async function resumeSession(user) {
  if (!editor?.unsavedKeys().length) return false;
  $("stale").hidden = true;
  /** @type {HTMLDialogElement} */ ($("compare")).close();
  await logIn("Your session has ended. Log in again as the same user to keep your unsaved edits.");
  return (await obtainOffer()).user === user;
}

async function start() {
  const offer = await obtainOffer();
  if (offer.mode === "locked")
    throw new Error("This cluster requires authentication, and this port has no login. Run `raftbus page` to use your credential.");
  const views = createViews(offer);
  do {
    router.offer(views);
    try {
      await listen({ frames: (frames, samples) => clusterState.add(frames, samples), trouble: reason => clusterState.fail(reason) });
    } catch (error) {
      if (!refusedWith(error, 401)) return clusterState.fail(messageOf(error));
    }
  } while (await resumeSession(offer.user));
  editor?.discardAll();
  forgetPlace();
  location.reload();  // The next user must not see this user's data.
}

async function askAndLogOut() {
  const keys = editor?.unsavedKeys() ?? [];
  if (keys.length && !await confirmed("Log out and discard your unsaved edits?", "Discard", keys.map(key => shortened(key, 300)))) return;
  editor?.discardAll();
  await logOut();
}

/**
 * A recording needs no server, so it also opens without access to the cluster.
 * @param {File | undefined} file
 */
async function openRecording(file) {
  if (!file) return;
  player.open(await timelineOfFile(file));
  if (router.current === "closed") router.offer({ raft: player });
  else router.go(addressOf("raft"));
}

$("logout").onclick = guarded(askAndLogOut);
$("file").onchange = guarded(({ target }) => openRecording(target.files[0]).finally(() => { target.value = ""; }));
ondrop = guarded(event => router.current === "login" || openRecording(event.dataTransfer.files[0]));
ondragover = event => event.preventDefault();
onhashchange = ({ oldURL }) => {
  if (/^(#\/|$)/.test(location.hash)) return router.follow();
  // A new link has a ticket in place of the address.
  if (new URL(oldURL).hash.startsWith("#/")) sessionStorage.address = new URL(oldURL).hash;
  location.reload();
};
start().catch(error => {
  router.close("closed");
  drawVerdict({ state: "unknown", sentence: messageOf(error) });
});
