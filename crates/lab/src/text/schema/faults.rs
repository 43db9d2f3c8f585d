//! Declares the keys of `[[faults]]`.

use super::network::{BURSTS_KEY, CORRUPTION_KEY, DUPLICATION_KEY, LOSS_KEY, REORDERING_KEY};
use super::{Key, key, latency_key};

/// The keys of an entry of `[[faults]]`. An entry needs `at` or `when` and exactly one fault, and may have `for`.
pub const FAULT: &[Key] = &[
    key("at", "duration", "Time of the fault. With `when`: time at which the trigger is armed. Default with `when`: \"0s\"."),
    key("when", "FACT or { fact = \"wrote\", nth = 2 }",
        "Event that triggers the fault: a replica states a fact, sends or handles a message, or forces a write.")
    .value_or_table(WHEN),
    key("for", "duration",
        "Time after which the fault ends: a partition heals, crashed nodes restart, and so on. Default: the fault does not end by itself."),
    key("partition", "{ groups = [NODES, NODES] }, { isolate = NODES }, { from = NODES, to = NODES }, { bridge = 2 } or { ring-of-majorities = SET }",
        "Cuts nodes off from each other; `from` and `to` cut one direction only. With [regions], a client is on the side of its home replica.")
    .table(PARTITION),
    key("heal", "\"all\"", "Ends all partitions."),
    key("crash", "NODES or { nodes = NODES, tail = \"torn\" }",
        "Stops the nodes. They lose everything that was not forced to disk.").value_or_table(CRASH),
    key("restart", "SET", "Restarts crashed nodes from the contents of their disks."),
    key("pause", "NODES", "Pauses the nodes. Their messages and timers wait."),
    key("resume", "SET", "Resumes paused nodes."),
    key("leave", "NODES", "Removes the nodes and their disks."),
    key("join", "SET",
        "Starts the nodes with empty disks. A node whose first fault is `join` is absent at the start of the run."),
    key("slow", "{ nodes = NODES, factor = 10 }", "Multiplies the processing time of hosts by a factor.").table(SLOW),
    key("degrade", "{ between = [NODES, NODES], loss = 0.3 }", "Adds delay, loss or other errors to links.").table(DEGRADE),
    key("mend", "\"all\"", "Ends all `degrade` faults."),
    key("slow-disk", "{ nodes = NODES, factor = 10 }", "Multiplies the duration of forced writes by a factor.").table(SLOW),
    key("full-disk", "NODES", "Fills the disks, so that they accept no more records."),
    key("corrupt", "{ nodes = NODES, bits = 2 }",
        "Flips random bits of records on disk. Checksums reveal the damage at recovery.").table(CORRUPT),
    key("wipe", "NODES", "Erases the disks. Running nodes notice only when they recover."),
    key("clock-jump", "{ nodes = NODES, by = \"-2s\" }", "Steps the nodes' wall clocks forward or back.").table(CLOCK_JUMP),
    key("drift", "{ nodes = NODES, ppm = 100 }", "Sets the drift of the nodes' clocks.").table(DRIFT),
    key("byzantine", "{ nodes = NODES, behaviour = \"silent\" }",
        "Makes the nodes deviate from their protocol.").table(BYZANTINE),
];

/// The table form of a trigger. A trigger can also be just the name of a fact, a node's statement about itself.
pub const WHEN: &[Key] = &[
    key("fact", "FACT", "Wait until a replica states this fact."),
    key("sent", "KIND", "Wait until a replica sends a message of this kind. A broadcast counts once per receiver."),
    key("received", "KIND", "Wait until a replica handles a message of this kind."),
    key("sync", "true", "Wait until a replica starts a forced write."),
    key("synced", "true", "Wait until a forced write is complete, just before the replica is notified."),
    key("by", "SET", "Replicas whose events count. Default: all."),
    key("nth", "whole number or \"every\"", "Which occurrence of the event triggers the fault: the n-th, or \"every\". Default: 1."),
    key("after", "duration", "Delay between the event and the fault. Default: \"0s\", which is before any other event."),
];

