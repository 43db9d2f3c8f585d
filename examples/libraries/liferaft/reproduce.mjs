// Shows without quorate that nodes of liferaft commit different commands at one index. No packet is lost or reordered.
import assert from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import Raft from "@markwylde/liferaft";
import Log from "@markwylde/liferaft/log.js";
import memdown from "memdown";

const nodes = ["a", "b", "c"].map((address) => new Raft(address, { Log, adapter: memdown }));
const committed = new Map(nodes.map((node) => [node, new Set()]));
const held = [];
let isolated;

function post(from, to, delivery) {
  if (from === isolated || to === isolated) held.push(delivery);
  else sleep(1).then(delivery);
}

for (const node of nodes) {
  node.on("commit", (command) => committed.get(node).add(command));
  for (const peer of nodes) {
    const respond = async (answer) => (await answer) && post(peer, node, async () => node.emit("data", await answer));
    node.join(peer.address, (packet) => post(node, peer, () => peer.emit("data", packet, respond)));
  }
}

async function nextLeader() {
  await sleep(1000);
  return nodes.find((node) => node.state === Raft.LEADER && node !== isolated) ?? nextLeader();
}

const old = await nextLeader();
await old.command("first");
await sleep(200);
isolated = old;
await old.command("old");
const leader = await nextLeader();
await leader.command("new");
await sleep(200);

// The backlog arrives at once, and in order.
isolated = undefined;
held.forEach((delivery) => delivery());
await sleep(1000);

nodes.forEach((node) => node.end());
const [atOld, atNew] = [old, leader].map((node) => [...committed.get(node)][1]);
assert(atOld === atNew, `the second command is "${atOld}" at the old leader, but "${atNew}" at the new one`);
