//! Declares the top-level keys of a scenario file and the keys of its smaller sections.

use super::codecs::{Codec, DURATION, FLAG, POSITIVE_DURATION, RANDOM_DURATION, TEXT, bytes_json, codec};
use super::declared::{Declared, optional, required};
use super::{
    FAULT, HOSTS, Key, NEMESIS, NETWORK, ValueShape, key, schedule::SCHEDULE, section::Section, types, workload::WORKLOAD,
};
use crate::plan::{Ci, Plan};
use crate::text::explore::UNSET;
use crate::text::{clocks, disks, protocol};
use quorate_engine::exploration::Exploration;
use quorate_engine::meter::WindowMargins;
use quorate_engine::monitoring_settings::AlertRule;
use quorate_engine::setup::{ClockGroup, ClockJumps, DiskGroup, Settings, Wander};
use quorate_engine::spread::Spread;
use quorate_engine::time::format_signed_duration;

/// The top-level keys of a scenario.
pub const SCENARIO: &[Key] = TOP_LEVEL.keys;
pub(crate) const TOP_LEVEL: Section<Plan, Settings> = section![
    key("schema", types::FORMAT_VERSION, "Version of the file. With 1, a few omitted keys keep the values of early versions of quorate. Default: 2."),
    key("name", types::NAME, "Name of the scenario, used in reports and file names.").required(),
    optional("summary", TEXT, "What happens in the scenario, in one sentence.") => .summary,
    optional("teaches", TEXT, "What students can learn from the scenario.") => .teaches,
    defaulted!("seed", integer!(0..=u64::MAX), 1, "Seed that determines all random choices of a run.") => .seed,
    key("branches", types::TEXT,
        "Moments from which the run takes its random choices from another seed, such as \"1.5s/7,2s/9/priorities\". `quorate run --guided` prints them. Default: none."),
    key("duration", types::DURATION, "Simulated time at which requests and faults end. The run then finishes what it began.").required(),
    defaulted!("until", types::STOP_CONDITION, "duration",
        "When to end a run: after the full \"duration\", or earlier, once all replicas have converged.") => .until,
    key("variant", types::VARIANT,
        "The planted mistake to switch on, or \"right\" for none. Default: \"right\"."),
    defaulted!("ties", types::TIE_BREAK, "permuted",
        "Order of simultaneous events: shuffled by the seed, or by node number.") => .ties,
    key("nodes", types::INTEGER, "Number of nodes. They are numbered from 0.").required(),
    key("parameters", types::table("[parameters]"),
        "Named values for use in expressions: with f = 1, nodes = \"3*f+1\" is 4.").with_shape(ValueShape::Names),
    key("protocol", types::PROTOCOL_CHOICE,
        "The protocol to run: a table with its options, or just its name. Among several tables, `use = \"NAME\"` chooses one.").required().with_shape(ValueShape::Protocol),
    defaulted!("timer-scale", codec(types::NUMBER, protocol::parse_timer_scale, |scale| (*scale).into()), 1,
        "Multiplies the defaults of the protocol's timers, for a slow network. It is rounded up to a whole number, at least 1. Expressions may use it, as in duration = \"10s * timer-scale\".")
    .hiding_default() => .timer_scale,
    key("first-leader", types::NODE_OR_REGION,
        "The node that leads first. A region stands for its lowest node. Default: the protocol's own choice."),
    key("regions", types::REGIONS,
        "Location of the replicas: NAME = SET for a region, \"NAME/ZONE\" = SET for a zone in a region. A list of names spreads the nodes over these regions in turn.").with_shape(ValueShape::Names),
    key("roles", types::table("[roles]"),
        "Groups of nodes that do different work: NAME = SET. Elsewhere, \"role:NAME\" selects the nodes of a role.").with_shape(ValueShape::Names),
    key("network", types::table("[network]"), "Links between the nodes. Default: 1 ms latency and no loss.").table(NETWORK),
    key("hosts", types::table("[hosts] or [[hosts]]"),
        "Processing time and queues of the nodes' machines. Default: no processing time.").table_or_tables(HOSTS),
    key("disks", types::table("[disks] or [[disks]]"),
        "Speed and size of the nodes' disks. Default: instant and unlimited.").table_or_tables(DISKS.keys),
        defaulted!("withhold-freed", FLAG, false,
        "Whether a node that restarts recovers without the records that its snapshots have freed. Swarms and `--verify` always withhold them.")
    .hiding_default() => settings.withholds_freed_records,
    key("clocks", types::table("[clocks] or [[clocks]]"), "Errors of the nodes' clocks. Default: exact clocks.").table_or_tables(CLOCKS.keys),
    key("initial", types::table("[initial]"),
        "The state from which the nodes start: NAME = VALUE for all nodes, n0.NAME = VALUE for one. `quorate describe PROTOCOL` lists the names.").with_shape(ValueShape::Names),
    key("steps", types::table("[[steps]]"), "Messages to lose or delay, and timers to fire, chosen by name.").tables(STEP),
    key("faults", types::table("[[faults]]"), "Faults that start at a fixed time or on a trigger event.").tables(FAULT),
    key("outages", types::OUTAGES, "Recorded outages (CSV) to replay as crashes. A node returns when the last of its outages ends.")
    .value_or_table(super::outages::OUTAGES),
    key("nemesis", types::table("[nemesis]"), "Random faults, drawn from the seed.").table(NEMESIS),
    key("draw", types::DRAW,
        "Lets the seeds draw the options, the numbers of nodes, clients and keys, the topology and the workload, around the scenario's values. Default: false.").value_or_table(DRAW),
    key("workload", types::table("[workload]"), "Operations that clients send.").table(WORKLOAD.keys),
    key("window", types::table("[window]"),
        "The measurement window of ops.goodput, ops.offered, ops.unanswered, ops.overloaded, the utilisations and window.*. Default: the time in which clients are active.").table(WINDOW.keys),
    key("monitoring", types::table("[monitoring]"), "Metrics over time, for reports, figures and alerts.").table(MONITORING),
    key("alerts", types::table("[[alerts]]"),
        "Thresholds on metrics over time. Each adds the metrics alerts.NAME.fired, .false_alarms, .missed, .time_to_fire and .firing_time.").tables(ALERT.keys),
    key("schedule", types::table("[schedule]"), "Scripted outcomes that replace random draws. `quorate run --record` writes a run's schedule.").table(SCHEDULE),
    key("explore", types::table("[explore]"), "Bounds of the exhaustive search of `quorate explore`. Runs ignore them.").table(EXPLORE.keys),
    key("measures", types::table("[measures]"),
        "Metrics of your own, each as NAME = \"expression\", such as \"bytes.total / nodes\".").with_shape(ValueShape::Names),
    key("expect", types::table("[expect]"),
        "Conditions that every run must satisfy, each as NAME = \"check or bound\". An ending such as \"if nodes <= 256\" or \"if unchanged\" says when one applies.").with_shape(ValueShape::Names),
    key("judge-histories", types::FLAG, "If false, runs only measure, and judge no history. `--no-judge` sets this. Default: true."),
    key("cases", types::table("[cases.NAME]"),
        "Named sets of overrides, which run side by side, each with an optional `label` for figures. An expectation can bound one by another: \"bytes.total of delta < state\".").with_shape(ValueShape::Names),
    key("case", types::TEXT, "The only one of the cases to run, as with --case. Default: each in turn."),
    key("axes", types::table("[axes.NAME]"),
        "Further sets of cases. Each is a key of the grid, whose values are named sets of overrides with an optional `label` for figures. `--set NAME=VALUE` chooses one, as does `use = \"VALUE\"` in the axis.").with_shape(ValueShape::Names),
    key("experiment", types::table("[experiment]"), "The grid and the table of `run`, `check`, `sweep`, `plot` and `report`.").table(EXPERIMENT),
    key("figures", types::table("[figures.NAME]"),
        "The figures that `quorate sweep` draws, each with the flags of `quorate plot` as keys.").with_shape(ValueShape::Names),
    key("ci", types::table("[ci]"), "How `quorate check` runs the scenario.").table(CI.keys),
    key("inputs", types::table("[inputs]"),
        "The files and variables that programs used when quorate wrote this file, with hashes. They do not affect a run.").with_shape(ValueShape::Names),
];