const PARTITION: &[Key] = &[
    key("groups", "[NODES, NODES, …]", "Nodes reach each other only if they share a group. Nodes in no group are not affected."),
    key("from", "NODES", "Senders whose messages to `to` are lost. Default: all other nodes."),
    key("to", "NODES", "Receivers whose messages from `from` are lost. Default: all other nodes."),
    key("isolate", "NODES", "Nodes to cut off from all others."),
    key("bridge", "node or NODES", "Splits the other nodes into two halves that cannot reach each other. This node reaches both."),
    key("ring-of-majorities", "SET",
        "4 to 64 nodes in a ring. Each node reaches only its nearest neighbours, so each sees a different majority."),
    key("partial", "[NODES, NODES]", "Two sets that cannot reach each other. All other nodes reach both."),
    key("flapping", "{ down = \"300ms\", up = \"200ms\" }",
        "Heals and restores the partition repeatedly while the fault lasts. Default: no flapping.").table(FLAPPING),
];
const FLAPPING: &[Key] = &[
    key("down", "duration", "Duration of each partitioned phase. The first starts immediately.").required(),
    key("up", "duration", "Duration of each healed phase.").required(),
];
const CRASH: &[Key] = &[key("nodes", "NODES", "Nodes to crash.").required(), TAIL_KEY];
pub(super) const TAIL_KEY: Key = key("tail", "\"lost\" or \"torn\"",
    "What remains of records that were not forced to disk: nothing (\"lost\") or a random part (\"torn\"). Default: \"lost\".");
const SLOW: &[Key] = &[key("nodes", "NODES", "Nodes to slow down.").required(), FACTOR_KEY];
pub(super) const FACTOR_KEY: Key =
    key("factor", "number from 1", "Slowdown factor: above 1, in steps of 0.001.").required();
const DEGRADE: &[Key] = &[
    key("from", "NODES", "Senders, for links in one direction. Default: all other nodes."),
    key("to", "NODES", "Receivers, for links in one direction. Default: all other nodes."),
    key("between", "[NODES, NODES]", "Links between two sets, in both directions."),
    key("within", "NODES", "Links between nodes of the set."),
    key("around", "NODES", "All links from and to these nodes."),
    DELAY_KEY, LOSS_KEY, BURSTS_KEY, DUPLICATION_KEY, REORDERING_KEY, CORRUPTION_KEY,
];
pub(super) const DELAY_KEY: Key = latency_key("delay", "Additional delay of each message. Default: 0.");
const CORRUPT: &[Key] = &[key("nodes", "NODES", "Nodes whose disks are corrupted.").required(), BITS_KEY];
pub(super) const BITS_KEY: Key = key("bits", "whole number", "Number of bits to flip on each disk. Default: 1.");
const CLOCK_JUMP: &[Key] = &[
    key("nodes", "NODES", "Nodes whose clocks jump.").required(),
    key("by", "duration, negative allowed", "Size of the jump.").required(),
];
const DRIFT: &[Key] = &[
    key("nodes", "NODES", "Nodes whose clocks drift.").required(),
    key("ppm", "number", "How much faster the clock runs than true time, in parts per million.").required(),
];
const BYZANTINE: &[Key] = &[key("nodes", "NODES", "Nodes that become byzantine.").required(), BEHAVIOUR_KEY];
pub(super) const BEHAVIOUR_KEY: Key =
    key("behaviour", "\"silent\", \"equivocating\" or { delaying = \"50ms\" }",
        "How the nodes deviate from their protocol.").required().value_or_table(BEHAVIOUR);

/// The behaviours of byzantine nodes. A behaviour without options can also be written as a plain name.
pub const BEHAVIOUR: &[Key] = &[
    key("silent", "no options", "The nodes send nothing, neither to replicas nor to clients.").table(&[]),
    latency_key("delaying", "The nodes delay every message by this time."),
    key("equivocating", "no options", "The nodes send different messages to each half of the other nodes.").table(&[]),
    key("replaying", "probability", "Probability that a node resends an old message after sending a new one."),
    key("forging", "probability", "Probability that a message's content is forged."),
];
