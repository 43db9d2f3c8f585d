//! Declares the keys of `[network]` and `[hosts]`.

use super::codecs::{self, Codec, DURATION, FLAG, PROBABILITY, RANDOM_DURATION, bytes_json, codec};
use super::declared::{Declared, optional, required};
use super::{Key, LATENCY, TOPOLOGY, ValueShape, key, section::Section, types};
use crate::plan::{LinkOptions, NetworkPlan};
use crate::text::network::{bandwidth_json, check_bursts, parse_bandwidth, parse_packet_bytes};
use crate::text::transport::{parse_transport, transport_json};
use quorate_engine::fault::{BurstLoss, Corruption};
use quorate_engine::random::Probability;
use quorate_engine::setup::{Bandwidth, Packets, Reordering, Settings};
use quorate_engine::transport::{Tcp, Transport};

/// The keys of `[network]`.
pub const NETWORK: &[Key] = NETWORK_SECTION.keys;
pub(crate) const NETWORK_SECTION: Section<NetworkPlan, Settings> = section![
    key("topology", types::TOPOLOGY,
        "Which nodes are linked. Default: \"mesh\".").value_or_table(TOPOLOGY),
    defaulted!("routing", types::ROUTING, "fewest-hops",
        "Whether messages to nodes without a direct link take the shortest path or are lost (\"neighbours\").") => .routing,
    optional("reroute-after", DURATION,
        "Time after which routes avoid a crashed relay or a cut link, and after which they use it again. Default: routes ignore faults.") => .reroute_after,
    defaulted!("transport", TRANSPORT, "datagram",
        "Whether each message travels alone, or in a TCP connection, which repairs loss and keeps the order.").hiding_default() => .link.transport,
    key("priorities", types::MESSAGE_KINDS,
        "Kinds of message that go before those that have not begun in a TCP connection, the most urgent first. Default: none."),
    defaulted!("latency", codecs::LATENCY, "1ms", "One-way delay of a message.") => .link.latency,
    defaulted!("loss", PROBABILITY, 0, "Probability that a message, or a segment of TCP, is lost.") => .link.loss,
    DUPLICATION_KEY => .link.duplication, REORDERING_KEY => .link.reordering,
    BURSTS_KEY => .link.bursts, CORRUPTION_KEY => .link.corruption,
    optional("bandwidth", LINK_BANDWIDTH,
        "Bandwidth of each link. Every ordered pair of nodes has its own link. Default: unlimited.") => .link.bandwidth,
    optional("packets", PACKETS, "How to split messages into packets. Headers count as bytes sent. Default: no packets, or with TCP 1,460 B and a header of 40 B.") => .link.packets,
    key("loss-per", types::LOSS_UNIT,
        "Whether `loss`, also that of faults, applies to each message or to each of its `packets`. A message needs all its packets. Default: \"message\"."),
    LINK_BANDWIDTH.key("region-bandwidth",
        "Bandwidth that all messages from one region to another share, for each pair and direction. Default: unlimited."),
    defaulted!("ordered", FLAG, false,
        "Whether links deliver messages in the order of sending: a late message holds back the later ones. Links with TCP always do.").hiding_default() => settings.ordered_links,
    key("delay-by-kind", types::table("{ append = \"10ms\" }"),
        "A latency that each link between nodes adds to its own for a kind of message. Default: none.")
    .with_shape(ValueShape::Names),
    optional("client-latency", RANDOM_DURATION,
        "One-way delay between a client and its home replica. With [regions], the link from the home to another replica adds its own delay. Default: 0.") => .client_latency,
    key("matrix", types::table("[network.matrix]"),
        "Latencies between regions. `latency` applies where the matrix has no value.").table(MATRIX),
    key("links", types::table("[[network.links]]"),
        "Overrides the properties of selected links. The first entry that matches a link applies.").tables(LINKS.keys),
    key("changes", types::table("[[network.changes]]"), "Changes to links and node locations during the run.").tables(CHANGES),
    ; reads_after: ("bandwidth", "packets")
];

pub(super) const LOSS_KEY: Declared<Probability> = defaulted!("loss", PROBABILITY, 0, "Probability that a message is lost.");
pub(super) const DUPLICATION_KEY: Declared<Probability> =
    defaulted!("duplication", PROBABILITY, 0, "Probability that a message arrives twice.");
pub(super) const REORDERING_KEY: Declared<Reordering> = optional("reordering", REORDERING,
    "Additional delay of some messages, so that others overtake them. Default: none.");
pub(super) const BURSTS_KEY: Declared<BurstLoss> = optional("bursts", BURSTS,
    "Burst loss: each link switches between a good and a bad state (Gilbert-Elliott model). Default: none.");
pub(super) const CORRUPTION_KEY: Declared<Corruption> =
    optional("corruption", CORRUPTION, "Corruption of messages in transit. Default: none.");
const LINK_BANDWIDTH: Codec<Bandwidth> = codec(types::BANDWIDTH, parse_bandwidth, bandwidth_json).or_table(BANDWIDTH);

