// Each node runs liferaft with its own log, and lists the commands that it has committed. Messages are JSON lines.
import process, { stdin, stdout } from "node:process";
import { createInterface } from "node:readline";
import Raft from "@markwylde/liferaft";
import Log from "@markwylde/liferaft/log.js";
import memdown from "memdown";

const committed = [];
const waiting = new Map();
let raft;

// The library does not catch a failed lookup in its log. Before version 15, Node.js only warned of that.
process.on("unhandledRejection", console.error);

createInterface({ input: stdin }).on("line", (line) => {
  const { src, dest: self, body } = JSON.parse(line);
  const send = (dest, message) => stdout.write(`${JSON.stringify({ src: self, dest, body: message })}\n`);
  const reply = (fields) => send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...fields });
  if (body.type === "init") {
    raft = new Raft(self, { Log, adapter: memdown });
    raft.on("commit", (element) => committed.push(element) && waiting.get(element)?.());
    body.node_ids.forEach((peer) => raft.join(peer, (packet) => send(peer, { type: packet.type, packet })));
    reply();
  } else if (body.packet) {
    // The answer is a packet, a promise of one, or nothing.
    raft.emit("data", body.packet, async (answer) => (await answer) && send(src, { type: "answer", answer: await answer }));
  } else if (body.answer) {
    raft.emit("data", body.answer);
  } else if (body.type === "add") {
    waiting.set(body.element, reply);
    raft.command(body.element).catch(() => reply({ type: "error", code: 11 }));
  } else {
    reply({ value: [...new Set(committed)] });
  }
});
