//! Parses and writes latencies: a duration, or a table with a distribution.

use super::cells::source::FORM_KEYS;
use super::check_keys::check_keys;
use super::error::{ParseResult, Problems};
use super::samples::parse_sample_file;
use super::schema::LATENCY;
use super::schema::codecs::table_json;
use super::shares::parse_shares;
use super::spanned_value::SpannedValue;
use crate::units::{parse_duration, quoted};
use quorate_engine::latency::{Component, Distribution, RandomDuration};
use quorate_engine::time::{Nanos, format_duration};
use serde_json::{Value, json};

/// Parses and validates a latency distribution, without building sampling tables.
pub fn parse_latency(value: &SpannedValue<'_>) -> ParseResult<Distribution> {
    let distribution = if value.is_table() { parse_distribution(value)? } else { parse_constant(value)? };
    distribution.validate().map_err(|invalid| value.problem(invalid.to_string()))?;
    Ok(distribution)
}

/// For a range in the notation of another tool, the error gives the uniform distribution.
fn parse_constant(value: &SpannedValue<'_>) -> ParseResult<Distribution> {
    let uniform = || {
        let [low, high] = bounds_of_range(value)?.map(format_duration);
        Some(format!("{{ uniform = [\"{low}\", \"{high}\"] }}"))
    };
    let ns = value.duration().map_err(|problem| match uniform() {
        Some(uniform) => value.problem(format!("a range is written as a distribution; write {uniform}")),
        None => problem,
    })?;
    Ok(Distribution::Constant { ns })
}

/// Recognises `["1ms", "9ms"]`, `"1ms..9ms"`, `"1-9ms"`, `"uniform(1ms, 9ms)"` and `"5ms +- 4ms"`.
fn bounds_of_range(value: &SpannedValue<'_>) -> Option<[Nanos; 2]> {
    if let Some([low, high]) = value.list().as_deref() {
        return Some([low.duration().ok()?, high.duration().ok()?]);
    }
    let text = value.text().ok()?;
    let arguments = text.strip_prefix("uniform(").and_then(|rest| rest.strip_suffix(')'));
    let text = arguments.unwrap_or(text);
    let split = |separators: &[&str]| {
        let (left, right) = separators.iter().find_map(|separator| text.split_once(separator))?;
        let (left, right) = (left.trim(), right.trim());
        let unit = right.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        Some([parse_duration(left).or_else(|_| parse_duration(&format!("{left}{unit}"))).ok()?, parse_duration(right).ok()?])
    };
    match split(&["+-", "+/-", "±"]) {
        Some([middle, spread]) => Some([middle.saturating_sub(spread), middle.checked_add(spread)?]),
        None => split(if arguments.is_some() { &[","] } else { &["..", "-", " to "] }).filter(|[low, high]| low < high),
    }
}

/// Parses a latency and prepares it for sampling.
pub(crate) fn parse_random_duration(value: &SpannedValue<'_>) -> ParseResult<RandomDuration> {
    parse_latency(value).map(RandomDuration::new)
}

/// Like [`parse_random_duration`], for a value under a name that the schema does not know, and whose keys it has not checked.
pub(crate) fn parse_free_form_duration(value: &SpannedValue<'_>) -> ParseResult<RandomDuration> {
    let mut problems = Problems::default();
    check_keys(value, LATENCY, &mut problems);
    match problems.list.into_iter().next() {
        Some(problem) => Err(Box::new(problem)),
        None => parse_random_duration(value),
    }
}

