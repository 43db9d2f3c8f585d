//! Chooses what a check against a base compares, and on what terms.

use super::looks::Looks;
use super::relative::Terms;
use quorate_engine::time::{MILLISECOND, Nanos, seconds};
use quorate_harness::hosted::PROBE_EVERY;
use quorate_scenario::expect::{BASE, Comparator, DEFAULT_LEVEL, MetricRef, RelativeBound, Rule};
use quorate_scenario::metrics::headlines::*;
use quorate_scenario::metrics::{Kind, LOAD_OPERATIONS_MIN, Unit};
use quorate_scenario::numbers::{format_number, format_seconds};
use quorate_scenario::plan::Plan;

/// The time that a program's system calls take is made up, and adds up to less than this.
const RESOLUTION_OF_PROGRAMS: Nanos = MILLISECOND;
/// The gate ignores a rise of one part in so many of the time that a message takes.
const LATENCY_DIVISOR: f64 = 10.0;
/// The share of operations that fail may always rise by this much.
const RESOLUTION_OF_FAILURES: f64 = 0.001;
const PROBES_PER_PROPAGATION_MIN: f64 = 3.0;

const AVAILABILITY: &str = "availability";
/// Only a run that ends with a leader has this metric.
pub const LEADER_RECOVERY: &str = "leader.recovery";
const OF_OPERATIONS: [&str; 7] =
    ["reads.messages", "reads.bytes", "reads.syncs", "op.latency", "op.latency_p50", "op.latency_p99", AVAILABILITY];
/// The second is compared if the base has no value of the first.
const SUBSTITUTES: [(&str, &str); 4] = [
    (PROPAGATION_P50, "convergence.time"),
    (CATCHUP_TIME, "convergence.after_heal"),
    (FAILOVER_LEADER, LEADER_RECOVERY),
    (FAILOVER_TIME, "availability.recovery"),
];
/// What the costs and the idle rates leave over of each total.
const REMAINDERS: [(&str, &str); 3] =
    [("other.messages", "messages.total"), ("other.bytes", "bytes.total"), ("other.syncs", "disk.forced_writes")];

/// The comparisons of one point with its base.
pub struct Gate<'a> {
    pub plan: &'a Plan,
    pub margin: f64,
    pub looks: &'a Looks,
    /// Gives the means of a metric over the paired runs, before and after.
    pub means: &'a dyn Fn(&str) -> [Option<f64>; 2],
}