const STEP: &[Key] = &[
    key("at", types::DURATION, "When the timer fires, or from when sent messages are chosen. Default: \"0s\"."),
    key("lose", types::KIND, "Loses messages of this kind between replicas. \"all\" stands for every kind."),
    key("delay", types::KIND, "Delays messages of this kind between replicas. \"all\" stands for every kind."),
    key("fire", types::TEXT, "Fires the timer of this name, if it is armed."),
    key("by", types::DURATION, "The time that `delay` adds."),
    key("from", types::SET, "Senders of the messages. Default: all."),
    key("to", types::SET, "Receivers of the messages. Default: all."),
    key("count", types::INTEGER, "Chooses only the first so many messages. Default: all."),
    key("nth", types::INTEGER, "Chooses only the n-th message, counting from 1 and including lost ones. Default: all."),
    key("until", types::DURATION, "Chooses only messages that are sent before this time. Default: the end of the run."),
    key("node", types::NODE, "The node whose timer fires."),
];

pub(crate) const DISKS: Section<DiskGroup> = section![
    key("nodes", types::SET, "Nodes that this entry applies to. Default: all."),
    optional("sync", RANDOM_DURATION, "Duration of a forced write (fsync). Writes queue behind each other. Default: 0.") => .sync,
    optional("capacity", codec(types::BYTES, disks::parse_capacity, bytes_json),
        "Size of the disk. Each record takes 12 bytes in addition to its content. Default: unlimited.") => .capacity_bytes,
];

