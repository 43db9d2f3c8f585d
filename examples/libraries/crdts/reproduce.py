"""Shows without quorate that two replicas of an LWWMap diverge after a concurrent set and unset."""

from crdts import LWWMap, ScalarClock

first, second = (LWWMap(clock=ScalarClock(uuid=b"shared")) for _ in range(2))
second.update(first.set("key", "old", 1))

written = first.set("key", "new", 1)
removed = second.unset("key", 2)
first.update(removed)
second.update(written)

assert first.read() == second.read(), f"the replicas have {first.read()} and {second.read()}"
