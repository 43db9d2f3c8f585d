#!/usr/bin/env node
// A node for the `broadcast` workload: every value that one node accepts must reach all nodes.
//
// Messages are JSON lines on standard input and output. Standard error is the log.
// The node answers clients at once, and sends each value to each peer until the peer acknowledges it.
"use strict";

const readline = require("node:readline");

/** @typedef {Record<string, any>} Body */

let id = "";
/** In memory only: a crash loses them. @type {Set<number>} */
const values = new Set();
/** By peer. @type {Map<string, Set<number>>} */
const unacknowledged = new Map();

/** @param {string} dest @param {Body} body */
function send(dest, body) {
  console.log(JSON.stringify({ src: id, dest, body }));
}

/** @param {number} value @param {string} src */
function learn(value, src) {
  if (values.has(value)) return;
  values.add(value);
  console.error(`learned ${value} from ${src}`);
  for (const pending of unacknowledged.values()) pending.add(value);
}

/**
 * @param {string} src
 * @param {Body} body
 * @returns {Body | null} The reply, if the message needs one.
 */
function handle(src, body) {
  switch (body.type) {
    case "init":
      id = body.node_id;
      for (const peer of body.node_ids) {
        if (peer !== id) unacknowledged.set(peer, new Set(values));
      }
      return { type: "init_ok" };
    case "topology": // The topology is only advice: this node talks to all others.
      return { type: "topology_ok" };
    case "broadcast":
      learn(body.message, src);
      return { type: "broadcast_ok" };
    case "read":
      return { type: "read_ok", messages: [...values] };
    case "has": // No part of the workload: scenario.toml declares this operation.
      return { type: "has_ok", found: values.has(body.message) };
    case "gossip":
      for (const value of body.messages) learn(value, src);
      return { type: "gossip_ok", messages: body.messages };
    case "gossip_ok":
      for (const value of body.messages) unacknowledged.get(src)?.delete(value);
      return null;
    default:
      return { type: "error", code: 10, text: `${body.type} is not supported` };
  }
}

function gossip() {
  for (const [peer, pending] of unacknowledged) {
    if (pending.size > 0) send(peer, { type: "gossip", messages: [...pending] });
  }
  // A longer interval saves messages and adds latency. Jitter keeps the nodes out of step.
  // `unref` lets the process exit at the end of its input.
  setTimeout(gossip, 600 + Math.random() * 400).unref();
}

gossip();
readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  const reply = handle(src, body);
  if (reply) send(src, { ...reply, in_reply_to: body.msg_id });
});
