//! Declares the keys of `[[faults]]`.

use super::codecs::{Codec, POSITIVE_DURATION, RANDOM_DURATION, codec};
use super::declared::{Declared, optional, required};
use super::network::{BURSTS_KEY, CORRUPTION_KEY, DUPLICATION_KEY, LOSS_KEY, REORDERING_KEY};
use super::{Key, key, section::Section, types};
use crate::plan::Flapping;
use quorate_engine::fault::{Degradation, UnsyncedTail};
use quorate_engine::latency::RandomDuration;

const TIME_RANGE: &[Key] = &[key("uniform", types::DURATION_RANGE, "Each seed draws the time between these two.").required()];

/// The keys of an entry of `[[faults]]`. An entry needs `at` or `when` and exactly one fault, and may have `for` or `until`.
pub const FAULT: &[Key] = &[
    key("at", types::FAULT_TIME, "Time of the fault. With `when`: time at which the trigger is armed. Default with `when`: \"0s\".")
    .value_or_table(TIME_RANGE),
    key("when", types::TRIGGER,
        "Event that triggers the fault: a replica states a fact, sends or handles a message, or forces a write.")
    .value_or_table(WHEN),
    key("for", types::DURATION,
        "Time after which the fault ends: a partition heals, crashed nodes restart, and so on. Default: the fault does not end by itself."),
    key("until", types::DURATION, "Time at which the fault ends, instead of `for`. Not with `when`."),
    key("partition", types::PARTITION,
        "Cuts nodes off from each other; `from` and `to` cut one direction only. With [regions], a client is on the side of its home replica.")
    .table(PARTITION),
    key("heal", types::EVERYTHING, "Ends all partitions."),
    key("crash", types::CRASH,
        "Stops the nodes. They lose everything that was not forced to disk.").value_or_table(CRASH),
    key("restart", types::SET, "Restarts crashed nodes from the contents of their disks."),
    key("pause", types::NODES, "Pauses the nodes. Their messages and timers wait."),
    key("resume", types::SET, "Resumes paused nodes."),
    key("leave", types::NODES, "Removes the nodes and their disks."),
    key("join", types::SET,
        "Starts the nodes with empty disks. A node whose first fault is `join` is absent at the start of the run."),
    key("slow", types::table("{ nodes = NODES, factor = 10 }"), "Multiplies the processing time of hosts by a factor.").table(SLOW),
    key("degrade", types::table("{ between = [NODES, NODES], loss = 0.3 }"), "Adds delay, loss or other errors to links.").table(DEGRADE.keys),
    key("mend", types::EVERYTHING, "Ends all `degrade` faults."),
    key("slow-disk", types::table("{ nodes = NODES, factor = 10 }"), "Multiplies the duration of forced writes by a factor.").table(SLOW),
    key("full-disk", types::NODES, "Fills the disks, so that they accept no more records."),
    key("corrupt", types::table("{ nodes = NODES, bits = 2 }"),
        "Flips random bits of records on disk. Checksums reveal the damage at recovery.").table(CORRUPT),
    key("wipe", types::NODES, "Erases the disks. Running nodes notice only when they recover."),
    key("clock-jump", types::table("{ nodes = NODES, by = \"-2s\" }"), "Steps the nodes' wall clocks forward or back.").table(CLOCK_JUMP),
    key("drift", types::table("{ nodes = NODES, ppm = 100 }"), "Sets the drift of the nodes' clocks.").table(DRIFT),
    key("byzantine", types::table("{ nodes = NODES, behaviour = \"silent\" }"),
        "Makes the nodes deviate from their protocol.").table(BYZANTINE),
];

/// The table form of a trigger. A trigger can also be just the name of a fact, a node's statement about itself.
pub const WHEN: &[Key] = &[
    key("fact", types::FACT, "Wait until a replica states this fact."),
    key("sent", types::KIND, "Wait until a replica sends a message of this kind. A broadcast counts once per receiver."),
    key("received", types::KIND, "Wait until a replica handles a message of this kind."),
    key("sync", types::TRUE, "Wait until a replica starts a forced write."),
    key("synced", types::TRUE, "Wait until a forced write is complete, just before the replica is notified."),
    key("by", types::SET, "Replicas whose events count. Default: all."),
    key("nth", types::OCCURRENCE, "Which occurrence of the event triggers the fault: the n-th, or \"every\". Default: 1."),
    key("after", types::DURATION, "Delay between the event and the fault. Default: \"0s\", which is before any other event."),
];

