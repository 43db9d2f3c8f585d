//! Parses an entry of `[clocks]`: the offset, drift, wander and jumps of the nodes' clocks.

use super::error::ParseResult;
use super::latency::parse_random_duration;
use super::spanned_value::SpannedValue;
use crate::units::{self, quoted};
use quorate_engine::clock::{DRIFT_PPB_MAX, Spread, WANDER_PPB_MAX};
use quorate_engine::id::NodeSet;
use quorate_engine::setup::{ClockGroup, ClockJumps, Wander};
use quorate_engine::time::MILLISECOND;

/// Upper bound on a normal sample's distance from the mean, in standard deviations. The engine samples from 52 random bits, which
/// reach at most 8.3.
const STANDARD_DEVIATIONS_MAX: f64 = 9.0;

pub(crate) fn parse_clock_group(value: &SpannedValue<'_>, nodes: NodeSet) -> ParseResult<ClockGroup> {
    let spread_or_zero =
        |name, quantity| value.optional(name, |value| parse_spread(value, quantity)).map(|spread| spread.unwrap_or(Spread::ZERO));
    Ok(ClockGroup {
        nodes,
        offset_ns: spread_or_zero("offset", &OFFSET)?,
        drift_ppb: spread_or_zero("drift_ppm", &DRIFT)?,
        wander: value.optional("wander", parse_wander)?,
        jumps: value.optional("jumps", parse_jumps)?,
        bound_ns: value.optional("bound", SpannedValue::duration)?,
    })
}

/// Parses wander, a periodic variation of the drift.
fn parse_wander(value: &SpannedValue<'_>) -> ParseResult<Wander> {
    let amplitude = value.require("ppm")?;
    let amplitude_ppb = parse_drift_ppb(&amplitude)?;
    if !(1..=WANDER_PPB_MAX).contains(&amplitude_ppb) {
        return Err(amplitude.problem(format!("{} is out of range; write a number from 0.001 to 90000", amplitude.describe())));
    }
    let period = value.require("period")?;
    let period_ns = period.duration()?;
    if period_ns < WANDER_PERIOD_MIN {
        return Err(period.problem(format!("{} is too short; write a period of at least 1ms", period.describe())));
    }
    Ok(Wander { amplitude_ppb, period: period_ns })
}

/// Minimum period of wander, in ns. Wander models temperature changes, so a shorter period would only be noise.
const WANDER_PERIOD_MIN: u64 = MILLISECOND;

fn parse_jumps(value: &SpannedValue<'_>) -> ParseResult<ClockJumps> {
    let every = value.require("every")?;
    let jumps = ClockJumps { every: parse_random_duration(&every)?, by_ns: parse_jump_spread(&value.require("by")?)? };
    if jumps.every.distribution().mean() < JUMP_INTERVAL_NS_MIN as f64 {
        return Err(every.problem("the mean time between jumps is too short; write at least \"1us\""));
    }
    Ok(jumps)
}

/// Minimum mean interval between jumps. More frequent jumps would keep a run from finishing.
const JUMP_INTERVAL_NS_MIN: u64 = 1_000;

/// Parses a drift in parts per million. Returns parts per billion.
pub(crate) fn parse_drift_ppb(value: &SpannedValue<'_>) -> ParseResult<i64> {
    let ppb = units::ppm_to_ppb(value.number()?).map_err(|message| value.problem(message))?;
    check_limit(value, ppb as f64, &DRIFT)?;
    Ok(ppb)
}

const ZERO_JUMP_MESSAGE: &str = "a clock jump must not be 0; write by = \"200ms\"";

/// Parses the distribution of random clock jumps, in nanoseconds.
pub(crate) fn parse_jump_spread(value: &SpannedValue<'_>) -> ParseResult<Spread> {
    match parse_spread(value, &OFFSET)? {
        Spread::ZERO => Err(value.problem(ZERO_JUMP_MESSAGE)),
        spread => Ok(spread),
    }
}

/// Parses the size of a single clock jump, in ns.
pub(crate) fn parse_jump_ns(value: &SpannedValue<'_>) -> ParseResult<i64> {
    match parse_offset_ns(value)? {
        0 => Err(value.problem(ZERO_JUMP_MESSAGE)),
        by => Ok(by),
    }
}

/// Parses a drift distribution in parts per million and converts it to parts per billion.
pub(crate) fn parse_drift_spread(value: &SpannedValue<'_>) -> ParseResult<Spread> {
    parse_spread(value, &DRIFT)
}

/// Describes how to parse and bound a clock offset or drift.
struct ClockQuantity {
    parse: fn(&SpannedValue<'_>) -> ParseResult<i64>,
    /// Largest absolute value that a sample can have.
    limit: i64,
    limit_text: &'static str,
    example: &'static str,
}

const OFFSET: ClockQuantity =
    ClockQuantity { parse: parse_offset_ns, limit: OFFSET_NS_MAX, limit_text: "100 years", example: "[\"-50ms\", \"50ms\"]" };

/// The maximum offset: 100 years of 365 days. A clock can represent 292 years, so timestamps never saturate during a run.
const OFFSET_NS_MAX: i64 = 100 * 365 * 24 * 3_600 * 1_000_000_000;

fn parse_offset_ns(value: &SpannedValue<'_>) -> ParseResult<i64> {
    let offset = value.signed_duration()?;
    check_limit(value, offset as f64, &OFFSET)?;
    Ok(offset)
}

const DRIFT: ClockQuantity =
    ClockQuantity { parse: parse_drift_ppb, limit: DRIFT_PPB_MAX, limit_text: "900000 ppm", example: "[-20, 20]" };

/// Parses a constant, uniform or normal distribution of the quantity.
fn parse_spread(value: &SpannedValue<'_>, quantity: &ClockQuantity) -> ParseResult<Spread> {
    let parse = quantity.parse;
    if !value.is_table() {
        return parse(value).map(Spread::Constant);
    }
    let (kind, options) = value.require_single_entry("a distribution")?;
    match kind {
        "constant" => parse(&options).map(Spread::Constant),
        "uniform" => {
            let [low, high] = options.pair(quantity.example)?;
            let (low, high) = (parse(&low)?, parse(&high)?);
            if low > high {
                return Err(
                    options.problem(format!("the lower bound is above the upper bound; swap them, as in {}", quantity.example))
                );
            }
            Ok(Spread::Uniform(low, high))
        }
        "normal" => {
            let (mean, stddev) = (parse(&options.require("mean")?)?, parse(&options.require("stddev")?)?);
            if stddev < 0 {
                return Err(options.require("stddev")?.problem("a standard deviation cannot be negative; write 0 or more"));
            }
            check_limit(&options, mean.abs() as f64 + STANDARD_DEVIATIONS_MAX * stddev as f64, quantity)?;
            Ok(Spread::Normal(mean as f64, stddev as f64))
        }
        other => Err(value.problem(format!("unknown distribution {}", quoted(other)))),
    }
}

/// Fails if the largest possible sample is above the limit of the quantity.
fn check_limit(value: &SpannedValue<'_>, largest_sample: f64, quantity: &ClockQuantity) -> ParseResult<()> {
    if largest_sample.abs() <= quantity.limit as f64 {
        return Ok(());
    }
    let subject = if value.is_table() {
        format!("the mean plus {STANDARD_DEVIATIONS_MAX} standard deviations is")
    } else {
        format!("{} is", value.describe())
    };
    Err(value.problem(format!("{subject} beyond {}, the maximum clock error; write a smaller value", quantity.limit_text)))
}
