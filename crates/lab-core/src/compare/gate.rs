//! Chooses what a check against a base compares, with how many seeds, and on what terms.

use super::relative::Terms;
use crate::expect::{BASE, Comparator, DEFAULT_LEVEL, RelativeBound, Rule};
use crate::methods::*;
use crate::metrics::headlines::*;
use crate::metrics::{self, Direction, LOAD_OPERATIONS_MIN, Trait, Unit};
use crate::numbers::{format_number, format_seconds};
use crate::plan::{Gate, Plan};
use quorate_engine::time::{MILLISECOND, Nanos, seconds};
use quorate_harness::hosted::PROBE_EVERY;

/// The gate passes a change that misses a margin at most this often, and as rarely fails one that keeps them all.
pub const GATE_ERROR_RATE: f64 = 0.05;

/// The gate looks at its comparisons after these numbers of seeds. The last is its budget.
const LOOKS: [u64; 5] = [20, 80, 320, 1_280, 5_120];
const BUDGET_OF_PROGRAMS: u64 = 320;
/// Fewer pairs of runs decide no comparison at 95 %.
pub const COMPARED_SEEDS_MIN: u64 = 6;

/// The time that a program's system calls take is made up, and adds up to less than this.
const RESOLUTION_OF_PROGRAMS: Nanos = MILLISECOND;
/// The gate ignores a rise of one part in so many of the time that a message takes.
const LATENCY_DIVISOR: f64 = 10.0;
/// A measure that a smaller share of the base's runs has could not be decided.
const SHARE_OF_RUNS_MIN: f64 = 0.1;

const PROBES_PER_PROPAGATION_MIN: f64 = 3.0;

const SEEN_BY_CLIENTS: [&str; 3] = ["op.latency_p50", "op.latency_p99", "availability"];
/// These stand in for a headline measure if the replicas report no updates.
const SUBSTITUTES: [(&str, &str); 2] = [(PROPAGATION_P50, "convergence.time"), (CATCHUP_TIME, "convergence.after_heal")];
/// What an earlier release stored about faults.
const RELEASED_RECOVERIES: [&str; 3] = ["convergence.after_heal", "leader.recovery", "availability.recovery"];

/// The values that the runs of one side have of a metric.
#[derive(Clone, Copy, Debug)]
pub struct Presence {
    pub share_of_runs: f64,
    pub mean: Option<f64>,
}

/// Gives a metric's [`Presence`] before and after; `None` for a side that has not stored it.
pub type Lookup<'a> = &'a dyn Fn(&str) -> [Option<Presence>; 2];

fn mean_before(lookup: Lookup<'_>, metric: &str) -> Option<f64> {
    lookup(metric)[0]?.mean
}

fn is_worth_comparing(lookup: Lookup<'_>, metric: &str) -> bool {
    !matches!(lookup(metric).map(|side| side?.mean), [None, _] | [Some(0.0), Some(0.0)])
}

fn margin_on(metric: &str, margin: f64) -> RelativeBound {
    let (comparator, factor) = match metrics::direction(metric) {
        Direction::HigherIsBetter => (Comparator::AtLeast, (1.0 - margin).max(f64::EPSILON)),
        _ => (Comparator::AtMost, 1.0 + margin),
    };
    RelativeBound {
        name: metric.to_string(),
        text: format!("{metric} {comparator} {} * {BASE}", format_number(factor)),
        measure: metric.to_string(),
        reference_case: None,
        reference_measure: metric.to_string(),
        rule: Rule { comparator, factor, offset: 0.0, level: DEFAULT_LEVEL },
    }
}

