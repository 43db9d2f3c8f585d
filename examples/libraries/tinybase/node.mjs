// Each node holds a MergeableStore of TinyBase, with the library's synchronizer. Messages are JSON lines on standard input and output.
import { stdin, stdout } from "node:process";
import { createInterface } from "node:readline";
import { createMergeableStore } from "tinybase/mergeable-store";
import { createCustomSynchronizer } from "tinybase/synchronizers";

const store = createMergeableStore();
let receive;

function handle(line) {
  const { src, dest: self, body } = JSON.parse(line);
  const send = (dest, message) => stdout.write(`${JSON.stringify({ src: self, dest, body: message })}\n`);
  const reply = (fields) => send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...fields });
  if (body.type === "init") {
    const peers = body.node_ids.filter((peer) => peer !== self);
    const post = (to, ...args) => (to ? [to] : peers).forEach((peer) => send(peer, { type: "sync", args }));
    createCustomSynchronizer(store, post, (handler) => (receive = handler), () => {}, 0.2).startSync();
    reply();
  } else if (body.type === "sync") {
    receive(src, ...body.args);
  } else if (body.type === "add") {
    store.setCell("set", `${body.element}`, "in", true);
    reply();
  } else {
    reply({ value: store.getRowIds("set").map(Number) });
  }
}

// Like a game, the node handles its input once a frame, all in one tick.
const inbox = [];
createInterface({ input: stdin }).on("line", (line) => inbox.push(line));
setInterval(() => inbox.splice(0).forEach(handle), 16);
