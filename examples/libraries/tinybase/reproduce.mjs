// Shows without quorate that TinyBase never sends a write that follows a write and a received change in the same tick.
import assert from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { createMergeableStore } from "tinybase/mergeable-store";
import { createCustomSynchronizer } from "tinybase/synchronizers";

const stores = { a: createMergeableStore("a"), b: createMergeableStore("b") };
const receive = {};
let deliver = (delivery) => delivery();
for (const [self, peer] of ["ab", "ba"]) {
  const send = (_, ...message) => sleep(5).then(() => deliver(() => receive[peer](self, ...message)));
  createCustomSynchronizer(stores[self], send, (handler) => (receive[self] = handler), () => {}, 0.2).startSync();
}
await sleep(500);

deliver = (delivery) => {
  deliver = (next) => next();
  stores.a.setValue("first", 1);
  delivery();
  stores.a.setValue("second", 1);
};
stores.b.setValue("other", 1);
await sleep(2000);

const [a, b] = Object.values(stores).map((store) => store.getValueIds().sort().join());
assert(a === b, `a has ${a}, but b has ${b}`);
