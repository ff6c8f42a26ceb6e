// SPDX-License-Identifier: MPL-2.0
// actions: the buttons that start elections, take snapshots and inject faults.

/** @type {Record<string, string[]>} The verb and the consequence of each fault that needs a confirmation. */
const HARMFUL_FAULTS = {
  "kill": ["Kill", "The node's process ends as in a crash, and its clients lose their connections."],
  "pause": ["Pause", "The node's process is frozen until you resume it."],
  "cut": ["Cut off", "The node cannot reach the other nodes until you heal the cluster."],
  "slow-disk": ["Slow the disk of", "Each disk sync of the node takes 300 ms longer until you heal the cluster."],
};

/**
 * @param {ClusterState} cluster
 * @param {Offer} offer
 */
function offerActions(cluster, { faults }) {
  $("faults").hidden = !faults;
  cluster.onChange(() => {
    show("target", ...(cluster.frame?.nodes ?? []).map(({ node }) => html("option", { value: node }, `n${node}`)));
    $("actions").inert = !!cluster.trouble;
  });
  $("elect").onclick = guarded(async () => {
    const node = Number(control("target").value);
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
      await callNow({ op: "fault", line });  // Healing must not wait for a read that the fault blocks.
      notice(`Done: ${line}.`);
    });
}
