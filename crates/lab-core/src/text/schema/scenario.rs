//! Declares the top-level keys of a scenario file and the keys of its smaller sections.

use super::schedule::SCHEDULE;
use super::workload::WORKLOAD;
use super::{FAULT, HOSTS, Key, NEMESIS, NETWORK, ValueShape, key, latency_key, types};

/// The top-level keys of a scenario.
pub const SCENARIO: &[Key] = &[
    key("schema", types::FORMAT_VERSION, "Version of the file format.").required(),
    key("name", types::NAME, "Name of the scenario, used in reports and file names.").required(),
    key("summary", types::TEXT, "What happens in the scenario, in one sentence."),
    key("teaches", types::TEXT, "What students can learn from the scenario."),
    key("seed", types::INTEGER, "Seed that determines all random choices of a run. Default: 1."),
    key("branches", types::TEXT,
        "Moments from which the run takes its random choices from another seed, such as \"1.5s/7,2s/9/priorities\". `quorate run --guided` prints them. Default: none."),
    key("duration", types::DURATION, "Simulated time at which the run ends.").required(),
    key("until", types::STOP_CONDITION,
        "When to end a run: after the full \"duration\", or earlier, once all replicas have converged. Default: \"duration\"."),
    key("variant", types::VARIANT,
        "Variant of the protocol to run: the correct one (\"right\"), or one with a planted bug. Default: \"right\"."),
    key("ties", types::TIE_BREAK,
        "Order of simultaneous events: shuffled by the seed, or by node number. Default: \"permuted\"."),
    key("nodes", types::INTEGER, "Number of nodes. They are numbered from 0.").required(),
    key("parameters", types::table("[parameters]"),
        "Named values for use in expressions: with f = 1, nodes = \"3*f+1\" is 4.").with_shape(ValueShape::Names),
    key("protocol", types::PROTOCOL_CHOICE,
        "The protocol to run: a table with its options, or just its name. Among several tables, `use = \"NAME\"` chooses one.").required().with_shape(ValueShape::Protocol),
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
        "Speed and size of the nodes' disks. Default: instant and unlimited.").table_or_tables(DISKS),
    key("clocks", types::table("[clocks] or [[clocks]]"), "Errors of the nodes' clocks. Default: exact clocks.").table_or_tables(CLOCKS),
    key("faults", types::table("[[faults]]"), "Faults that start at a fixed time or on a trigger event.").tables(FAULT),
    key("nemesis", types::table("[nemesis]"), "Random faults, drawn from the seed.").table(NEMESIS),
    key("draw", types::DRAW,
        "Lets the seeds draw the options, the numbers of nodes, clients and keys, the topology and the workload, around the scenario's values. Default: false.").value_or_table(DRAW),
    key("workload", types::table("[workload]"), "Operations that clients send.").table(WORKLOAD),
    key("window", types::table("[window]"),
        "The measurement window of ops.goodput, ops.offered, ops.unanswered, ops.overloaded, the utilisations and window.*. Default: the time in which clients are active.").table(WINDOW),
    key("monitoring", types::table("[monitoring]"), "Metrics over time, for reports, figures and alerts.").table(MONITORING),
    key("alerts", types::table("[[alerts]]"),
        "Thresholds on metrics over time. Each adds the metrics alerts.NAME.fired, .false_alarms, .missed, .time_to_fire and .firing_time.").tables(ALERT),
    key("schedule", types::table("[schedule]"), "Scripted outcomes that replace random draws. `quorate run --record` writes a run's schedule.").table(SCHEDULE),
    key("explore", types::table("[explore]"), "Bounds of the exhaustive search of `quorate explore`. Runs ignore them.").table(EXPLORE),
    key("expect", types::table("[expect]"),
        "Conditions that every run must satisfy, each as NAME = \"check or bound\".").with_shape(ValueShape::Names),
    key("ci", types::table("[ci]"), "How `quorate check` runs the scenario.").table(CI),
];

const DISKS: &[Key] = &[
    key("nodes", types::SET, "Nodes that this entry applies to. Default: all."),
    latency_key("sync", "Duration of a forced write (fsync). Writes queue behind each other. Default: 0."),
    key("capacity", types::BYTES, "Size of the disk. Each record takes 12 bytes in addition to its content. Default: unlimited."),
];

const CLOCKS: &[Key] = &[
    key("nodes", types::SET, "Nodes that this entry applies to. Default: all."),
    key("offset", types::DURATION_SPREAD,
        "Error of the wall clock at the start of the run. Default: 0.").value_or_table(SPREAD),
    key("drift_ppm", types::NUMBER_SPREAD,
        "How much faster the clock runs than true time, in parts per million. Default: 0.").value_or_table(SPREAD),
    key("wander", types::table("{ ppm = 5, period = \"1h\" }"),
        "Periodic variation of the drift, as caused by temperature. Default: none.").table(WANDER),
    key("bound", types::DURATION, "Maximum clock error that replicas assume, even if the actual error is larger. Default: none."),
    key("jumps", types::table("{ every = \"10m\", by = \"200ms\" }"), "Repeated jumps of the wall clock. Default: none.").table(JUMPS),
];

