//! Declares the keys of `[network]` and `[hosts]`.

use super::{Key, LATENCY, TOPOLOGY, ValueShape, key, latency_key};

/// The keys of `[network]`.
pub const NETWORK: &[Key] = &[
    key("topology", "\"ring\", { small-world = { degree = 6, rewire = 0.1 } }",
        "Which nodes are linked. Default: \"mesh\".").value_or_table(TOPOLOGY),
    key("routing", "\"fewest-hops\" or \"neighbours\"",
        "Whether messages to nodes without a direct link take the shortest path or are lost (\"neighbours\"). Default: \"fewest-hops\"."),
    latency_key("latency", "One-way delay of a message. Default: \"1ms\"."),
    LOSS_KEY, DUPLICATION_KEY, REORDERING_KEY, BURSTS_KEY, CORRUPTION_KEY, BANDWIDTH_KEY, PACKETS_KEY,
    key("ordered", "true or false",
        "Whether links deliver messages in the order of sending, as TCP does: a late message holds back the later ones. Default: false."),
    latency_key("client-latency",
        "One-way delay between a client and its home replica. With [regions], the link from the home to another replica adds its own delay. Default: 0."),
    key("matrix", "[network.matrix]",
        "Latencies between regions. `latency` applies where the matrix has no value.").table(MATRIX),
    key("links", "[[network.links]]",
        "Overrides the properties of selected links. The first entry that matches a link applies.").tables(LINKS),
    key("changes", "[[network.changes]]", "Changes to links and node locations during the run.").tables(CHANGES),
];

pub(super) const LOSS_KEY: Key = key("loss", "probability", "Probability that a message is lost. Default: 0.");
pub(super) const DUPLICATION_KEY: Key =
    key("duplication", "probability", "Probability that a message arrives twice. Default: 0.");
pub(super) const REORDERING_KEY: Key = key("reordering", "{ probability = 0.1, extra = \"20ms\" }",
    "Additional delay of some messages, so that others overtake them. Default: none.").table(REORDERING);
pub(super) const BURSTS_KEY: Key = key("bursts", "{ begin = 0.01, end = 0.2 }",
    "Burst loss: each link switches between a good and a bad state (Gilbert-Elliott model). Default: none.").table(BURSTS);
pub(super) const CORRUPTION_KEY: Key =
    key("corruption", "{ probability = 0.01 }", "Corruption of messages in transit. Default: none.").table(CORRUPTION);
const BANDWIDTH_KEY: Key = key("bandwidth", "rate or { rate = \"10MB/s\", queue = \"64KB\" }",
    "Bandwidth of each link. Every ordered pair of nodes has its own link. Default: unlimited.").value_or_table(BANDWIDTH);
const PACKETS_KEY: Key = key("packets", "{ payload = \"1460B\", header = \"40B\" }",
    "How to split messages into packets. Headers count as bytes sent. Default: no packets.").table(PACKETS);

/// The table form of a bandwidth. A bandwidth can also be a plain rate.
pub(super) const BANDWIDTH: &[Key] = &[
    key("rate", "rate", "Bytes or bits per second, such as \"10MB/s\" or \"1Gbit/s\".").required(),
    key("queue", "bytes",
        "Size of the queue, including the message being sent. Messages that do not fit are lost. Default: unlimited."),
];

const PACKETS: &[Key] = &[
    key("payload", "bytes", "Maximum payload per packet.").required(),
    key("header", "bytes", "Header size per packet.").required(),
];

const MATRIX: &[Key] = &[
    key("regions", "[\"eu\", \"us\"]", "Regions or zones, in the order of the rows and columns."),
    key("one-way", "rows of latencies",
        "Latencies from the row's region to the column's region. \"-\" uses the opposite direction, or else `network.latency`.")
    .with_shape(ValueShape::Rows(LATENCY)),
    key("rtt", "rows of durations",
        "Round-trip times instead of `one-way`. Each direction takes half.").with_shape(ValueShape::Rows(&[])),
    key("file", "path",
        "CSV file with the matrix: a header such as rtt ms, eu, us, and a row for each region.").with_shape(ValueShape::File),
    key("figures", "\"rtt ms\"",
        "Kind and unit of the values in the file. Without labels, the rows are the regions or, without [regions], the nodes."),
    key("tail", "number from 1",
        "Ratio of the 99th percentile to the median. Each plain value becomes the median of a lognormal latency. Default: no tail."),
];

