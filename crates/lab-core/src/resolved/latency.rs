//! Serializes latency distributions in the form that scenarios use.

use super::JsonTable;
use quorate_engine::latency::{Component, Distribution, RandomDuration};
use quorate_engine::time::format_duration;
use serde_json::{Value, json};

pub(crate) fn random_duration_json(duration: &RandomDuration) -> Value {
    latency_json(duration.distribution())
}

pub(super) fn latency_json(distribution: &Distribution) -> Value {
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
            let bounds = JsonTable::default()
                .with_some("low", low_ns.map(format_duration))
                .with_some("high", high_ns.map(format_duration));
            json!({ "truncated": Value::from(bounds.with("latency", latency_json(latency))) })
        }
    }
}

fn component_json(component: &Component) -> Value {
    json!({ "weight": component.weight, "latency": latency_json(&component.latency) })
}
