// SPDX-License-Identifier: MPL-2.0
// main: creates the views that the server's offer allows, and feeds them.

const clusterState = new ClusterState(), player = new Player(clusterState);

/** @param {Offer} offer */
function createViews(offer) {
  const browses = offer.mode === "client" || offer.mode === "login";
  clusterState.simulated = offer.mode === "sim";
  clusterState.servedByCommand = offer.mode === "client";
  show("mode", offer.user || (clusterState.simulated ? "simulated" : offer.writes ? "may write" : "read-only"));
  $("logout").hidden = offer.mode !== "login";
  document.body.classList.toggle("read-only", !offer.writes);
  for (const unused of document.querySelectorAll(browses ? "#no-keys" : ".data")) unused.classList.add("absent");
  if (offer.writes) offerActions(clusterState, offer);
  if (clusterState.simulated) return router.offer({ raft: player });
  const explanation = { enter() {} };
  router.offer({
    overview: new Overview(clusterState),
    keys: browses ? new KeysView(offer.writes) : explanation,
    leases: browses ? new LeasesView(offer.writes) : explanation,
    raft: player,
  });
}

async function start() {
  const offer = await obtainOffer();
  if (offer.mode === "locked")
    throw new Error("This cluster requires authentication, and this port has no login. Run `raftbus page` to use your credential.");
  createViews(offer);
  try {
    await listen({ frames: (frames, samples) => clusterState.add(frames, samples), trouble: reason => clusterState.fail(reason) });
  } catch (error) {
    clusterState.fail(refusedWith(error, 401) ? "Your session has ended. Reload the page to log in again." : messageOf(error));
    if (refusedWith(error, 401)) location.reload();  // The next user must not see this user's data.
  }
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

$("logout").onclick = guarded(logOut);
$("file").onchange = guarded(({ target }) => openRecording(target.files[0]).finally(() => { target.value = ""; }));
ondrop = guarded(event => router.current === "login" || openRecording(event.dataTransfer.files[0]));
ondragover = event => event.preventDefault();
onhashchange = () => /^(#\/|$)/.test(location.hash) ? router.follow() : location.reload();  // A new link has a ticket.
start().catch(error => {
  router.close("closed");
  drawVerdict({ state: "unknown", sentence: messageOf(error) });
});
