// SPDX-License-Identifier: MPL-2.0
// actions: the buttons that start elections, take snapshots and inject faults.

/** @type {Record<string, string[]>} The verb and the consequence of each fault that needs a confirmation. */
const HARMFUL_FAULTS = {
  "kill": ["Kill", "The node's process ends as in a crash, and its clients lose their connections."],
  "pause": ["Pause", "The node's process is frozen until you resume it."],
  "cut": ["Cut off", "The node cannot reach the other nodes until you heal the cluster."],
  "slow-disk": ["Slow the disk of", "Each disk sync of the node takes 300 ms longer until you heal the cluster. Only writes cause syncs, so an idle cluster stays healthy."],
};

/** Lists the injected faults, including those that another tab or the demo's prompt has injected. */
async function followFaults() {
  for (; ; await delay(1000)) {
    if ($("actions").hidden || document.hidden) continue;
    const { faults } = await callNow({ op: "faults" }).catch(() => ({ faults: [] }));
    show("injected", ...faults.length ? [html("b", {}, "Injected faults: "), faults.join(" ")] : []);
  }
}

/**
 * @param {ClusterState} cluster
 * @param {Offer} offer
 */
function offerActions(cluster, { faults }) {
  $("faults").hidden = !faults;
  if (faults) followFaults();
  cluster.onChange(() => {
    show("target", ...(cluster.frame?.nodes ?? []).map(({ node }) => html("option", { value: node }, `n${node}`)));
    $("actions").inert = !!cluster.trouble;
  });
  $("elect").onclick = guarded(async () => {
    const node = Number(control("target").value);
    if (cluster.frame?.nodes.find(each => each.node === node)?.role === "down") return notice(`n${node} does not respond, so it cannot become the leader.`);
    if (await confirmed(`Make n${node} the leader?`, "Start an election", ["Writes pause during the election, and another node may win."], false))
      notice(`n${(await call({ op: "ELECT", node })).leader} leads.`);
  });
  $("snapshot").onclick = guarded(async () => {
    const consequence = "One node flushes its state and compacts its log. Without --history, that node forgets the earlier changes of keys.";
    if (await confirmed("Take a snapshot?", "Take the snapshot", [consequence], false))
      notice(`One node took a snapshot, up to entry ${(await call({ op: "SNAPSHOT" })).index}.`);
  });
  for (const button of $("faults").querySelectorAll("button"))
    button.onclick = guarded(async () => {
      const node = control("target").value, [verb, consequence] = HARMFUL_FAULTS[button.value] ?? [];
      if (verb && !await confirmed(`${verb} n${node}?`, `${verb} n${node}`, [consequence])) return;
      const line = button.value === "heal" ? "heal" : `${button.value} ${node}`;
      notice(`In progress: ${line} …`);
      await callNow({ op: "fault", line });  // Healing must not wait for a read that the fault blocks.
      notice(`Done: ${line}.`);
    });
}
