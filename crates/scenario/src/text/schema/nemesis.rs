//! Declares the keys of `[nemesis]`, which injects random faults.

use super::faults::{BEHAVIOUR_KEY, BITS, DELAY_KEY, FACTOR_KEY, TAIL};
use super::network::{BURSTS_KEY, CORRUPTION_KEY, DUPLICATION_KEY, LOSS_KEY, REORDERING_KEY};
use super::scenario::{DRIFT as DRIFT_SPREAD, OFFSET};
use super::{Key, codecs::RANDOM_DURATION, key, types};

/// The keys of `[nemesis]`: its time window, its limits, and one key per pattern of random faults.
pub const NEMESIS: &[Key] = &[
    key("from", types::DURATION, "Time of the first possible fault. Default: \"0s\"."),
    key("quiet", types::DURATION,
        "Fault-free period at the end of the run, in which the system can recover. Required without `preset`. Default: half of the run."),
    key("preset", types::PRESET,
        "Faults that the protocol's fault model allows. With \"harsh\", each seed draws up to three triggered and three timed patterns. With \"classic\", it builds a situation in which textbook mistakes show."),
    key("without", types::FAULT_CLASSES,
        "Faults that the preset omits: \"crashes\", \"loss\" (with partitions), \"duplicates\", \"delays\" (with pauses and slow disks), \"clock-jumps\" or \"byzantine\". Default: none."),
    key("timescale", types::DURATION,
        "Typical duration of the preset's faults; choose one near the protocol's timeouts. Default: each seed draws one, from 1/96 to 1/8 of the time with faults."),
    key("stay-down", types::FLAG,
        "Whether the preset crashes up to a minority of the nodes for good when the quiet period begins, in half of the seeds. Default: false."),
    key("swarm", types::FLAG,
        "Whether each seed uses a random half of the patterns, each with its rate scaled by a factor from 1/4 to 4. Beside patterns, a preset then runs alone in a third of the seeds, and not at all in another third. Default: false."),
    key("spare", types::SPARE_COUNT,
        "Maximum number of nodes that are down, paused, removed, byzantine or cut off at the same time. Default: \"none\", no limit."),
    pattern("partition", types::table("{ every = \"10s\", lasts = \"2s\" }"), "Partitions, each of a random kind from a list.", PARTITION),
    pattern("flapping-link", types::table("{ every = \"10s\", lasts = \"2s\", down = \"50ms\", up = \"50ms\" }"),
        "The link between two random nodes breaks and recovers repeatedly.", FLAPPING),
    pattern("degrade", types::table("{ every = \"10s\", lasts = \"2s\", loss = 0.3 }"), "The links of some nodes suffer delay, loss or other errors.", DEGRADE),
    pattern("crash", types::table("{ every = \"10s\", lasts = \"2s\" }"), "Nodes crash and restart.", CRASH),
    pattern("crash-storm", types::table("{ every = \"30s\", lasts = \"5s\", gap = \"200ms\", down = \"1s\" }"),
        "Nodes crash in quick succession.", CRASH_STORM),
    pattern("rolling-restart", types::table("{ every = \"30s\", lasts = \"500ms\", gap = \"1s\" }"),
        "Each node crashes and restarts once, in the order of the node numbers.", ROLLING_RESTART),
    pattern("outage", types::table("{ every = \"30s\", lasts = \"5s\", of = \"region\" }"),
        "All nodes of a region, or of the cluster, crash at once.", OUTAGE),
    pattern("churn", types::table("{ up = \"30s\", away = \"5s\" }"), "Each node leaves and returns independently of the others.", CHURN),
    pattern("pause", types::table("{ every = \"10s\", lasts = \"2s\" }"), "Nodes pause. Their messages and timers wait.", TEMPORARY),
    pattern("slow", types::table("{ every = \"10s\", lasts = \"2s\", factor = 10 }"), "Hosts take longer to process messages.", SLOW),
    pattern("slow-disk", types::table("{ every = \"10s\", lasts = \"2s\", factor = 10 }"), "Forced writes take longer.", SLOW),
    pattern("full-disk", types::table("{ every = \"10s\", lasts = \"2s\" }"), "Disks accept no more records.", TEMPORARY),
    pattern("corrupt", types::table("{ every = \"10s\", bits = 2 }"),
        "Random bits of records on disk flip. Checksums reveal the damage at recovery.", CORRUPT),
    pattern("wipe", types::table("{ every = \"10s\" }"), "Disks are erased. Running nodes notice only when they recover.", WIPE),
    pattern("clock-jump", types::table("{ every = \"10s\", by = { uniform = [\"-1s\", \"1s\"] } }"),
        "Wall clocks jump, each by its own random amount.", CLOCK_JUMP),
    pattern("drift", types::table("{ every = \"10s\", lasts = \"5s\", ppm = { uniform = [-500, 500] } }"),
        "Clocks run too fast or too slow, each by its own random amount.", DRIFT),
    pattern("byzantine", types::table("{ count = 1, behaviour = \"silent\" }"),
        "A fixed set of nodes deviates from the protocol until the quiet period.", BYZANTINE),
    pattern("triggered", types::table("{ every = \"2s\", lasts = \"500ms\", facts = [\"elected\"], reactions = [\"isolate\"] }"),
        "Strikes the node at which an event of the protocol occurs. Each seed draws one event and one reaction.", TRIGGERED),
];