impl Gate<'_> {
    /// The entries of `[expect]` that name the base, and then the default comparisons of all other measures.
    pub fn comparisons(&self) -> Vec<(RelativeBound, Terms)> {
        let own = self.plan.relative_bounds.iter().filter(|bound| bound.reference_case.is_none());
        let mut metrics = self.metrics();
        metrics.retain(|metric| own.clone().all(|bound| bound.measure.trim() != *metric));
        let of_times = if self.plan.is_hosted() { seconds(RESOLUTION_OF_PROGRAMS) } else { 0.0 };
        let plain = Terms { resolution_of_times: of_times, is_against_base: true, ..Terms::default() };
        let level_of_failure = Some(self.looks.level_of_failure(metrics.len()));
        let default = |metric| (self.bound_on(metric), Terms { resolution: self.resolution(metric), level_of_failure, ..plain });
        let all = own.map(|bound| (bound.clone(), plain)).chain(metrics.iter().copied().map(default));
        all.map(|(bound, terms)| (self.looks.adjust(bound, terms.level_of_failure.is_some()), terms)).collect()
    }

    /// Whether an earlier release stored the base, without the measures that account for all its traffic.
    pub fn is_base_incomplete(&self) -> bool {
        self.before(REMAINDERS[0].0).is_none()
    }

    /// The advice for a program whose `convergence.time` is only the time of a late read.
    pub fn unmeasured_convergence(&self) -> Option<&'static str> {
        let is_blind = self.plan.protocol.is_opaque && !self.plan.has_repeated_reads();
        self.before("convergence.time").filter(|_| is_blind).map(|_| quorate_scenario::scenario::LATE_READS)
    }

    /// The advice for a program whose updates arrive within so few probes that a much longer time would hold.
    pub fn coarse_probes(&self) -> Option<String> {
        let interval = self.probe_interval()?;
        let median = self.before(PROPAGATION_P50).filter(|median| *median < PROBES_PER_PROPAGATION_MIN * interval)?;
        let [interval, median] = [interval, median].map(format_seconds);
        Some(format!(
            "probes every {interval} hide a rise of that much in {PROPAGATION_P50}, which is {median}; lower {PROBE_EVERY}"
        ))
    }

    fn before(&self, metric: &str) -> Option<f64> {
        (self.means)(metric)[0]
    }

    fn probe_interval(&self) -> Option<f64> {
        self.plan.has_probes().then(|| seconds(self.plan.options.duration(PROBE_EVERY)))
    }

    fn metrics(&self) -> Vec<&'static str> {
        let mut metrics = Vec::from_iter(HEADLINES.iter().map(|headline| headline.name).chain(OF_OPERATIONS));
        metrics.extend(SUBSTITUTES.iter().filter(|(metric, _)| self.before(metric).is_none()).map(|(_, other)| other));
        // A remainder also grows if the idle rate falls, which is no harm unless the total grows too.
        let has_grown =
            |total| matches!((self.means)(total), [Some(before), Some(after)] if after > before * (1.0 + self.margin / 2.0));
        metrics.extend(REMAINDERS.iter().filter(|(_, total)| has_grown(total)).map(|(remainder, _)| remainder));
        metrics.retain(|metric| self.is_worth_comparing(metric));
        if metrics.is_empty() || self.is_base_incomplete() {
            // Clients that wait for their answers ask more of a faster system, so its totals are higher.
            let totals: &[&str] = match self.before("ops.ok").is_some_and(|ok| ok >= LOAD_OPERATIONS_MIN) {
                true => &["messages.per_op", "bytes.per_op"],
                false => &REMAINDERS.map(|(_, total)| total),
            };
            metrics.extend(totals.iter().filter(|total| self.is_worth_comparing(total)));
        }
        metrics
    }

    fn is_worth_comparing(&self, metric: &str) -> bool {
        match (self.means)(metric) {
            // A base with headline measures lacks this one if its leaders survive.
            [None, _] => metric == FAILOVER_LEADER && self.before(LEADER_RECOVERY).and(self.before(IDLE_MESSAGES)).is_some(),
            // A mean omits the runs in which a wait never ended.
            [Some(0.0), Some(0.0)] => HEADLINES.iter().any(|headline| headline.name == metric && headline.meaning.is_wait),
            _ => true,
        }
    }

    fn bound_on(&self, metric: &str) -> RelativeBound {
        let measure = if metric == AVAILABILITY { format!("1 - {metric}") } else { metric.to_string() };
        let rule = Rule { comparator: Comparator::AtMost, factor: 1.0 + self.margin, offset: 0.0, level: DEFAULT_LEVEL };
        let text = format!("{measure} {} {} * {BASE}", rule.comparator, format_number(rule.factor));
        RelativeBound {
            name: measure.clone(),
            text,
            measure: measure.clone(),
            reference_case: None,
            axis: quorate_scenario::text::axes::CASE.to_string(),
            reference_measure: measure,
            rule,
        }
    }

    /// The smallest rise of a metric that says something about the system: one step in time or in messages, as the run observes them.
    fn resolution(&self, metric: &str) -> f64 {
        let mean = |metric| self.before(metric).unwrap_or(0.0);
        if metric == AVAILABILITY {
            return RESOLUTION_OF_FAILURES;
        }
        if let Some((_, total)) = REMAINDERS.iter().find(|(remainder, _)| *remainder == metric) {
            return self.margin * mean(total);
        }
        let Some(MetricRef { unit, meaning, .. }) = self.plan.metric(metric) else { return 0.0 };
        let is_probed = meaning.kind != Kind::Latency && ![FAILOVER_TIME, FAILOVER_LEADER].contains(&metric);
        let probe_interval = self.probe_interval().filter(|_| is_probed).unwrap_or(0.0);
        if unit == Unit::Seconds {
            return probe_interval.max(self.plan.network.rtt().map_or(0.0, |rtt| seconds(rtt) / 2.0 / LATENCY_DIVISOR));
        }
        let messages = if meaning.is_per_second() {
            1.0 / seconds(self.plan.duration)
        } else {
            let between_probes = mean(IDLE_MESSAGES) * f64::from(self.plan.nodes) * probe_interval;
            (0.5 / mean("ops.ok").max(1.0)).max(if meaning.kind == Kind::Traffic { between_probes } else { 0.0 })
        };
        if unit == Unit::Bytes { messages * mean("bytes.total") / mean("messages.total").max(1.0) } else { messages }
    }
}
