// Each node edits a Yjs text, and broadcasts each update once. Messages are JSON lines on standard input and output.
import { stdin, stdout } from "node:process";
import { createInterface } from "node:readline";
import * as Y from "yjs";

const doc = new Y.Doc();
const text = doc.getText("text");

createInterface({ input: stdin }).on("line", (line) => {
  const { src, dest: self, body } = JSON.parse(line);
  const send = (dest, message) => stdout.write(`${JSON.stringify({ src: self, dest, body: message })}\n`);
  const reply = (fields) => send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...fields });
  if (body.type === "init") {
    const peers = body.node_ids.filter((peer) => peer !== self);
    doc.on("update", (update, origin) => {
      if (origin !== "remote") peers.forEach((peer) => send(peer, { type: "update", update: [...update] }));
    });
    reply();
  } else if (body.type === "update") {
    Y.applyUpdate(doc, Uint8Array.from(body.update), "remote");
  } else if (body.type === "insert") {
    text.insert(body.position % (text.length + 1), String.fromCharCode(body.letter));
    reply();
  } else if (body.type === "delete") {
    if (text.length > 0) text.delete(body.position % text.length, 1);
    reply();
  } else {
    reply({ text: text.toString() });
  }
});
