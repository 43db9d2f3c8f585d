//! The declaration of a metric as results store it, and that of a column which an earlier release stored with only its name and unit.

use crate::catalogue::shared;
use crate::conventions::declare;
use crate::meaning::{Direction, Horizon, Kind, LatencyScope, Meaning, Period};
use crate::statistic::Statistic;
use quorate_harness::hosted::intern;
use quorate_harness::metric_info::MetricInfo;
use serde::{Deserialize, Serialize};

/// It has what the readers of a result need.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredMeaning {
    kind: Kind,
    better: Direction,
    #[serde(skip_serializing_if = "is_default")]
    horizon: Horizon,
    #[serde(skip_serializing_if = "is_default")]
    per: Option<Period>,
    #[serde(skip_serializing_if = "is_default")]
    statistic: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    scope: LatencyScope,
    #[serde(skip_serializing_if = "is_default")]
    is_wait: bool,
    #[serde(skip_serializing_if = "is_default")]
    is_at_end: bool,
    #[serde(skip_serializing_if = "is_default")]
    is_signed: bool,
}

fn is_default<T: Default + PartialEq>(field: &T) -> bool {
    *field == T::default()
}

impl From<Meaning> for StoredMeaning {
    fn from(meaning: Meaning) -> StoredMeaning {
        let Meaning { kind, better, horizon, per, statistic, scope, is_wait, is_at_end, is_signed, .. } = meaning;
        let statistic = (statistic != Statistic::Mean).then(|| statistic.to_string());
        StoredMeaning { kind, better, horizon, per, statistic, scope, is_wait, is_at_end, is_signed }
    }
}

impl From<StoredMeaning> for Meaning {
    fn from(stored: StoredMeaning) -> Meaning {
        let StoredMeaning { kind, better, horizon, per, statistic, scope, is_wait, is_at_end, is_signed } = stored;
        let statistic = statistic.as_deref().and_then(Statistic::from_name).unwrap_or(Statistic::Mean);
        Meaning { kind, better, horizon, per, statistic, scope, is_wait, is_at_end, is_signed, ..Meaning::PLAIN }
    }
}

/// The metrics of protocols that earlier releases knew to time completed operations, or to be signed, although their names do not say so.
const OF_ANSWERS: [&str; 3] = ["mutex.wait", "lock.acquire_time", "work.time"];
const SIGNED: [&str; 2] = ["crdt.missing", "crdt.least_sum"];

/// The meaning of a column: the stored one, or else the one that earlier releases read from its name.
pub fn meaning_of(name: &str, stored: Option<StoredMeaning>) -> Meaning {
    stored.map_or_else(|| presumed_meaning(name), Meaning::from)
}

fn presumed_meaning(name: &str) -> Meaning {
    if let Some(count) = name.strip_suffix("/h") {
        return Meaning { per: Some(Period::Hour), ..presumed_meaning(count) };
    }
    let function = name.split_once('(').map(|(function, _)| function);
    match function {
        Some("messages" | "bytes") => return Meaning::of(Kind::Traffic),
        Some("forced_writes") => return Meaning::of(Kind::Cost).better(Direction::Neutral),
        Some("first" | "spread" | "arrival" | "catch_up") => return Meaning::of(Kind::Other).wait(),
        Some("latency") => return Meaning::of(Kind::OfAnswers),
        Some("rate") => return Meaning::PLAIN.better(Direction::HigherIsBetter),
        _ => {}
    }
    if let Some(metric) = shared(function.unwrap_or(name)) {
        return metric.meaning;
    }
    let declare_as = if OF_ANSWERS.contains(&name) { MetricInfo::latency } else { MetricInfo::number };
    let info = declare_as(intern(function.filter(|function| !function.is_empty()).unwrap_or(name)), "");
    Meaning { is_signed: SIGNED.contains(&name), ..declare(&info).meaning }
}