/// The table form of a bandwidth. A bandwidth can also be a plain rate.
pub(super) const BANDWIDTH: &[Key] = &[
    key("rate", types::RATE, "Bytes or bits per second, such as \"10MB/s\" or \"1Gbit/s\".").required(),
    key("queue", types::BYTES,
        "Size of the queue, including the message being sent. Messages that do not fit are lost. Default: unlimited."),
];

const PACKETS: Codec<Packets> = record!("{ payload = \"1460B\", header = \"40B\" }", Packets {
    payload_bytes: required("payload", codec(types::BYTES, |value| parse_packet_bytes(value, 1), bytes_json), "Maximum payload per packet."),
    header_bytes: required("header", codec(types::BYTES, |value| parse_packet_bytes(value, 0), bytes_json), "Header size per packet."),
});

const TRANSPORT: Codec<Transport> = codec(types::TRANSPORT, parse_transport, transport_json).or_table(TRANSPORTS);

pub(crate) const TRANSPORTS: &[Key] = &[
    key("datagram", types::table("no options"), "Each message travels alone, and may be lost, duplicated or overtaken.").table(&[]),
    key("tcp", types::table("{ initial-window = 20 }"), "Each pair of nodes, and each client and replica, has a TCP connection.").table(TCP.keys),
];

const SIZE: Codec<u64> = codec(types::BYTES, |value| parse_packet_bytes(value, 1).map(u64::from), bytes_json);

pub(crate) const TCP: Section<Tcp> = section![
    defaulted!("initial-window", integer!(1_u32..=1_000_000), 10, "Congestion window of a new connection, in segments.") => .initial_window,
    defaulted!("max-window", SIZE, "4MiB", "Most bytes in flight on a connection, without headers. One segment always fits.") => .max_window_bytes,
    defaulted!("connections", types::OPENING, "open",
        "Whether connections are open at the start, or each is opened by its first message. After a reset, it always is.") => .opening,
    defaulted!("handshakes", integer!(1_u32..=10), 1, "Round trips that opening a connection takes: 2 with TLS 1.3, and 3 with TLS 1.2.") => .handshakes,
    defaulted!("idle-reset", FLAG, true, "Whether the window of an idle connection shrinks back to the initial one, as in Linux.") => .resets_when_idle,
    defaulted!("sharing", types::SHARING, "fair",
        "Whether the connections of a host take turns at its `egress`, or each puts its whole window into one queue. With \"router\", that queue is outside the host, so a wait in it can cause a timeout.") => .sharing,
    optional("send-buffer", SIZE,
        "Most bytes that wait in a connection, without headers. A message that does not fit is dropped, unless none waits. Default: unlimited.") => .send_buffer_bytes,
];

const MATRIX: &[Key] = &[
    key("regions", types::REGION_NAMES, "Regions or zones, in the order of the rows and columns."),
    key("one-way", types::LATENCY_ROWS,
        "Latencies from the row's region to the column's region. \"-\" uses the opposite direction, or else `network.latency`.")
    .with_shape(ValueShape::Rows(LATENCY)),
    key("rtt", types::DURATION_ROWS,
        "Round-trip times instead of `one-way`. Each direction takes half.").with_shape(ValueShape::Rows(&[])),
    key("name", types::TEXT,
        "A built-in matrix; see quorate list matrices. Without `regions` at the top level, the nodes are spread over all its regions in turn."),
    key("file", types::PATH,
        "CSV file with the matrix: a header such as rtt ms, eu, us, and a row for each region; or from,to,rtt_ms, and a row for each pair.")
    .with_shape(ValueShape::File),
    key("column", types::COLUMN, "Column of the latencies in a file with a row for each pair. Default: the only one that is named like a latency."),
    key("repeats", types::REPEATS,
        "What several rows for one pair give: their median, or samples to draw from. Default: the median, with a warning."),
    super::outages::SEPARATOR,
    super::outages::STRICT,
    key("figures", types::MATRIX_FIGURES,
        "Kind and unit of the values in the file. Without labels, the rows are the regions or, without [regions], the nodes."),
    key("tail", types::FACTOR,
        "Ratio of the 99th percentile to the median. Each plain value becomes the median of a lognormal latency. Default: no tail."),
];

/// A link inherits each property that its entry omits from `[network]` or the matrix.
pub(crate) const LINKS: Section<LinkOptions> = section![
    key("name", types::NAME,
        "Name under which the report counts the messages of these links. Entries named \"plain\" lie beneath all others.").required(),
    key("from", types::SET, "Senders, for links in one direction. Requires `to`."),
    key("to", types::SET, "Receivers, for links in one direction."),
    key("between", types::SET_PAIR, "Links between two sets, in both directions."),
    key("within", types::SET, "Links between nodes of the set."),
    optional("latency", codecs::LATENCY, "One-way delay of a message. Default: inherited.") => .latency,
    optional("transport", TRANSPORT, "Whether messages travel alone or in a TCP connection. Default: inherited.") => .transport,
    optional("loss", PROBABILITY, "Probability that a message, or a segment of TCP, is lost. Default: inherited.") => .loss,
    optional("duplication", PROBABILITY, "Probability that a message arrives twice. Default: inherited.") => .duplication,
    optional("reordering", REORDERING, "Additional delay of some messages. Default: inherited.") => .reordering,
    optional("bursts", BURSTS, "Burst loss. Default: inherited.") => .bursts,
    optional("corruption", CORRUPTION, "Corruption of messages in transit. Default: inherited.") => .corruption,
    optional("bandwidth", LINK_BANDWIDTH, "Bandwidth per link, not shared between links. Default: inherited.") => .bandwidth,
    optional("packets", PACKETS, "How to split messages into packets. Default: inherited.") => .packets,
    LINK_BANDWIDTH.key("shared-bandwidth",
        "Bandwidth that all links with this name share, instead of `region-bandwidth`. With `between`, each direction has its own. Default: none."),
    key("ordered", types::FLAG, "Whether these links deliver messages in the order of sending. Default: inherited."),
    ; reads_after: ("bandwidth", "packets")
];