fn parse_distribution(value: &SpannedValue<'_>) -> ParseResult<Distribution> {
    let (kind, options) = value.require_single_entry("a latency")?;
    let duration = |key| options.require(key)?.duration();
    match kind {
        "constant" => Ok(Distribution::Constant { ns: options.duration()? }),
        "uniform" => {
            let [low, high] = options.pair("[\"1ms\", \"10ms\"]")?;
            Ok(Distribution::Uniform { low_ns: low.duration()?, high_ns: high.duration()? })
        }
        "lognormal" => Ok(Distribution::Lognormal { median_ns: duration("median")?, p99_ns: duration("p99")? }),
        "exponential" => Ok(Distribution::Exponential { mean_ns: duration("mean")? }),
        "normal" => Ok(Distribution::Normal { mean_ns: duration("mean")?, stddev_ns: duration("stddev")? }),
        "pareto" => Ok(Distribution::Pareto { scale_ns: duration("scale")?, shape: options.require("shape")?.number()? }),
        "mixture" => {
            let components = require_list(&options, "{ weight = 1, latency = \"5ms\" }")?;
            let weights: Vec<_> = components.iter().filter_map(|component| component.get("weight")).collect();
            if weights.iter().any(|weight| weight.percentage().is_some()) {
                parse_shares(&options, &weights)?;
            }
            let components = components.iter().map(parse_component).collect::<ParseResult<_>>()?;
            Ok(Distribution::Mixture { components })
        }
        "empirical" => {
            let samples = match (options.get("samples"), options.get("file")) {
                (Some(list), None) => {
                    if let Some(key) =
                        ["column", "unit", "round-trip"].into_iter().chain(FORM_KEYS).find_map(|key| options.get(key))
                    {
                        return Err(key.problem("has no effect without \"file\"; remove this key"));
                    }
                    require_list(&list, "\"5ms\"")?.iter().map(SpannedValue::duration).collect::<ParseResult<_>>()?
                }
                (None, Some(_)) => parse_sample_file(&options)?,
                _ => return Err(options.problem("needs either samples = [\"5ms\", …] or file = \"latency.csv\"")),
            };
            Ok(Distribution::empirical(samples))
        }
        "shifted" => Ok(parse_latency(&options.require("latency")?)?.shifted(duration("by")?)),
        "truncated" => {
            let bound = |key| options.optional(key, SpannedValue::duration);
            Ok(parse_latency(&options.require("latency")?)?.truncated(bound("low")?, bound("high")?))
        }
        other => Err(value.problem(format!("unknown distribution {}", quoted(other)))),
    }
}

/// Parses a component of a mixture. The weight is validated here, so that an error can point at it; the mixture validates the
/// sum.
fn parse_component(value: &SpannedValue<'_>) -> ParseResult<Component> {
    let weight = value.require("weight")?;
    let component = Component { weight: weight.number()?, latency: parse_latency(&value.require("latency")?)? };
    component.validate_weight().map_err(|invalid| weight.problem(invalid.to_string()))?;
    Ok(component)
}

/// Returns the items of a list, or fails with a message that shows `example` as a valid item.
fn require_list<'a>(value: &SpannedValue<'a>, example: &str) -> ParseResult<Vec<SpannedValue<'a>>> {
    value.list().ok_or_else(|| value.problem(format!("expected a list such as [{example}], found {}", value.describe())))
}

pub(crate) fn random_duration_json(duration: &RandomDuration) -> Value {
    latency_json(duration.distribution())
}

pub(crate) fn latency_json(distribution: &Distribution) -> Value {
    match distribution {
        Distribution::Constant { ns } => format_duration(*ns).into(),
        Distribution::Uniform { low_ns, high_ns } => json!({ "uniform": [format_duration(*low_ns), format_duration(*high_ns)] }),
        Distribution::Lognormal { median_ns, p99_ns } => {
            json!({ "lognormal": { "median": format_duration(*median_ns), "p99": format_duration(*p99_ns) } })
        }
        Distribution::Exponential { mean_ns } => json!({ "exponential": { "mean": format_duration(*mean_ns) } }),
        Distribution::Normal { mean_ns, stddev_ns } => {
            json!({ "normal": { "mean": format_duration(*mean_ns), "stddev": format_duration(*stddev_ns) } })
        }
        Distribution::Pareto { scale_ns, shape } => json!({ "pareto": { "scale": format_duration(*scale_ns), "shape": shape } }),
        Distribution::Mixture { components } => json!({ "mixture": components.iter().map(component_json).collect::<Vec<_>>() }),
        Distribution::Empirical { samples_ns } => {
            json!({ "empirical": { "samples": samples_ns.iter().map(|&ns| format_duration(ns)).collect::<Vec<_>>() } })
        }
        Distribution::Shifted { by_ns, latency } => {
            json!({ "shifted": { "by": format_duration(*by_ns), "latency": latency_json(latency) } })
        }
        Distribution::Truncated { latency, low_ns, high_ns } => {
            let [low, high] = [low_ns, high_ns].map(|bound| bound.map(|ns| format_duration(ns).into()));
            json!({ "truncated": table_json(&mut [("low", low), ("high", high), ("latency", Some(latency_json(latency)))]) })
        }
    }
}

fn component_json(component: &Component) -> Value {
    json!({ "weight": component.weight, "latency": latency_json(&component.latency) })
}