fn totals(lookup: Lookup<'_>) -> &'static [&'static str] {
    // Clients that wait for their answers ask more of a faster system, so its totals are higher.
    match mean_before(lookup, "ops.ok").is_some_and(|ok| ok >= LOAD_OPERATIONS_MIN) {
        true => &["convergence.time", "op.latency", "op.latency_p99", "ops.ok", "messages.per_op", "bytes.per_op"],
        false => &["convergence.time", "op.latency", "messages.total", "bytes.total", "disk.forced_writes"],
    }
}

/// The comparisons of `ci.gate = "totals"`.
pub fn bounds_on_totals(plan: &Plan, margin: f64, lookup: Lookup<'_>) -> Vec<RelativeBound> {
    // The number of operations in a closed loop is no better known than their latency.
    let is_instant = lookup("op.latency")
        .iter()
        .all(|side| side.and_then(|side| side.mean).is_some_and(|mean| mean < resolution_of_calls(plan)));
    let metrics = totals(lookup).iter().map(|&metric| if is_instant && metric == "ops.ok" { "availability" } else { metric });
    metrics.filter(|metric| is_worth_comparing(lookup, metric)).map(|metric| margin_on(metric, margin)).collect()
}

/// The comparisons of `ci.gate = "headlines"`, and a remark for each thing that they leave out.
pub fn bounds_on_headlines(margin: f64, lookup: Lookup<'_>) -> (Vec<RelativeBound>, Vec<String>) {
    let mut remarks = Vec::new();
    let mut metrics: Vec<&str> = Vec::new();
    if lookup(IDLE_MESSAGES)[0].is_some() {
        metrics.extend(HEADLINES.iter().map(|headline| headline.name).chain(SEEN_BY_CLIENTS));
        metrics
            .extend(SUBSTITUTES.iter().filter(|(headline, _)| mean_before(lookup, headline).is_none()).map(|(_, other)| other));
    } else {
        remarks.push("not compared: the headline measures, since an earlier release stored the base; store it again".to_string());
        metrics.extend(totals(lookup).iter().chain(&RELEASED_RECOVERIES));
    }
    if !metrics.iter().any(|metric| is_worth_comparing(lookup, metric)) {
        metrics = totals(lookup).to_vec();
    }
    metrics.retain(|metric| is_worth_comparing(lookup, metric));
    let is_common = |metric: &&str| lookup(metric)[0].is_some_and(|before| before.share_of_runs >= SHARE_OF_RUNS_MIN);
    let (common, rare): (Vec<&str>, Vec<&str>) = metrics.into_iter().partition(is_common);
    remarks.extend(rare.iter().map(|metric| format!("not compared: {metric}, since under a tenth of the base's runs have it")));
    (common.iter().map(|metric| margin_on(metric, margin)).collect(), remarks)
}

/// When the gate looks at its comparisons.
#[derive(Clone, Debug)]
pub struct Looks {
    /// The number of seeds at each look, in ascending order.
    pub seeds: Vec<u64>,
}

impl Looks {
    pub fn once(seeds: u64) -> Looks {
        Looks { seeds: vec![seeds] }
    }

    /// `None` unless the scenario has the gate on headlines. `limit` replaces that of the scenario.
    pub fn of_plan(plan: &Plan, limit: Option<u64>) -> Option<Looks> {
        if plan.additions().gate != Gate::Headlines {
            return None;
        }
        let budget = if plan.entry().capabilities.is_slow { BUDGET_OF_PROGRAMS } else { LOOKS[LOOKS.len() - 1] };
        let written =
            Some(u64::from(plan.ci.seeds)).filter(|seeds| !plan.additions().has_default_seeds && *seeds >= COMPARED_SEEDS_MIN);
        let limit = limit.or(written).unwrap_or(budget);
        Some(Looks { seeds: LOOKS.into_iter().filter(|seeds| *seeds < limit).chain([limit]).collect() })
    }

    pub fn limit(&self) -> u64 {
        self.seeds[self.seeds.len() - 1]
    }

    /// Raises the confidence of a bound, so that all looks together err at most twice as often on one side as a single one did.
    pub fn adjust(&self, bound: RelativeBound) -> RelativeBound {
        let level = 1.0 - (1.0 - bound.rule.level) / (self.seeds.len() as f64 / 2.0).max(1.0);
        RelativeBound { rule: Rule { level: libm::round(level * 1e9) / 1e9, ..bound.rule }, ..bound }
    }

    /// The terms of one of the `count` comparisons of [`bounds_on_headlines`].
    pub fn terms(&self, plan: &Plan, metric: &str, count: usize, lookup: Lookup<'_>) -> Terms {
        let level_of_failure = 1.0 - 2.0 * GATE_ERROR_RATE / (self.seeds.len() * count) as f64;
        let level_of_failure = Some(level_of_failure.max(DEFAULT_LEVEL));
        Terms { resolution: resolution(plan, metric, lookup), level_of_failure, is_against_base: true }
    }
}

/// The smallest rise of a metric that says something about the system: one step in time or in messages, as the run observes them.
fn resolution(plan: &Plan, metric: &str, lookup: Lookup<'_>) -> f64 {
    let mean = |metric| mean_before(lookup, metric).unwrap_or(0.0);
    let is_probed =
        plan.has_probes() && !Trait::OperationLatency.is_of(metric) && ![FAILOVER_TIME, FAILOVER_LEADER].contains(&metric);
    let probe_interval = if is_probed { seconds(plan.options.duration(PROBE_EVERY)) } else { 0.0 };
    let unit = metrics::unit_of([plan.protocol.0], metric);
    if unit == Some(Unit::Seconds) {
        let of_links = plan.network.rtt().map_or(0.0, |rtt| seconds(rtt) / 2.0 / LATENCY_DIVISOR);
        return probe_interval.max(of_links).max(resolution_of_calls(plan));
    }
    let messages = if Trait::PerSecond.is_of(metric) {
        1.0 / seconds(plan.duration)
    } else if Trait::Cost.is_of(metric) {
        let between_probes = mean(IDLE_MESSAGES) * f64::from(plan.nodes) * probe_interval;
        (0.5 / mean("ops.ok").max(1.0)).max(if Trait::Traffic.is_of(metric) { between_probes } else { 0.0 })
    } else {
        0.0
    };
    if unit == Some(Unit::Bytes) { messages * mean("bytes.total") / mean("messages.total").max(1.0) } else { messages }
}

fn resolution_of_calls(plan: &Plan) -> f64 {
    if plan.is_hosted() { seconds(RESOLUTION_OF_PROGRAMS) } else { 0.0 }
}

impl Terms {
    /// Those of any other comparison of the plan's runs with a base. `is_time` says whether its measure is one.
    pub fn against_base(plan: &Plan, is_time: bool) -> Terms {
        Terms { resolution: if is_time { resolution_of_calls(plan) } else { 0.0 }, level_of_failure: None, is_against_base: true }
    }
}

/// Whether the runs of the base did nothing, unlike those after it, as when its program ends at its start.
pub fn is_base_lifeless(lookup: Lookup<'_>) -> bool {
    let means = |metric| lookup(metric).map(|side| side.and_then(|side| side.mean).unwrap_or(0.0));
    let sign_of_life = ["ops.ok", "messages.total"].map(means).into_iter().find(|means| *means != [0.0; 2]);
    sign_of_life.is_some_and(|[before, _]| before == 0.0)
}

/// The advice for a program whose `convergence.time` is only the time of a late read.
pub fn unmeasured_convergence(plan: &Plan, lookup: Lookup<'_>) -> Option<&'static str> {
    let is_blind = plan.entry().capabilities.is_opaque && !plan.has_repeated_reads();
    (is_blind && mean_before(lookup, "convergence.time").is_some()).then_some(crate::scenario::LATE_READS)
}

/// The advice for a program whose updates arrive within so few probes that a much longer time would hold.
pub fn coarse_probes(plan: &Plan, lookup: Lookup<'_>) -> Option<String> {
    let interval = plan.has_probes().then(|| plan.options.duration(PROBE_EVERY))?;
    let median =
        mean_before(lookup, PROPAGATION_P50).filter(|median| *median < PROBES_PER_PROPAGATION_MIN * seconds(interval))?;
    let [interval, median] = [seconds(interval), median].map(format_seconds);
    Some(format!("probes every {interval} hide a rise of that much in {PROPAGATION_P50}, which is {median}; lower {PROBE_EVERY}"))
}