/// A link inherits each property that its entry omits from `[network]` or the matrix.
const LINKS: &[Key] = &[
    key("name", "a-z, 0-9 and -",
        "Name under which the report counts the messages of these links. Entries named \"plain\" lie beneath all others.").required(),
    key("from", "SET", "Senders, for links in one direction. Requires `to`."),
    key("to", "SET", "Receivers, for links in one direction."),
    key("between", "[SET, SET]", "Links between two sets, in both directions."),
    key("within", "SET", "Links between nodes of the set."),
    latency_key("latency", "One-way delay of a message. Default: inherited."),
    key("loss", "probability", "Probability that a message is lost. Default: inherited."),
    key("duplication", "probability", "Probability that a message arrives twice. Default: inherited."),
    key("reordering", "{ probability = 0.1, extra = \"20ms\" }",
        "Additional delay of some messages. Default: inherited.").table(REORDERING),
    key("bursts", "{ begin = 0.01, end = 0.2 }", "Burst loss. Default: inherited.").table(BURSTS),
    key("corruption", "{ probability = 0.01 }",
        "Corruption of messages in transit. Default: inherited.").table(CORRUPTION),
    key("bandwidth", "rate or { rate = \"10MB/s\", queue = \"64KB\" }",
        "Bandwidth per link, not shared between links. Default: inherited.").value_or_table(BANDWIDTH),
    key("packets", "{ payload = \"1460B\", header = \"40B\" }",
        "How to split messages into packets. Default: inherited.").table(PACKETS),
    key("ordered", "true or false", "Whether these links deliver messages in the order of sending. Default: inherited."),
];

const CHANGES: &[Key] = &[
    key("at", "duration", "Time of the change.").required(),
    key("for", "duration", "Time after which the change is undone. Default: never."),
    key("add", "[[0, 1], [1, 2]]", "Links to add."),
    key("remove", "[[0, 1]]", "Links to remove."),
    key("attach", "{ nodes = SET, to = SET }", "Replaces all links of `nodes` with links to the nodes in `to`.").table(ATTACH),
    key("move", "{ nodes = SET, to = \"eu\" }",
        "Moves nodes and their clients to another region or zone.").table(MOVE),
];

const ATTACH: &[Key] =
    &[key("nodes", "SET", "Nodes that get new neighbours.").required(), key("to", "SET", "The new neighbours.").required()];
const MOVE: &[Key] =
    &[key("nodes", "SET", "Nodes to move.").required(), key("to", "a region or zone", "The new location.").required()];

pub(super) const REORDERING: &[Key] = &[
    key("probability", "probability", "Probability that a message gets the additional delay.").required(),
    latency_key("extra", "The additional delay.").required(),
];

const BURSTS: &[Key] = &[
    key("begin", "probability", "Probability, per message, that a good link turns bad.").required(),
    key("end", "probability", "Probability, per message, that a bad link turns good.").required(),
    key("loss-good", "probability", "Probability that a good link loses a message. Default: 0."),
    key("loss-bad", "probability", "Probability that a bad link loses a message. Default: 1."),
];

const CORRUPTION: &[Key] = &[
    key("probability", "probability", "Probability that a message is corrupted.").required(),
    key("undetected", "probability",
        "Probability that the checksum misses the corruption. Messages with detected corruption are dropped. Default: 0."),
];

/// The policies for messages and requests that arrive when a host's inbox is full.
pub const OVERFLOW: &[Key] = &[
    key("shed", "no options", "The message or request is dropped.").table(&[]),
    key("crash", "{ restart-after = \"2s\" }", "The host crashes.").table(OVERFLOW_CRASH),
];
const OVERFLOW_CRASH: &[Key] = &[key("restart-after", "duration", "Time after which the host restarts. Default: never.")];

/// The keys of `[hosts]`, or of an entry of `[[hosts]]`.
pub const HOSTS: &[Key] = &[
    key("nodes", "SET", "Nodes that this entry applies to. Default: all."),
    latency_key("service", "Time to process a message or request. A host processes one at a time. Default: 0."),
    key("service-by-kind", "{ append = \"1ms\", heartbeat = \"immediate\" }",
        "Exceptions from `service`: a latency for a kind of message or for client-request, or \"immediate\" to bypass the inbox.")
    .with_shape(super::ValueShape::Names),
    key("inbox", "whole number",
        "Maximum number of messages and requests in the host, queued or being processed. Default: unlimited."),
    key("overflow", "\"shed\", \"crash\" or { crash = { restart-after = \"2s\" } }",
        "What happens if the inbox is full: the message is dropped (\"shed\"), or the host crashes. Default: \"shed\".")
    .value_or_table(OVERFLOW),
    key("egress", "rate or { rate = \"125MB/s\", queue = \"1MB\" }",
        "Bandwidth of the host's network interface, for everything it sends. Default: unlimited.").value_or_table(BANDWIDTH),
];