const WANDER: &[Key] = &[
    key("ppm", types::NUMBER, "Largest change of the drift in either direction, in parts per million.").required(),
    key("period", types::DURATION, "Time from one maximum to the next. Each clock starts at a random phase.").required(),
];
const JUMPS: &[Key] = &[
    latency_key("every", "Time between two jumps.").required(),
    key("by", types::DURATION_SPREAD, "Size of a jump.").required().value_or_table(SPREAD),
];

/// The distributions of a clock offset or drift. A constant can also be written as a plain value.
pub(super) const SPREAD: &[Key] = &[
    key("constant", types::VALUE, "The same value each time."),
    key("uniform", types::VALUE_RANGE, "Uniform between two values, both included."),
    key("normal", types::table("{ mean = 0, stddev = 20 }"), "Normal distribution.").table(NORMAL),
];
const NORMAL: &[Key] =
    &[key("mean", types::VALUE, "The mean.").required(), key("stddev", types::VALUE, "The standard deviation.").required()];

const DRAW: &[Key] = &[
    key("only", types::DRAWN_KEYS,
        "The keys to draw. A table such as \"workload\" stands for its keys, and \"durations\" for the options that take one. A key that is named in full is drawn even if it is a choice that the scenario makes. Default: all."),
    key("except", types::DRAWN_KEYS, "The keys that keep their values, written like those of `only`. Default: none."),
    key("among", types::table("{ \"network.loss\" = [0.01, 0.1] }"),
        "The values to draw from for any further keys, each as \"KEY\" = [VALUE, …].").with_shape(ValueShape::Names),
];

const WINDOW: &[Key] = &[
    key("warm-up", types::DURATION, "Time after the start of the first clients that is not measured. Default: 0."),
    key("cool-down", types::DURATION, "Time before the end of the last clients that is not measured. Default: 0."),
];

const MONITORING: &[Key] = &[
    key("interval", types::DURATION,
        "Time between two samples, and between two evaluations of the alerts. Default: about a hundredth of the run, or less so that it divides the periods of the alerts."),
    key("metrics", types::table("[monitoring.metrics]"),
        "Metrics over time to report, each as NAME = \"definition\", such as \"rate(ops.retries)\" or \"ops.refused / ops.started\".").with_shape(ValueShape::Names),
];

const ALERT: &[Key] = &[
    key("name", types::TEXT, "Name of the alert in reports and metrics.").required(),
    key("when", types::TEXT, "A metric over time and its threshold, such as \"ops.failure_rate > 1%\" or \"replication.lag > 5s\".").required(),
    key("window", types::DURATION, "The metric is computed over this much of the past. Default: one interval."),
    key("for", types::DURATION, "The alert fires when its condition has held for this long. Default: 0."),
    key("grace", types::DURATION,
        "An alert that fires within this time after the end of a fault is no false alarm. Default: the sum of \"window\" and \"for\"."),
];

const EXPLORE: &[Key] = &[
    key("operations", types::INTEGER, "Maximum number of client operations on a path. Default: the planned operations, and 2 more if there are clients."),
    key("timers", types::INTEGER, "Maximum number of timers that fire on a path, including timeouts of clients. Default: 2."),
    key("crashes", types::INTEGER, "Maximum number of crashes on a path. Default: 0."),
    key("restarts", types::FLAG,
        "Whether a crashed node may restart at any time. If not, the search also looks for states in which the live nodes can never decide. Default: true."),
    key("losses", types::INTEGER, "Maximum number of lost messages on a path. Any message may be late without this. Default: 0."),
    key("duplicates", types::INTEGER, "Maximum number of messages on a path that arrive twice. Default: 0."),
    key("lies", types::INTEGER, "Maximum number of forged messages on a path, from the nodes that a byzantine fault names. Default: 0."),
    key("depth", types::INTEGER, "Maximum number of steps of a path. Default: no limit."),
    key("states", types::INTEGER, "The search gives up after this many states, and is undecided. Default: 2000000."),
    key("final-states", types::FLAG, "Whether to run all checks in each state in which only timers and faults remain. Default: true."),
];

const CI: &[Key] = &[
    key("seeds", types::INTEGER, "Maximum number of seeds to run. Default: 20."),
    key("skip", types::FLAG, "Whether to skip the scenario. Default: false."),
];
