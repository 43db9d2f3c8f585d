//! Declares the top-level keys of a scenario file and the keys of its smaller sections.

use super::schedule::SCHEDULE;
use super::workload::WORKLOAD;
use super::{FAULT, HOSTS, Key, NEMESIS, NETWORK, ValueShape, key, latency_key};

/// The top-level keys of a scenario.
pub const SCENARIO: &[Key] = &[
    key("schema", "1", "Version of the file format.").required(),
    key("name", "a-z, 0-9 and -", "Name of the scenario, used in reports and file names.").required(),
    key("summary", "text", "What happens in the scenario, in one sentence."),
    key("teaches", "text", "What students can learn from the scenario."),
    key("seed", "whole number", "Seed that determines all random choices of a run. Default: 1."),
    key("duration", "duration", "Simulated time at which the run ends.").required(),
    key("until", "\"duration\" or \"converged\"",
        "When to end a run: after the full \"duration\", or earlier, once all replicas have converged. Default: \"duration\"."),
    key("variant", "\"right\" or a planted variant",
        "Variant of the protocol to run: the correct one (\"right\"), or one with a planted bug. Default: \"right\"."),
    key("ties", "\"permuted\" or \"source\"",
        "Order of simultaneous events: shuffled by the seed, or by node number. Default: \"permuted\"."),
    key("nodes", "whole number", "Number of nodes. They are numbered from 0.").required(),
    key("parameters", "[parameters]",
        "Named values for use in expressions: with f = 1, nodes = \"3*f+1\" is 4.").with_shape(ValueShape::Names),
    key("protocol", "[protocol.NAME] or PROTOCOL",
        "The protocol to run: a table with its options, or just its name. Among several tables, `use = \"NAME\"` chooses one.").required().with_shape(ValueShape::Protocol),
    key("regions", "[regions]",
        "Location of the replicas: NAME = SET for a region, \"NAME/ZONE\" = SET for a zone in a region.").with_shape(ValueShape::Names),
    key("roles", "[roles]",
        "Groups of nodes that do different work: NAME = SET. Elsewhere, \"role:NAME\" selects the nodes of a role.").with_shape(ValueShape::Names),
    key("network", "[network]", "Links between the nodes. Default: 1 ms latency and no loss.").table(NETWORK),
    key("hosts", "[hosts] or [[hosts]]",
        "Processing time and queues of the nodes' machines. Default: no processing time.").table_or_tables(HOSTS),
    key("disks", "[disks] or [[disks]]",
        "Speed and size of the nodes' disks. Default: instant and unlimited.").table_or_tables(DISKS),
    key("clocks", "[clocks] or [[clocks]]", "Errors of the nodes' clocks. Default: exact clocks.").table_or_tables(CLOCKS),
    key("faults", "[[faults]]", "Faults that start at a fixed time or on a trigger event.").tables(FAULT),
    key("nemesis", "[nemesis]", "Random faults, drawn from the seed.").table(NEMESIS),
    key("workload", "[workload]", "Operations that clients send.").table(WORKLOAD),
    key("schedule", "[schedule]", "Scripted outcomes that replace random draws. `quorate run --record` writes a run's schedule.").table(SCHEDULE),
    key("expect", "[expect]",
        "Conditions that every run must satisfy, each as NAME = \"check or bound\".").with_shape(ValueShape::Names),
    key("ci", "[ci]", "How `quorate check` runs the scenario.").table(CI),
];

const DISKS: &[Key] = &[
    key("nodes", "SET", "Nodes that this entry applies to. Default: all."),
    latency_key("sync", "Duration of a forced write (fsync). Writes queue behind each other. Default: 0."),
    key("capacity", "bytes", "Size of the disk. Each record takes 12 bytes in addition to its content. Default: unlimited."),
];

const CLOCKS: &[Key] = &[
    key("nodes", "SET", "Nodes that this entry applies to. Default: all."),
    key("offset", "duration, negative allowed, or distribution",
        "Error of the wall clock at the start of the run. Default: 0.").value_or_table(SPREAD),
    key("drift_ppm", "number or distribution",
        "How much faster the clock runs than true time, in parts per million. Default: 0.").value_or_table(SPREAD),
    key("wander", "{ ppm = 5, period = \"1h\" }",
        "Periodic variation of the drift, as caused by temperature. Default: none.").table(WANDER),
    key("bound", "duration", "Maximum clock error that replicas assume, even if the actual error is larger. Default: none."),
    key("jumps", "{ every = \"10m\", by = \"200ms\" }", "Repeated jumps of the wall clock. Default: none.").table(JUMPS),
];

const WANDER: &[Key] = &[
    key("ppm", "number", "Largest change of the drift in either direction, in parts per million.").required(),
    key("period", "duration", "Time from one maximum to the next. Each clock starts at a random phase.").required(),
];
const JUMPS: &[Key] = &[
    latency_key("every", "Time between two jumps.").required(),
    key("by", "duration, negative allowed, or distribution", "Size of a jump.").required().value_or_table(SPREAD),
];

/// The distributions of a clock offset or drift. A constant can also be written as a plain value.
pub(super) const SPREAD: &[Key] = &[
    key("constant", "value", "The same value each time."),
    key("uniform", "[low, high]", "Uniform between two values, both included."),
    key("normal", "{ mean = 0, stddev = 20 }", "Normal distribution.").table(NORMAL),
];
const NORMAL: &[Key] =
    &[key("mean", "value", "The mean.").required(), key("stddev", "value", "The standard deviation.").required()];

const CI: &[Key] = &[
    key("seeds", "whole number", "Maximum number of seeds to run. Default: 20."),
    key("skip", "true or false", "Whether to skip the scenario. Default: false."),
];
