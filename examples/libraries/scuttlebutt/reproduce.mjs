// Shows without quorate that two Models of scuttlebutt swap their values if both set a key in the same millisecond.
import assert from "node:assert";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

// Each Model gets its own copy of the modules, as in a process of its own. Within one copy, timestamps are unique.
const require = createRequire(import.meta.url);
const [a, b] = ["a", "b"].map((id) => {
  Object.keys(require.cache).forEach((path) => delete require.cache[path]);
  return new (require("scuttlebutt/model"))(id);
});
const [fromA, fromB] = [a.createStream(), b.createStream()];
fromA.on("data", (data) => sleep(5).then(() => fromB.write(data)));
fromB.on("data", (data) => sleep(5).then(() => fromA.write(data)));

// Two writes in a row nearly always fall into one millisecond.
for (let attempt = 0; attempt < 10; attempt++) {
  await sleep(100);
  a.set("key", "first");
  b.set("key", "second");
  await sleep(100);
  assert(a.get("key") === b.get("key"), `a has ${a.get("key")}, but b has ${b.get("key")}`);
}