const CHANGES: &[Key] = &[
    key("at", types::DURATION, "Time of the change.").required(),
    key("for", types::DURATION, "Time after which the change is undone. Default: never."),
    key("until", types::DURATION, "Time at which the change is undone, instead of `for`."),
    key("add", types::LINKS, "Links to add."),
    key("remove", types::REMOVED_LINKS, "Links to remove."),
    key("attach", types::table("{ nodes = SET, to = SET }"), "Replaces all links of `nodes` with links to the nodes in `to`.").table(ATTACH),
    key("move", types::table("{ nodes = SET, to = \"eu\" }"),
        "Moves nodes and their clients to another region or zone.").table(MOVE),
];

const ATTACH: &[Key] =
    &[key("nodes", types::SET, "Nodes that get new neighbours.").required(), key("to", types::SET, "The new neighbours.").required()];
const MOVE: &[Key] =
    &[key("nodes", types::SET, "Nodes to move.").required(), key("to", types::REGION, "The new location.").required()];

const REORDERING: Codec<Reordering> = record!("{ probability = 0.1, extra = \"20ms\" }", Reordering {
    probability: required("probability", PROBABILITY, "Probability that a message gets the additional delay."),
    extra: required("extra", RANDOM_DURATION, "The additional delay."),
});

const BURSTS: Codec<BurstLoss> = record!("{ begin = 0.01, end = 0.2 }", BurstLoss {
    good_to_bad: required("begin", PROBABILITY, "Probability, per message, that a good link turns bad. A link starts bad with probability begin / (begin + end)."),
    bad_to_good: required("end", PROBABILITY, "Probability, per message, that a bad link turns good."),
    loss_good: defaulted!("loss-good", PROBABILITY, 0, "Probability that a good link loses a message."),
    loss_bad: defaulted!("loss-bad", PROBABILITY, 1, "Probability that a bad link loses a message."),
}, check: check_bursts);

const CORRUPTION: Codec<Corruption> = record!("{ probability = 0.01 }", Corruption {
    probability: required("probability", PROBABILITY, "Probability that a message is corrupted."),
    undetected: defaulted!("undetected", PROBABILITY, 0,
        "Probability that the checksum misses the corruption. Messages with detected corruption are dropped."),
}, first: undetected);

/// The policies for messages and requests that arrive when a host's inbox is full.
pub const OVERFLOW: &[Key] = &[
    key("shed", types::table("no options"), "The message or request is dropped.").table(&[]),
    key("crash", types::table("{ restart-after = \"2s\" }"), "The host crashes.").table(OVERFLOW_CRASH),
];
const OVERFLOW_CRASH: &[Key] = &[key("restart-after", types::DURATION, "Time after which the host restarts. Default: never.")];

/// The keys of `[hosts]`, or of an entry of `[[hosts]]`.
pub const HOSTS: &[Key] = &[
    key("nodes", types::SET, "Nodes that this entry applies to. Default: all."),
    RANDOM_DURATION.key("service", "Time to process a message or request. A host processes one at a time. Default: 0."),
    key("service-by-kind", types::table("{ append = \"1ms\", heartbeat = \"immediate\" }"),
        "Exceptions from `service`: a latency for a kind of message or for client-request, or \"immediate\" to bypass the inbox.")
    .with_shape(super::ValueShape::Names),
    key("service-per-byte", types::DURATION, "Further time to process each byte of a message or request, such as \"0.5ns\". Default: 0."),
    RANDOM_DURATION.key("send", "Time to send a message or response, in which the host processes nothing else. Default: 0."),
    key("send-per-byte", types::DURATION, "Further time to send each byte, such as \"0.5ns\". Default: 0."),
    key("inbox", types::INTEGER,
        "Maximum number of messages and requests in the host, queued or being processed. Default: unlimited."),
    key("overflow", types::OVERFLOW,
        "What happens if the inbox is full: the message is dropped (\"shed\"), or the host crashes. Default: \"shed\".")
    .value_or_table(OVERFLOW),
    key("egress", types::EGRESS,
        "Bandwidth of the host's network interface, for everything it sends. Default: unlimited.").value_or_table(BANDWIDTH),
    key("ingress", types::EGRESS,
        "Bandwidth of the host's network interface, for everything it receives. Default: unlimited.").value_or_table(BANDWIDTH),
];