/// Declares a pattern, whose value is one table or a list of tables.
const fn pattern(name: &'static str, takes: types::Type, doc: &'static str, keys: &'static [Key]) -> Key {
    key(name, takes, doc).table_or_tables(keys)
}

const EVERY: Key =
    RANDOM_DURATION.key("every", "Time from the end of one fault, or from the start of the nemesis, to the next fault.").required();
const LASTS: Key = RANDOM_DURATION.key("lasts", "How long a fault lasts.").required();
const NODES: Key = key("nodes", types::SET, "Nodes that can be affected. Default: all.");
const NODES_OR_TARGET: Key = key("nodes", types::SET_OR_TARGET,
    "Nodes that can be affected, or a target that is resolved at each fault, such as \"leader\". Default: all.");
const COUNT: Key = key("count", types::AFFECTED_COUNT, "How many of the nodes to affect at once, chosen at random. Default: 1.");

/// The keys of patterns whose faults end automatically and need no further options.
const TEMPORARY: &[Key] = &[EVERY, LASTS, NODES_OR_TARGET, COUNT];
const CRASH: &[Key] = &[EVERY, LASTS, NODES_OR_TARGET, COUNT, TAIL.key];
const TRIGGERED: &[Key] = &[
    RANDOM_DURATION.key("every", "Time from the end of one episode, or from the start of the nemesis, until the pattern waits for its event again.").required(),
    LASTS,
    key("facts", types::FACT_NAMES, "Facts to draw the event from. Without `facts`, `sent`, `received`, `sync` and `synced`, every event of the protocol can be drawn."),
    key("sent", types::KIND_NAMES, "Kinds of message whose sending can be drawn."),
    key("received", types::KIND_NAMES, "Kinds of message whose handling can be drawn."),
    key("sync", types::TRUE, "The start of a forced write can be drawn."),
    key("synced", types::TRUE, "The completion of a forced write can be drawn."),
    key("reactions", types::REACTIONS,
        "Reactions to draw from: \"isolate\", \"one-way\", \"split\" (the node and some others are cut off), \"pause\", \"crash\", \"outage\" (all nodes crash), \"crash-before-sync\" and \"outage-before-sync\" (disks stall before the crash), \"hold\" (the node's next messages arrive late) or \"restart-and-hold\". Default: all that are possible."),
    key("strikes", types::INTEGER, "An episode strikes at one to this many occurrences of the event in a row. Default: 1."),
];
const PARTITION: &[Key] = &[
    EVERY, LASTS, NODES_OR_TARGET,
    key("count", types::AFFECTED_COUNT, "How many nodes to cut off, for \"isolate\" and \"one-way\" partitions. Default: 1."),
    key("ways", types::PARTITION_KINDS,
        "Kinds of partition to choose from: \"halves\", \"isolate\", \"one-way\", \"bridge\" (two halves and a node that reaches both), \"ring-of-majorities\", \"partial\" (two nodes cannot reach each other) or \"region\". If `nodes` is a TARGET, the default is [\"isolate\"], and \"ring-of-majorities\" and \"region\" are not possible. Default: [\"halves\"]."),
];
const FLAPPING: &[Key] = &[
    EVERY, LASTS, NODES_OR_TARGET,
    RANDOM_DURATION.key("down", "How long the link is broken each time.").required(),
    RANDOM_DURATION.key("up", "How long the link works between failures.").required(),
];
const DEGRADE: &[Key] = &[
    EVERY, LASTS, NODES_OR_TARGET,
    key("count", types::AFFECTED_COUNT, "How many of the nodes get degraded links, chosen at random each time. Default: \"all\"."),
    key("one-way", types::FLAG, "Whether to affect only the messages that these nodes send. Default: false."),
    DELAY_KEY.key, LOSS_KEY.key, BURSTS_KEY.key, DUPLICATION_KEY.key, REORDERING_KEY.key, CORRUPTION_KEY.key,
];
const CRASH_STORM: &[Key] = &[
    EVERY, LASTS, NODES_OR_TARGET,
    RANDOM_DURATION.key("gap", "Time from one crash to the next.").required(),
    RANDOM_DURATION.key("down", "How long each node is down. Several can be down at once.").required(),
    TAIL.key,
];
const ROLLING_RESTART: &[Key] = &[
    RANDOM_DURATION.key("every", "Time from the end of one round, or from the start of the nemesis, to the next round.").required(),
    RANDOM_DURATION.key("lasts", "How long each node is down.").required(),
    RANDOM_DURATION.key("gap", "Time from one node's restart to the next node's crash.").required(),
    key("nodes", types::SET, "Nodes to restart. Default: all."),
    TAIL.key,
];
const OUTAGE: &[Key] = &[
    EVERY, LASTS,
    key("of", types::OUTAGE_EXTENT, "Which nodes crash: a random region of [regions], or all nodes.").required(),
    TAIL.key,
];
const CHURN: &[Key] = &[
    RANDOM_DURATION.key("up", "How long a node is up each time.").required(),
    RANDOM_DURATION.key("away", "How long a node is away each time.").required(),
    NODES,
    key("by", types::DEPARTURE,
        "How nodes go away: \"leave\" (losing their disks), \"crash\" or \"pause\". Default: \"leave\"."),
    TAIL.key,
];
const SLOW: &[Key] = &[EVERY, LASTS, NODES_OR_TARGET, COUNT, FACTOR_KEY];
const CORRUPT: &[Key] = &[EVERY, NODES_OR_TARGET, COUNT, BITS.key];
const WIPE: &[Key] = &[EVERY, NODES_OR_TARGET, COUNT];
const CLOCK_JUMP: &[Key] = &[
    EVERY,
    RANDOM_DURATION.key("lasts", "Time after which the clocks jump back. Default: never."),
    NODES_OR_TARGET, COUNT,
    OFFSET.key("by", "Size of a jump.").required(),
];
const DRIFT: &[Key] = &[
    EVERY, LASTS, NODES_OR_TARGET, COUNT,
    DRIFT_SPREAD.key("ppm", "How much faster the clock runs than true time, in parts per million.").required(),
];
const BYZANTINE: &[Key] = &[NODES_OR_TARGET, COUNT, BEHAVIOUR_KEY];