const PARTITION: &[Key] = &[
    key("groups", types::NODES_LIST, "Nodes reach each other only if they share a group. Nodes in no group are not affected."),
    key("from", types::NODES, "Senders whose messages to `to` are lost. Default: all other nodes."),
    key("to", types::NODES, "Receivers whose messages from `from` are lost. Default: all other nodes."),
    key("isolate", types::NODES, "Nodes to cut off from all others."),
    key("bridge", types::NODE_OR_NODES, "Splits the other nodes into two halves that cannot reach each other. This node reaches both."),
    key("ring-of-majorities", types::SET,
        "4 to 64 nodes in a ring. Each node reaches only its nearest neighbours, so each sees a different majority."),
    key("partial", types::NODES_PAIR, "Two sets that cannot reach each other. All other nodes reach both."),
    FLAPPING.key("flapping", "Heals and restores the partition repeatedly while the fault lasts. Default: no flapping."),
];
pub(crate) const FLAPPING: Codec<Flapping> = record!("{ down = \"300ms\", up = \"200ms\" }", Flapping {
    down: required("down", POSITIVE_DURATION, "Duration of each partitioned phase. The first starts immediately."),
    up: required("up", POSITIVE_DURATION, "Duration of each healed phase."),
});
const CRASH: &[Key] = &[key("nodes", types::NODES, "Nodes to crash.").required(), TAIL.key];
pub(crate) const TAIL: Declared<UnsyncedTail> = defaulted!("tail", types::TAIL, "lost",
    "What remains of records that were not forced to disk: nothing (\"lost\") or a random part (\"torn\").");
const SLOW: &[Key] = &[key("nodes", types::NODES, "Nodes to slow down.").required(), FACTOR_KEY];
pub(super) const FACTOR_KEY: Key =
    key("factor", types::FACTOR, "Slowdown factor: above 1, in steps of 0.001.").required();
pub(crate) const DEGRADE: Section<Degradation> = section![
    key("from", types::NODES, "Senders, for links in one direction. Default: all other nodes."),
    key("to", types::NODES, "Receivers, for links in one direction. Default: all other nodes."),
    key("between", types::NODES_PAIR, "Links between two sets, in both directions."),
    key("within", types::NODES, "Links between nodes of the set."),
    key("around", types::NODES, "All links from and to these nodes."),
    DELAY_KEY => .delay, LOSS_KEY => .loss, BURSTS_KEY => .bursts, DUPLICATION_KEY => .duplication,
    REORDERING_KEY => .reordering, CORRUPTION_KEY => .corruption,
];
pub(super) const DELAY_KEY: Declared<RandomDuration> = optional("delay", RANDOM_DURATION, "Additional delay of each message. Default: 0.");
const CORRUPT: &[Key] = &[key("nodes", types::NODES, "Nodes whose disks are corrupted.").required(), BITS.key];
pub(crate) const BITS: Declared<u32> = defaulted!("bits", integer!(1..=u32::MAX), 1, "Number of bits to flip on each disk.");
const CLOCK_JUMP: &[Key] = &[
    key("nodes", types::NODES, "Nodes whose clocks jump.").required(),
    key("by", types::SIGNED_DURATION, "Size of the jump.").required(),
];
const DRIFT: &[Key] = &[
    key("nodes", types::NODES, "Nodes whose clocks drift.").required(),
    key("ppm", types::NUMBER, "How much faster the clock runs than true time, in parts per million.").required(),
];
const BYZANTINE: &[Key] = &[key("nodes", types::NODES, "Nodes that become byzantine.").required(), BEHAVIOUR_KEY];
pub(super) const BEHAVIOUR_KEY: Key =
    key("behaviour", types::BEHAVIOUR,
        "How the nodes deviate from their protocol.").required().value_or_table(BEHAVIOUR);

/// The behaviours of byzantine nodes. A behaviour without options can also be written as a plain name.
pub const BEHAVIOUR: &[Key] = &[
    key("silent", types::table("no options"), "The nodes send nothing, neither to replicas nor to clients.").table(&[]),
    RANDOM_DURATION.key("delaying", "The nodes delay every message by this time."),
    key("equivocating", types::table("no options"), "The nodes send different messages to each half of the other nodes.").table(&[]),
    key("replaying", types::PROBABILITY, "Probability that a node resends an old message after sending a new one."),
    key("forging", types::PROBABILITY, "Probability that a message's content is forged."),
    key("twins", types::DURATION,
        "Each node runs as two copies with one identity. Every other node and client talks to one copy or to both, and these sides are \
         drawn again after this time. The plain name means 500ms."),
    key("falsifying", types::PROBABILITY,
        "Probability that one field of a message is changed, or swapped with that of another message."),
];
