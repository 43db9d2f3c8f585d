//! Completes the declaration of a protocol's own metric. This is the only code that reads a meaning from a name, by the conventions
//! under "Names of metrics" in `docs/protocols.md`.

use crate::general::own;
use crate::meaning::{Horizon, Kind, LatencyScope, Meaning, Period};
use crate::metric::{Metric, Prominence};
use crate::statistic::Statistic;
use quorate_engine::workload::Access;
use quorate_harness::metric_info::{MetricInfo, Nature};

const KINDS: [(&str, Kind); 6] = [
    ("cost.", Kind::Cost),
    ("messages", Kind::Cost),
    ("bytes", Kind::Cost),
    ("disk.", Kind::Cost),
    ("ops.", Kind::Operations),
    ("convergence.", Kind::Convergence),
];
const PROMINENCES: [(&str, Prominence); 4] = [
    ("links.", Prominence::IfNotZero),
    ("hosts.", Prominence::IfNotZero),
    ("disk.", Prominence::IfNotZero),
    ("availability.", Prominence::IfPresent),
];
const RATES: [&str; 5] = ["throughput", "goodput", "offered", "per_sec", "per_second"];
const LOSSES: [&str; 4] = ["lost", "missing", "unserved", "gone"];
const ACCESSES: [(&str, Access); 2] = [(".read_", Access::Read), (".write_", Access::Write)];

pub fn declare(info: &MetricInfo) -> Metric {
    let prominence = match is_in_window(info.name) {
        true => Prominence::IfPresent,
        false => by_prefix(&PROMINENCES, info.name).unwrap_or(Prominence::Always),
    };
    // A protocol computes all its metrics anyway.
    Metric::of_value(*info, meaning_of(info), own::measure).shown(prominence).beside_verdicts()
}

fn meaning_of(info: &MetricInfo) -> Meaning {
    let name = info.name;
    let is_latency = info.nature == Nature::Latency || name.contains("latency");
    let kind = if is_latency { Kind::OfAnswers } else { by_prefix(&KINDS, name).unwrap_or(Kind::Other) };
    let access = ACCESSES.into_iter().find(|(word, _)| is_latency && name.contains(word));
    Meaning {
        kind,
        horizon: if reaches_rest(info) { Horizon::Rest } else { Horizon::Duration },
        per: RATES.iter().any(|end| name.ends_with(end)).then_some(Period::Second),
        statistic: statistic_of(info),
        access: access.map(|(_, access)| access),
        scope: if is_in_window(name) { LatencyScope::Window } else { LatencyScope::Run },
        is_at_end: kind == Kind::Convergence,
        is_signed: info.is_signed,
        ..Meaning::PLAIN
    }
}

fn statistic_of(info: &MetricInfo) -> Statistic {
    match info.name.rsplit('_').next() {
        // A total is no mean. Like a maximum, it is at least the oldest wait.
        Some("count" | "sum") if info.is_observed => Statistic::Max,
        suffix => suffix.and_then(Statistic::from_name).unwrap_or(Statistic::Mean),
    }
}

fn reaches_rest(info: &MetricInfo) -> bool {
    let first_word = info.name.rsplit('.').next().and_then(|quantity| quantity.split('_').next());
    match info.nature {
        _ if info.is_total || is_in_window(info.name) => false,
        Nature::Latency => true,
        // An observed quantity may be a sample, which the run would go on taking.
        _ if info.is_observed => false,
        nature => nature == Nature::Duration || first_word.is_some_and(|word| LOSSES.contains(&word)),
    }
}

fn is_in_window(name: &str) -> bool {
    name.contains(".window_") || name.starts_with("window.")
}

fn by_prefix<T: Copy>(table: &[(&str, T)], name: &str) -> Option<T> {
    table.iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, entry)| *entry)
}
