// Each node holds a Model of scuttlebutt, with a stream to each other node. Messages are JSON lines on standard input and output.
import { stdin, stdout } from "node:process";
import { createInterface } from "node:readline";
import Model from "scuttlebutt/model.js";

const model = new Model();
const streams = new Map();

createInterface({ input: stdin }).on("line", (line) => {
  const { src, dest: self, body } = JSON.parse(line);
  const send = (dest, message) => stdout.write(`${JSON.stringify({ src: self, dest, body: message })}\n`);
  const reply = (fields) => send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...fields });
  if (body.type === "init") {
    for (const peer of body.node_ids.filter((peer) => peer !== self)) {
      streams.set(peer, model.createStream().on("data", (data) => send(peer, { type: "data", data })));
    }
    reply();
  } else if (body.type === "data") {
    streams.get(src).write(body.data);
  } else if (body.type === "set") {
    model.set(body.key, body.value);
    reply();
  } else {
    reply({ entries: Object.entries(model.toJSON()).sort() });
  }
});
