//! Parses and writes the values of `[clocks]`: the offset, drift, wander and jumps of the nodes' clocks.

use super::error::ParseResult;
use super::schema::scenario::CLOCKS;
use super::spanned_value::SpannedValue;
use crate::units::{self, quoted};
use quorate_engine::clock::{DRIFT_PPB_MAX, WANDER_PPB_MAX};
use quorate_engine::id::NodeSet;
use quorate_engine::setup::{ClockGroup, ClockJumps};
use quorate_engine::spread::Spread;
use quorate_engine::time::MILLISECOND;
use serde_json::{Value, json};

/// Upper bound on a normal sample's distance from the mean, in standard deviations. The engine samples from 52 random bits, which
/// reach at most 8.3.
const STANDARD_DEVIATIONS_MAX: f64 = 9.0;

pub(crate) fn parse_clock_group(value: &SpannedValue<'_>, nodes: NodeSet) -> ParseResult<ClockGroup> {
    let mut clocks =
        ClockGroup { nodes, offset_ns: Spread::ZERO, drift_ppb: Spread::ZERO, wander: None, jumps: None, bound_ns: None };
    CLOCKS.read_into(value, &mut clocks).map(|()| clocks)
}

/// Parses the amplitude of wander, a periodic variation of the drift.
pub(super) fn parse_wander_ppb(value: &SpannedValue<'_>) -> ParseResult<i64> {
    match parse_drift_ppb(value)? {
        ppb @ 1..=WANDER_PPB_MAX => Ok(ppb),
        _ => Err(value.problem(format!("{} is out of range; write a number from 0.001 to 90000", value.describe()))),
    }
}

pub(super) fn parse_wander_period(value: &SpannedValue<'_>) -> ParseResult<u64> {
    match value.duration()? {
        period @ WANDER_PERIOD_MIN.. => Ok(period),
        _ => Err(value.problem(format!("{} is too short; write a period of at least 1ms", value.describe()))),
    }
}

/// Minimum period of wander, in ns. Wander models temperature changes, so a shorter period would only be noise.
const WANDER_PERIOD_MIN: u64 = MILLISECOND;

pub(super) fn check_jumps(value: &SpannedValue<'_>, jumps: &ClockJumps) -> ParseResult<()> {
    if jumps.every.distribution().mean() < JUMP_INTERVAL_NS_MIN as f64 {
        return Err(value.problem_at("every", "the mean time between jumps is too short; write at least \"1us\""));
    }
    Ok(())
}

/// Minimum mean interval between jumps. More frequent jumps would keep a run from finishing.
const JUMP_INTERVAL_NS_MIN: u64 = 1_000;

/// Parses a drift in parts per million, or as a percentage. Returns parts per billion.
pub(crate) fn parse_drift_ppb(value: &SpannedValue<'_>) -> ParseResult<i64> {
    let ppm = value.percentage().map_or_else(|| value.number(), |share| Ok(share.to_f64() * 1e6))?;
    let ppb = units::ppm_to_ppb(ppm).map_err(|message| value.problem(message))?;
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

/// Describes how to parse and bound a clock offset or drift.
pub(super) struct ClockQuantity {
    parse: fn(&SpannedValue<'_>) -> ParseResult<i64>,
    /// Largest absolute value that a sample can have.
    limit: i64,
    limit_text: &'static str,
    example: &'static str,
}

pub(super) const OFFSET: ClockQuantity =
    ClockQuantity { parse: parse_offset_ns, limit: OFFSET_NS_MAX, limit_text: "100 years", example: "[\"-50ms\", \"50ms\"]" };

/// The maximum offset: 100 years of 365 days. A clock can represent 292 years, so timestamps never saturate during a run.
const OFFSET_NS_MAX: i64 = 100 * 365 * 24 * 3_600 * 1_000_000_000;

fn parse_offset_ns(value: &SpannedValue<'_>) -> ParseResult<i64> {
    let offset = value.signed_duration()?;
    check_limit(value, offset as f64, &OFFSET)?;
    Ok(offset)
}

pub(super) const DRIFT: ClockQuantity =
    ClockQuantity { parse: parse_drift_ppb, limit: DRIFT_PPB_MAX, limit_text: "900000 ppm", example: "[-20, 20]" };

/// Parses a constant, uniform or normal distribution of the quantity.
pub(super) fn parse_spread(value: &SpannedValue<'_>, quantity: &ClockQuantity) -> ParseResult<Spread> {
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

pub(super) fn spread_json(spread: &Spread, to_json: fn(i64) -> Value) -> Value {
    match *spread {
        Spread::Constant(value) => to_json(value),
        Spread::Uniform(low, high) => json!({ "uniform": [to_json(low), to_json(high)] }),
        // The mean and the deviation were parsed from integers, so the casts are exact.
        Spread::Normal(mean, stddev) => json!({ "normal": { "mean": to_json(mean as i64), "stddev": to_json(stddev as i64) } }),
    }
}

/// Converts parts per billion to parts per million.
pub(crate) fn ppm_json(ppb: i64) -> Value {
    if ppb % 1_000 == 0 { (ppb / 1_000).into() } else { (ppb as f64 / 1e3).into() }
}
