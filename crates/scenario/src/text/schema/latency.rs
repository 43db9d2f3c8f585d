//! Declares the keys of a latency distribution, which the network, hosts, disks and workload all use.

use super::codecs::codec;
use super::declared::{Declared, optional};
use super::{Key, ValueShape, key, types};
use crate::text::samples::parse_round_trip;

/// The table form of a latency. A latency can also be a plain duration.
pub const LATENCY: &[Key] = &DISTRIBUTIONS;

// This table is recursive, because latencies can nest. Unlike a `const`, a `static` can refer to itself.
static DISTRIBUTIONS: [Key; 10] = [
    key("constant", types::DURATION, "The same duration each time."),
    key("uniform", types::DURATION_RANGE, "Uniform between two durations."),
    key("lognormal", types::table("{ median = \"5ms\", p99 = \"40ms\" }"),
        "Lognormal: most values are near the median, with a long upper tail.").table(LOGNORMAL),
    key("exponential", types::table("{ mean = \"5ms\" }"), "Exponential: the time between events of a Poisson process.").table(EXPONENTIAL),
    key("normal", types::table("{ mean = \"5ms\", stddev = \"1ms\" }"), "Normal, truncated at 0.").table(NORMAL),
    key("pareto", types::table("{ scale = \"1ms\", shape = 1.5 }"),
        "Pareto, with a heavy tail: exceeds x with probability (scale/x)^shape.").table(PARETO),
    key("mixture", types::table("[{ weight = 9, latency = \"1ms\" }, { weight = 1, latency = LATENCY }]"),
        "One of several latencies, chosen at random each time.").tables(&COMPONENT),
    key("empirical", types::table("{ samples = [\"1ms\", \"1.2ms\", \"9ms\"] }"),
        "One of the measured samples, chosen at random each time.").table(EMPIRICAL),
    key("shifted", types::table("{ by = \"2ms\", latency = LATENCY }"), "A latency plus a constant.").table(&SHIFTED),
    key("truncated", types::table("{ low = \"1ms\", high = \"50ms\", latency = LATENCY }"),
        "A latency restricted to the values between two bounds.").table(&TRUNCATED),
];

const LOGNORMAL: &[Key] =
    &[key("median", types::DURATION, "The median.").required(), key("p99", types::DURATION, "The 99th percentile.").required()];
const EXPONENTIAL: &[Key] = &[key("mean", types::DURATION, "The mean.").required()];
const NORMAL: &[Key] = &[
    key("mean", types::DURATION, "Mean before the negative values are cut off.").required(),
    key("stddev", types::DURATION, "Standard deviation before the negative values are cut off.").required(),
];
const PARETO: &[Key] = &[
    key("scale", types::DURATION, "The smallest value.").required(),
    key("shape", types::NUMBER, "Tail index, above 0: smaller values give a heavier tail. At 1 or below, the mean is infinite.").required(),
];
static COMPONENT: [Key; 2] =
    [key("weight", types::NUMBER, "How often this latency is chosen, relative to the other weights.").required(), nested_latency()];
const EMPIRICAL: &[Key] = &[
    key("samples", types::DURATION_LIST, "1 to 100000 samples, each equally likely."),
    key("file", types::PATH,
        "File with the samples: one duration per line, a table with a column such as latency_ms, or the output of ping.")
    .with_shape(ValueShape::File),
    key("column", types::COLUMN, "Column of the samples in a table. Default: the only one that is named like a latency, or has a unit of time."),
    key("unit", types::TEXT, "Unit of plain numbers in the file, such as \"ms\". Default: by the header."),
    ROUND_TRIP.key,
    super::outages::SEPARATOR,
    super::outages::STRICT,
];
pub(crate) const ROUND_TRIP: Declared<Option<bool>> =
    defaulted!("round-trip", codec(types::FLAG_OR_AUTO, parse_round_trip, |flag| flag.map_or("auto".into(), Into::into)), "auto",
        "Whether the file has round trips, which are halved. \"auto\": in [network], if the header says so, or if the file is the output of ping.");
static SHIFTED: [Key; 2] = [key("by", types::DURATION, "The constant to add.").required(), nested_latency()];
static TRUNCATED: [Key; 3] = [
    key("low", types::DURATION, "Lower bound. Default: none."),
    key("high", types::DURATION, "Upper bound. Default: none."),
    nested_latency(),
];

/// Declares the required `latency` key of a distribution that wraps another latency.
const fn nested_latency() -> Key {
    key("latency", types::LATENCY, "The underlying latency: a duration or a distribution.").required().value_or_table(&DISTRIBUTIONS)
}
