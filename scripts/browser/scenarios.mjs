// A user's own files, for the tests of the pages.
import { writeFileSync } from 'node:fs';
import { deflateRawSync } from 'node:zlib';
import { folder } from './viewer-session.mjs';

export const MINE = `schema = 1
name = "mine"
summary = "Three Raft servers and one client."
seed = 1
duration = "3s"
nodes = 3

[protocol.raft]

[network]
latency = "10ms"

[[workload.clients]]
at = "1s"
until = "2s"
rate = "10/s"

[expect]
fast = "op.latency_p50 <= 1s"
`;

export const BLOCKED = `schema = 1
name = "blocked"
summary = "A coordinator crashes after the votes, and three participants wait for it."
duration = "60s"
nodes = 5
protocol.two-phase-commit.participants = 3
network.latency = "2ms"
workload.transactions = [{ at = "1s", from = 3, updates = 3 }]
faults = [{ when = { fact = "voted", nth = 3 }, crash = { nodes = 3 } }]
`;

/** @type {(text: string) => string} The field of an address that holds a scenario. */
export const textField = (text) => `text=${deflateRawSync(text).toString('base64url')}`;

/** @type {(name: string, text: string) => string} Returns the name. */
export function save(name, text) {
  writeFileSync(`${folder}/${name}`, text);
  return name;
}
