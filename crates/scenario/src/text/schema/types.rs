//! Declares the types of keys. A type gives a key its help text, its JSON Schema and its examples.


use super::codecs::{Codec, codec, keyword_for};
use ValueType::{Any, Duration, Flag, Integer, List, Number, NumberOrDuration, OneOf, Pair, Text};
use quorate_engine::setup::{Routing, StopCondition, TieBreak};
use quorate_engine::transport::{Opening, Sharing};
use quorate_engine::{fault::UnsyncedTail, topology::GroupLinks, workload::ReplicaChoice};

/// The type of a key's value.
#[derive(Clone, Copy, Debug)]
pub struct Type {
    /// The type as the help shows it: a name or an example. No two types have the same text.
    pub text: &'static str,
    pub values: ValueType,
    /// Empty if the text explains itself.
    pub explanation: &'static str,
}

/// The values that a type accepts.
#[derive(Clone, Copy, Debug)]
pub enum ValueType {
    Duration,
    SignedDuration,
    Size,
    Rate,
    /// Events per unit of time.
    Frequency,
    Integer,
    Number,
    Probability,
    Flag,
    Text,
    Name,
    Set,
    /// A node, such as the leader, that is resolved during the run.
    Target,
    /// A set of nodes that may include targets.
    Nodes,
    /// A number or a duration, depending on the quantity that the table describes.
    NumberOrDuration,
    /// The name of a planted variant.
    Variant,
    Word(&'static str),
    Exactly(u64),
    Pair(&'static ValueType),
    List(&'static ValueType),
    OneOf(&'static [Type]),
    /// A table, whose keys the key's shape declares.
    Table,
    /// Only the parser can tell.
    Any,
}

const fn plain(text: &'static str, values: ValueType) -> Type {
    explained(text, values, "")
}

const fn explained(text: &'static str, values: ValueType, explanation: &'static str) -> Type {
    Type { text, values, explanation }
}

/// The type of a table. `shown` is its header or an example.
pub const fn table(shown: &'static str) -> Type {
    plain(shown, ValueType::Table)
}

macro_rules! word {
    ($word:literal) => { plain(concat!("\"", $word, "\""), ValueType::Word($word)) };
}

/// A type that accepts the values of all these types. Its text is `A, B or C`.
macro_rules! one_of {
    ($($alternative:expr),+) => {{
        const ALTERNATIVES: &[Type] = &[$($alternative),+];
        const JOINED: &JoinedText = &JoinedText::of(ALTERNATIVES);
        plain(JOINED.as_str(), OneOf(ALTERNATIVES))
    }};
}

macro_rules! words {
    ($($word:literal),+) => { one_of![$(word!($word)),+] };
}

macro_rules! types {
    ($($name:ident = $type:expr;)+) => {
        $(pub(in crate::text) const $name: Type = $type;)+
        pub const ALL: &[Type] = &[$($name),+];
    };
}

/// Declares the types whose words stand for the variants of an enum.
macro_rules! choices {
    ($($name:ident: $enum:ident = [$($word:literal => $variant:ident),+];)+) => {
        $(pub(crate) const $name: Codec<$enum> = {
            const KEYWORDS: &[(&str, $enum)] = &[$(($word, $enum::$variant)),+];
            codec(words![$($word),+], |value| value.choice(KEYWORDS), |value| keyword_for(KEYWORDS, *value).into())
        };)+
    };
}

choices! {
    STOP_CONDITION: StopCondition = ["duration" => Duration, "converged" => Converged];
    TIE_BREAK: TieBreak = ["permuted" => Permuted, "source" => Source];
    ROUTING: Routing = ["fewest-hops" => FewestHops, "neighbours" => Neighbours];
    OPENING: Opening = ["open" => AtStart, "on-demand" => OnDemand];
    SHARING: Sharing = ["fair" => Fair, "fifo" => Fifo, "router" => Router];
    GROUP_LINKS: GroupLinks = ["mesh" => Mesh, "star" => Star];
    TAIL: UnsyncedTail = ["lost" => Lost, "torn" => Torn];
    REPLICA_CHOICE: ReplicaChoice = ["home" => Home, "any" => Random, "turn" => RoundRobin, "sticky" => Sticky];
}

const LATENCY_EXPLANATION: &str = "a duration such as \"5ms\", or a table such as { uniform = [\"1ms\", \"10ms\"] }";

types! {
    // The help explains these in this order. A text must precede any text that is its prefix.
    SIGNED_DURATION = explained("duration, negative allowed", ValueType::SignedDuration, "a duration, which may be negative: \"-50ms\"");
    DURATION = explained("duration", Duration, "a number with a unit (ns, us, ms, s, m, h or d): \"1.5s\"");
    LATENCY = explained("latency", Duration, LATENCY_EXPLANATION);
    LATENCY_IN_EXAMPLE = explained("LATENCY", Duration, LATENCY_EXPLANATION);
    LATENCY_ROWS = explained("rows of latencies", List(&List(&Duration)),
        "[[\"-\", \"40ms\"], [\"45ms\", \"-\"]]: a row and a column for each region");
    DURATION_ROWS = explained("rows of durations", List(&List(&Duration)),
        "[[\"-\", \"80ms\"], [\"80ms\", \"-\"]]: a row and a column for each region");
    BYTES = explained("bytes", ValueType::Size, "a number with a unit (B, KB, MB, GB, KiB, MiB or GiB): \"64KB\"");
    RATE = explained("rate", ValueType::Rate, "bytes or bits per second: \"10MB/s\", \"1Gbit/s\"");
    FREQUENCY = explained("frequency", ValueType::Frequency, "a number per unit of time: \"500/s\", \"2/min\"");
    NODE = explained("node", Integer, "a node number, counted from 0");
    PROBABILITY = explained("probability", ValueType::Probability, "a number from 0 to 1, or a percentage: \"5%\"");
    PATH = explained("path", Text, "the path of a file, relative to the scenario");
    REGION = explained("a region or zone", Text, "a name under [regions]");
    SET = explained("SET", ValueType::Set, "7, \"0..60\" (excludes node 60), \"4..nodes\", \"10%\" (the first tenth), \"minority\", \"majority\", \"all\", \"region:NAME\", \"zone:NAME\", \"role:NAME\", or a list of these");
    TARGET = explained("TARGET", ValueType::Target, "\"leader\" (the latest leader) or \"fact:NAME\" (the last node to state this fact)");
    NODES = explained("NODES", ValueType::Nodes,
        "7, \"0..60\" (excludes node 60), \"4..nodes\", \"10%\" (the first tenth), \"minority\", \"majority\", \"all\", \"region:NAME\", \"zone:NAME\", \"role:NAME\", \"leader\" (the latest leader), \"fact:NAME\" (the last node to state this fact), \"there\" (the node where the trigger fired), \"leader+1\" (the next node by number), or a list of these");
    PROTOCOL = explained("PROTOCOL", Text, "the name of a protocol, to run it with default options; see quorate list protocols");
    FACT = explained("FACT", Text, "the name of a fact of the protocol; quorate describe PROTOCOL lists them");
    KIND = explained("KIND", Text, "a message kind of the protocol; quorate describe PROTOCOL lists them");

    FORMAT_VERSION = one_of![plain("1", ValueType::Exactly(1)), plain("2", ValueType::Exactly(2))];
    INTEGER = plain("whole number", Integer);
    EVEN_INTEGER = plain("even whole number", Integer);
    NUMBER = plain("number", Number);
    FACTOR = plain("number from 1", Number);
    VALUE = plain("value", NumberOrDuration);
    FLAG = plain("true or false", Flag);
    TRUE = plain("true", Flag);
    TEXT = plain("text", Text);
    NAME = plain("a-z, 0-9 and -", ValueType::Name);
    BODY = plain("{ type = \"reserve\", seats = 2 }", Any);
    KEY_OR_BODY = plain("whole number, or { type = \"reserve\", seats = 2 }", Any);
    TRACE_ROWS = plain("a file's path or its content", Text);
    COLUMN = plain("column's name, or number from 1", Any);
    OPTIONAL_COLUMN = plain("column's name, number from 1, or false", Any);
    FILE_WORDS = plain("words or numbers of the file", Any);
    TRACE_ORIGIN = plain("time or date", Any);
    VALUE_PER_COLUMN = plain("one value, or a list of one for each column", Any);
    TEXT_PER_COLUMN = plain("one text, or a list of one for each column", Any);

    SET_PAIR = plain("[SET, SET]", Pair(&ValueType::Set));
    NODES_PAIR = plain("[NODES, NODES]", Pair(&ValueType::Nodes));
    NODES_LIST = plain("[NODES, NODES, …]", List(&ValueType::Nodes));
    DURATION_RANGE = plain("[\"1ms\", \"10ms\"]", Pair(&Duration));
    DURATION_LIST = plain("[duration, duration, …]", List(&Duration));
    VALUE_RANGE = plain("[low, high]", Pair(&NumberOrDuration));
    LENGTH_RANGE = plain("[2, 4]", Pair(&Number));
    LINKS = plain("[[0, 1], [1, 2]]", List(&Pair(&Number)));
    REMOVED_LINKS = plain("[[0, 1]]", List(&Pair(&Number)));
    REGION_NAMES = plain("[\"eu\", \"us\"]", List(&Text));
    NETWORK_REGION_NAMES = plain("[\"ireland\", …]", List(&Text));
    PARTITION_KINDS = plain("[\"halves\", \"bridge\"]", List(&Text));
    FAULT_CLASSES = plain("[\"crashes\", …]", List(&Text));
    REACTIONS = plain("[\"isolate\", …]", List(&Text));
    FACT_NAMES = plain("[FACT, …]", List(&Text));
    KIND_NAMES = plain("[KIND, …]", List(&Text));
    COLUMN_NAMES = plain("[\"n = 100\", …]", List(&Text));
    MECHANISM_NAMES = plain("[\"Raft\", …]", List(&Text));
    QUANTITY_NAMES = plain("[\"time\", …]", List(&Text));
    CHECK_NAMES = plain("[\"converges\", …]", List(&Text));
    OPERATION_WORDS = plain("[\"get\", …]", List(&Text));
    MEASURES = plain("[\"messages.total\", …]", List(&Text));
    DRAWN_KEYS = plain("[\"nodes\", …]", List(&Text));
    PROTOCOL_NAMES = plain("[\"raft\", …]", List(&Text));

    EVERYTHING = word!("all");
    PRESET = words!["harsh", "classic"];
    MATRIX_FIGURES = word!("rtt ms");
    LOSS_UNIT = words!["message", "packet"];
    REPEATS = words!["median", "samples"];
    DATE_ORDER = words!["day-first", "month-first", "year-first"];
    SEPARATOR = words![",", ";", "|", "tab", "space"];
    OUTAGE_EXTENT = words!["region", "everything"];
    DEPARTURE = words!["leave", "crash", "pause"];
    BASIS = words!["published", "common-claim", "formula", "simulation"];
    SOURCE_LABEL = words!["claimed", "published"];
    EXTRA_COLUMN = words!["closed", "claimed"];
    OPERATION_KIND = words!["updates", "transactions", "edits", "moves"];

    VARIANT = one_of![word!("right"), plain("a planted mistake", ValueType::Variant)];
    FAULT_TIME = one_of![DURATION, table("{ uniform = [\"5s\", \"6s\"] }")];
    SPARE_COUNT = one_of![INTEGER, word!("minority"), word!("none")];
    AFFECTED_COUNT = one_of![INTEGER, word!("minority"), word!("majority"), word!("all")];
    OCCURRENCE = one_of![INTEGER, word!("every")];
    SET_OR_TARGET = one_of![SET, TARGET];
    NODE_OR_NODES = one_of![NODE, NODES];
    NODE_OR_CLIENT = one_of![NODE, TEXT];
    QUANTITY_NAME_OR_NAMES = one_of![TEXT, QUANTITY_NAMES];

    NODE_OR_REGION = one_of![NODE, REGION];
    REGIONS = one_of![table("[regions]"), REGION_NAMES];
    SEARCH_METHOD = words!["racing", "annealing", "genetic", "swarm", "ants", "random", "grid"];
    SEARCH_GOAL = words!["minimise", "maximise"];
    KEY_RANGES = plain("[\"KEY=LOW..HIGH\", …]", List(&Text));
    PROTOCOL_CHOICE = one_of![table("[protocol.NAME]"), PROTOCOL];
    NUMBER_SPREAD = one_of![NUMBER, table("distribution")];
    DURATION_SPREAD = plain("duration, negative allowed, or distribution", OneOf(&[SIGNED_DURATION, table("distribution")]));
    TOPOLOGY = plain("\"ring\", { small-world = { degree = 6, rewire = 0.1 } }", OneOf(&[word!("ring"), table("topology")]));
    BANDWIDTH = one_of![RATE, table("{ rate = \"10MB/s\", queue = \"64KB\" }")];
    EGRESS = one_of![RATE, table("{ rate = \"125MB/s\", queue = \"1MB\" }")];
    OVERFLOW = one_of![word!("shed"), word!("crash"), table("{ crash = { restart-after = \"2s\" } }")];
    TRANSPORT = one_of![word!("datagram"), word!("tcp"), table("{ tcp = { initial-window = 20 } }")];
    MESSAGE_KINDS = plain("[\"heartbeat\", …]", List(&Text));
    INTEGERS = plain("[3, 5, …]", List(&Integer));
    WRITTEN_KEY = one_of![INTEGER, INTEGERS, word!("fresh")];
    ACCESSED_KEY = one_of![INTEGER, INTEGERS, word!("added")];
    GIVEN_VALUES = one_of![INTEGER, INTEGERS];
    KEY_SPACE = one_of![INTEGER, word!("fresh"), table("{ count = 1000, zipf = 0.99 }")];
    TRACE = one_of![PATH, table("{ file = \"requests.csv\", speed = 2 }")];
    OUTAGES = one_of![PATH, table("{ file = \"outages.csv\", speed = 3600 }")];
    FLAG_OR_AUTO = one_of![FLAG, word!("auto")];
    DRAW = one_of![FLAG, table("{ except = [\"nodes\"] }")];
    BACKOFF = one_of![DURATION, table("{ first = \"10ms\", most = \"1s\" }")];
    TRIGGER = one_of![FACT, table("{ fact = \"wrote\", nth = 2 }")];
    CRASH = one_of![NODES, table("{ nodes = NODES, tail = \"torn\" }")];
    BEHAVIOUR = one_of![word!("silent"), word!("equivocating"), word!("twins"), table("{ delaying = \"50ms\" }")];
    PARTITION = one_of![table("{ groups = [NODES, NODES] }"), table("{ isolate = NODES }"), table("{ from = NODES, to = NODES }"),
        table("{ bridge = 2 }"), table("{ ring-of-majorities = SET }")];
}

impl Type {
    /// The types of which this one is the union, or else the type itself.
    pub fn alternatives(&self) -> &[Type] {
        if let OneOf(alternatives) = self.values { alternatives } else { std::slice::from_ref(self) }
    }
}

/// The texts of alternatives, joined at compile time.
struct JoinedText {
    bytes: [u8; 256],
    length: usize,
}

impl JoinedText {
    const fn of(alternatives: &[Type]) -> JoinedText {
        let (mut joined, mut index) = (JoinedText { bytes: [0; 256], length: 0 }, 0);
        while index < alternatives.len() {
            joined.push(if index == 0 { "" } else if index + 1 < alternatives.len() { ", " } else { " or " });
            joined.push(alternatives[index].text);
            index += 1;
        }
        joined
    }

    const fn push(&mut self, text: &str) {
        let free = self.bytes.split_at_mut(self.length).1;
        free.split_at_mut(text.len()).0.copy_from_slice(text.as_bytes());
        self.length += text.len();
    }

    const fn as_str(&self) -> &str {
        match str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => panic!("joined texts are valid UTF-8"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_identifies_its_type() {
        for (index, listed) in ALL.iter().enumerate() {
            assert!(ALL[..index].iter().all(|earlier| earlier.text != listed.text), "two types have the text {}", listed.text);
        }
    }

    #[test]
    fn the_texts_of_alternatives_are_joined() {
        assert_eq!(TAIL.takes.text, "\"lost\" or \"torn\"");
        assert_eq!(SPARE_COUNT.text, "whole number, \"minority\" or \"none\"");
    }
}