pub(crate) const CLOCKS: Section<ClockGroup> = section![
    key("nodes", types::SET, "Nodes that this entry applies to. Default: all."),
    defaulted!("offset", OFFSET, "0s" as 0, "Error of the wall clock at the start of the run.") => .offset_ns,
    defaulted!("drift_ppm", DRIFT, 0, "How much faster the clock runs than true time, in parts per million.") => .drift_ppb,
    optional("wander", WANDER, "Periodic variation of the drift, as caused by temperature. Default: none.") => .wander,
    optional("bound", DURATION, "Maximum clock error that replicas assume, even if the actual error is larger. Default: none.") => .bound_ns,
    optional("jumps", JUMPS, "Repeated jumps of the wall clock. Default: none.") => .jumps,
    ; reads_after: ("bound", "jumps"); writes_after: ("bound", "jumps")
];

const WANDER: Codec<Wander> = record!(
    "{ ppm = 5, period = \"1h\" }",
    Wander {
        amplitude_ppb: required(
            "ppm",
            codec(types::NUMBER, clocks::parse_wander_ppb, |ppb| clocks::ppm_json(*ppb)),
            "Largest change of the drift in either direction, in parts per million."
        ),
        period: required(
            "period",
            Codec { read: clocks::parse_wander_period, ..DURATION },
            "Time from one maximum to the next. Each clock starts at a random phase."
        ),
    }
);
const JUMPS: Codec<ClockJumps> = record!("{ every = \"10m\", by = \"200ms\" }", ClockJumps {
    every: required("every", RANDOM_DURATION, "Time between two jumps."),
    by_ns: required("by", Codec { read: clocks::parse_jump_spread, ..OFFSET }, "Size of a jump."),
}, check: clocks::check_jumps);

pub(crate) const OFFSET: Codec<Spread> = codec(
    types::DURATION_SPREAD,
    |value| clocks::parse_spread(value, &clocks::OFFSET),
    |spread| clocks::spread_json(spread, |ns| format_signed_duration(ns).into()),
)
.or_table(SPREAD);
/// Scenarios write parts per million, and the engine takes parts per billion.
pub(crate) const DRIFT: Codec<Spread> = codec(
    types::NUMBER_SPREAD,
    |value| clocks::parse_spread(value, &clocks::DRIFT),
    |spread| clocks::spread_json(spread, clocks::ppm_json),
)
.or_table(SPREAD);

/// The distributions of a clock offset or drift. A constant can also be written as a plain value.
const SPREAD: &[Key] = &[
    key("constant", types::VALUE, "The same value each time."),
    key("uniform", types::VALUE_RANGE, "Uniform between two values, both included."),
    key("normal", types::table("{ mean = 0, stddev = 20 }"), "Normal distribution.").table(NORMAL),
];
const NORMAL: &[Key] =
    &[key("mean", types::VALUE, "The mean.").required(), key("stddev", types::VALUE, "The standard deviation.").required()];

const DRAW: &[Key] = &[
    key(
        "only",
        types::DRAWN_KEYS,
        "The keys to draw. A table such as \"workload\" stands for its keys, and \"durations\" for the options that take one. A key that is named in full is drawn even if it is a choice that the scenario makes. Default: all.",
    ),
    key("except", types::DRAWN_KEYS, "The keys that keep their values, written like those of `only`. Default: none."),
    key(
        "among",
        types::table("{ \"network.loss\" = [0.01, 0.1] }"),
        "The values to draw from for any further keys, each as \"KEY\" = [VALUE, …].",
    )
    .with_shape(ValueShape::Names),
];

pub(crate) const WINDOW: Section<WindowMargins> = section![
    defaulted!("warm-up", DURATION, "0s" as 0, "Time after the start of the first clients that is not measured.") => .warm_up,
    defaulted!("cool-down", DURATION, "0s" as 0, "Time before the end of the last clients that is not measured.") => .cool_down,
];

const EXPERIMENT: &[Key] = &[
    key(
        "vary",
        types::table("{ nodes = [3, 5, 9] }"),
        "The values of each varied key, as with --vary: a list, or a range such as \"0..0.4 step 0.1\".",
    )
    .with_shape(ValueShape::Names),
    key("columns", types::MEASURES, "The measures to tabulate and to plot, as with --columns."),
];

const MONITORING: &[Key] = &[
    key("interval", types::DURATION,
        "Time between two samples, and between two evaluations of the alerts. Default: about a hundredth of the run, or less so that it divides the periods of the alerts."),
    key("metrics", types::table("[monitoring.metrics]"),
        "Metrics over time to report, each as NAME = \"definition\", such as \"rate(ops.retries)\" or \"ops.refused / ops.started\".").with_shape(ValueShape::Names),
];

pub(crate) const ALERT: Section<AlertRule> = section![
    required("name", TEXT, "Name of the alert in reports and metrics.") => .name,
    required("when", TEXT, "A metric over time and its threshold, such as \"ops.failure_rate > 1%\" or \"replication.lag > 5s\".") => .condition,
    optional("window", POSITIVE_DURATION, "The metric is computed over this much of the past. Default: one interval.") => .window,
    defaulted!("for", DURATION, "0s" as 0, "The alert fires when its condition has held for this long.") => .pending,
    optional("grace", DURATION,
        "An alert that fires within this time after the end of a fault is no false alarm. Default: the sum of \"window\" and \"for\".") => .grace,
];

const BOUND: Codec<u32> = Codec { write: |count| (*count != UNSET).then_some(*count).into(), ..integer!(0..=1_000_000_u32) };
pub const EXPLORE: Section<Exploration> = section![
    optional("operations", BOUND, "Maximum number of client operations on a path. Default: the planned operations, and 2 more if there are clients.") => .operations,
    defaulted!("timers", BOUND, 2, "Maximum number of timers that fire on a path, including timeouts of clients.") => .timers,
    defaulted!("crashes", BOUND, 0, "Maximum number of crashes on a path.") => .bounds.crashes,
    defaulted!("restarts", FLAG, true,
        "Whether a crashed node may restart at any time. If not, the search also looks for states in which the live nodes can never decide.")
    .hiding_default() => .allows_restarts,
    defaulted!("losses", BOUND, 0, "Maximum number of lost messages on a path. Any message may be late without this.") => .bounds.losses,
    defaulted!("duplicates", BOUND, 0, "Maximum number of messages on a path that arrive twice.") => .bounds.duplications,
    defaulted!("lies", BOUND, 0, "Maximum number of forged messages on a path, from the nodes that a byzantine fault names.") => .lies,
    optional("depth", BOUND, "Maximum number of steps of a path. Default: no limit.") => .bounds.depth,
    defaulted!("states", integer!(1..=1_u64 << 31), 2000000, "The search gives up after this many states, and is undecided.") => .bounds.states,
    defaulted!("final-states", FLAG, true, "Whether to run all checks in each state in which only timers and faults remain.") => .judges_final_states,
    ; reads_after: ("restarts", "final-states"); writes_after: ("restarts", "final-states")
];

pub(crate) const CI_POINTS: Declared<u32> =
    defaulted!("points", integer!(0..=1_000_000_u32), 0, "The points that `check` awards if the whole scenario holds.")
        .hiding_default();

pub(crate) const CI: Section<Ci> = section![
    defaulted!("seeds", integer!(1..=u32::MAX), 20, "Maximum number of seeds to run. Without this key, a bound on a quantile or a rate, and `check --against`, may run more.") => .seeds,
    defaulted!("skip", FLAG, false, "Whether to skip the scenario.") => .skip,
    CI_POINTS.key,
];
