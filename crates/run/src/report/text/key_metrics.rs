//! Selects the metrics for the short report: metrics referenced by expectations, a few protocol-specific metrics, and the common
//! metrics that are informative for this run.

use crate::report::parts::PartTables;
use crate::run::{RunReport, RunSummary};
use quorate_engine::fault::ScheduledFault;
use quorate_harness::job::ClientOperation;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::headlines::{
    CATCHUP_TIME, COST_MESSAGES, FAILOVER_LEADER, FAILOVER_TIME, IDLE_MESSAGES, PROPAGATION_P50,
};
use quorate_scenario::metrics::{self, Kind, Metric, Prominence, Quantile, Statistic, Unit, general_metrics, own_metrics};
use quorate_scenario::numbers;
use quorate_scenario::plan::Plan;

/// A metric selected for the short report. `value` is the run's value, or the median if there are several runs.
#[derive(Clone, PartialEq, Debug)]
pub struct KeyMetric {
    pub name: String,
    pub unit: Unit,
    pub value: f64,
}

const METRICS_MAX: usize = 8;
/// Limit on protocol-specific metrics that no expectation references. Applies separately to counts, which grow with the length of
/// the run, and to means and ratios, which do not.
const PROTOCOL_METRICS_MAX: usize = 2;
/// How many of the [`METRICS_MAX`] slots are reserved for common metrics.
const COMMON_SLOTS_RESERVED: usize = 4;

/// Which common metrics a report wants, besides those that expectations name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CommonMetrics {
    /// Sentences have given the headline measures.
    None,
    /// Likewise, but no operation succeeded, so that there is no cost for one.
    Totals,
    Headlines,
}

/// In each list, the most informative come first.
const HEADLINES_FIRST: [&str; 8] = [
    COST_MESSAGES,
    PROPAGATION_P50,
    FAILOVER_TIME,
    FAILOVER_LEADER,
    "op.latency_p50",
    CATCHUP_TIME,
    IDLE_MESSAGES,
    "op.latency_p99",
];
const LEADER_CHANGES: &str = "leader.changes";
const TOTALS: [&str; 5] = ["leader.longest_gap", "messages.total", "bytes.total", "messages.per_node_max", "disk.forced_writes"];

/// Selects the metrics to show, protocol-specific ones first. Skips those of `parts` unless an expectation refers to them.
pub(super) fn key_metrics(
    plan: &Plan,
    parts: &PartTables<'_>,
    common: CommonMetrics,
    value_of: impl Fn(&str) -> Option<f64>,
) -> Vec<KeyMetric> {
    let informative_metric = |name: &str, unit: Unit| {
        // Skip uninformative values: non-finite, zero, or a ratio of exactly 1.
        let value =
            value_of(name).filter(|value| value.is_finite() && *value != 0.0 && !(unit == Unit::Ratio && *value == 1.0))?;
        Some(KeyMetric { name: name.to_string(), unit, value })
    };
    // The report of a program has its messages per operation, by another definition, and its own metrics in sentences.
    let informative_metric =
        |name: &str, unit| informative_metric(name, unit).filter(|_| !plan.protocol.starts_programs || name != "messages.per_op");
    let expectations = plan.measured_expectations();
    let referenced: Vec<&MetricRef> =
        expectations.iter().filter_map(|expectation| expectation.claim.metric()).filter(|metric| !metric.is_derived()).collect();
    let is_referenced = |name: &str| referenced.iter().any(|metric| *metric.name == *name);

    let declared_metrics = own_metrics(plan.protocol.0).iter().filter(|_| !plan.protocol.starts_programs);
    let declared_metrics = declared_metrics
        .filter(|metric| is_referenced(metric.name) || !parts.has(metric.name) && !is_minor_statistic(parts, metric));
    let mut protocol_metrics: Vec<KeyMetric> =
        declared_metrics.filter_map(|metric| informative_metric(metric.name, Unit::of_metric(metric))).collect();
    let (mut unreferenced_counts, mut unreferenced_means) = (0, 0);
    protocol_metrics.retain(|metric| {
        // Treat whole numbers as counts.
        let unreferenced_count = if metric.value.fract() == 0.0 { &mut unreferenced_counts } else { &mut unreferenced_means };
        *unreferenced_count += usize::from(!is_referenced(&metric.name));
        is_referenced(&metric.name) || *unreferenced_count <= PROTOCOL_METRICS_MAX
    });
    let referenced_count = protocol_metrics.iter().filter(|metric| is_referenced(&metric.name)).count();
    let count_max = if is_covered(plan, &value_of) { PROTOCOL_METRICS_MAX.max(referenced_count) } else { METRICS_MAX };
    while protocol_metrics.len() > count_max.min(METRICS_MAX - COMMON_SLOTS_RESERVED) {
        let unreferenced = protocol_metrics.iter().rposition(|metric| !is_referenced(&metric.name));
        protocol_metrics.remove(unreferenced.unwrap_or(protocol_metrics.len() - 1));
    }
    protocol_metrics.iter_mut().for_each(|metric| metric.name = parts.qualify(&metric.name));

    let is_protocol_specific = |metric: &&&MetricRef| plan.protocol.metrics.iter().any(|declared| *declared.name == *metric.name);
    let referenced_common =
        referenced.iter().filter(|metric| !is_protocol_specific(metric)).map(|metric| (&*metric.name, metric.unit));
    let candidates: Vec<&str> = match common {
        CommonMetrics::None => Vec::new(),
        CommonMetrics::Totals => TOTALS.to_vec(),
        CommonMetrics::Headlines if value_of(COST_MESSAGES).is_some() => HEADLINES_FIRST.to_vec(),
        CommonMetrics::Headlines => [&HEADLINES_FIRST[..], &TOTALS].concat(),
    };
    let is_unstable = common == CommonMetrics::Headlines && unexplained_leader_changes(plan, &value_of).is_some();
    let by_importance = is_unstable.then_some(&LEADER_CHANGES).into_iter().chain(&candidates).filter_map(|name| {
        let metric =
            metrics::find(plan.protocol.0, name).filter(|_| plan.protocol.metrics.iter().all(|own| own.name != *name))?;
        Some((*name, Unit::of_metric(metric)))
    });
    let is_headline = |name: &str| metrics::is_headline(plan.protocol.0, name);
    let mut common_metrics: Vec<KeyMetric> = Vec::new();
    for (name, unit) in referenced_common.chain(by_importance) {
        // Skip metrics with equal values, which are often redundant: with a single operation, all latency percentiles are equal.
        let is_distinct = |metric: &KeyMetric| {
            common_metrics.iter().all(|selected| {
                selected.name != metric.name
                    && (selected.value != metric.value || is_headline(&metric.name) || is_headline(&selected.name))
            })
        };
        let prefix = |name: &str| name.split_once('.').map(|(prefix, _)| prefix.to_string());
        let repeats_protocol_metric = |metric: &KeyMetric| {
            protocol_metrics.iter().any(|shown| shown.value == metric.value && prefix(&shown.name) == prefix(&metric.name))
        };
        common_metrics
            .extend(informative_metric(name, unit).filter(|metric| is_distinct(metric) && !repeats_protocol_metric(metric)));
    }
    common_metrics.truncate(METRICS_MAX - protocol_metrics.len());
    protocol_metrics.into_iter().chain(common_metrics).collect()
}

/// The changes of leader, if they exceed one for each fault, repair and command of an operator. Random faults explain any number.
pub(super) fn unexplained_leader_changes(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> Option<f64> {
    let recurs = |fault: &ScheduledFault| fault.trigger.as_ref().is_some_and(|trigger| trigger.occurrence.is_none());
    let commands = plan.workload.iter().filter(|operation| matches!(operation.ask, ClientOperation::Administer(_)));
    let count = plan.timeline.len() + plan.network.changes.len() + plan.settings.steps.len() + commands.count();
    let is_bounded = plan.nemesis.is_none() && !plan.timeline.iter().any(recurs);
    value_of(LEADER_CHANGES).filter(|changes| is_bounded && *changes > count as f64)
}

/// The headline measures say most of what there is to say about built-in replication.
pub(super) fn is_covered(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> bool {
    value_of(PROPAGATION_P50).is_some() && !plan.protocol.has_outside_code
}

/// Whether a metric is a statistic of an observed quantity that the short report can do without. The mean and the 99th percentile
/// suffice, and the table of the protocol's parts says more than values that pool them.
fn is_minor_statistic(parts: &PartTables<'_>, metric: &Metric) -> bool {
    let suffices = [Statistic::Mean, Statistic::Quantile(Quantile::P99)].contains(&metric.meaning.statistic);
    metric.is_observed && (!suffices || parts.has_own_parts())
}

/// Whether an expectation names the metric, which may have the name of a part appended.
pub(super) fn is_bounded(plan: &Plan, name: &str) -> bool {
    let expectations = plan.measured_expectations();
    expectations.iter().filter_map(|expectation| expectation.claim.metric()).any(|metric| name.starts_with(&*metric.name))
}

/// Drops metrics beyond `count`, from the end of the protocol's and of the common ones alike.
pub(super) fn shorten(plan: &Plan, metrics: &mut Vec<KeyMetric>, count: usize) {
    let is_own = |metric: &KeyMetric| plan.protocol.metrics.iter().any(|declared| metric.name.starts_with(declared.name));
    while metrics.len() > count {
        let own_count = metrics.iter().take_while(|metric| is_own(metric)).count();
        metrics.remove(if 2 * own_count > metrics.len() { own_count - 1 } else { metrics.len() - 1 });
    }
}

/// Lists the metrics of harm that `describe` returns a value for, as a `(label, sentence)` pair. If parts have their
/// own values, it lists the highest.
pub(super) fn harm_fact(
    plan: &Plan,
    parts: &PartTables<'_>,
    describe: impl Fn(&str, Unit) -> Option<String>,
) -> Option<(&'static str, String)> {
    // Replicas that send no messages do not try to share their updates.
    let applies =
        |name: &str| name != "updates.lost" || plan.protocol.is_opaque || describe("messages.total", Unit::Count).is_some();
    let harms =
        own_metrics(plan.protocol.0).iter().chain(general_metrics()).filter(|metric| metric.is_harm && applies(metric.name));
    let harms = harms.filter_map(|metric| {
        let name = parts.qualify_by_highest(metric.name).unwrap_or_else(|| metric.name.to_string());
        // `describe` has the details.
        let meaning = metric.summary.split("; ").flat_map(|part| part.split(". ")).next()?;
        Some(format!("{name} is {}: {}", describe(&name, Unit::of_metric(metric))?, lowercase_start(meaning)))
    });
    Some(("Observed", harms.collect::<Vec<_>>().join(". "))).filter(|(_, sentence)| !sentence.is_empty())
}

fn lowercase_start(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_lowercase).chain(characters).collect()
}

/// Warns of the metrics that expectations name, and that a reader would take for headline measures.
pub(super) fn twin_fact(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> Option<(&'static str, String)> {
    let inputs = plan.measured_expectations().into_iter().flat_map(|expectation| expectation.claim.inputs());
    let mut differing = inputs.filter_map(|input| {
        let twin = metrics::find(plan.protocol.0, &input.name)?.twin.filter(|twin| twin.is_comparable)?;
        let (value, better) = (value_of(&input.name)?, value_of(twin.headline)?);
        let shown = numbers::format_value(better, input.unit);
        (value > TWIN_FACTOR_MIN * better || better > TWIN_FACTOR_MIN * value)
            .then(|| format!("{}, which is {shown}", twin.describe(&input.name)))
    });
    differing.next().map(|sentence| ("Note", sentence))
}

/// A metric gets a note if it differs from its headline measure by this factor.
const TWIN_FACTOR_MIN: f64 = 2.0;

/// The short report lists at most this many derived metrics.
const MEASURES_MAX: usize = 8;

/// The named measures, and the expressions that are expected.
fn all_measures(plan: &Plan) -> impl Iterator<Item = &MetricRef> {
    let is_named = |metric: &MetricRef| plan.measures.iter().any(|measure| *measure.name == *metric.name);
    plan.slices.iter().filter(move |metric| metric.is_derived() && (is_named(metric) || !metric.is_condition()))
}

pub(super) fn shown_measures(plan: &Plan) -> impl Iterator<Item = &MetricRef> {
    all_measures(plan).take(MEASURES_MAX)
}

/// Lists them. `describe` gives the label and the value of one.
pub(super) fn measures_fact(plan: &Plan, describe: impl Fn(&MetricRef) -> String) -> Option<(&'static str, String)> {
    let mut items: Vec<String> = all_measures(plan).map(describe).collect();
    if items.len() > MEASURES_MAX {
        let further = items.split_off(MEASURES_MAX).len();
        items.push(format!("and {further} more"));
    }
    (!items.is_empty()).then(|| ("Measures", items.join(", ")))
}

/// The metrics that [`harm_fact`] does not list.
pub(super) fn without_harm(plan: &Plan, metrics: &[KeyMetric]) -> Vec<KeyMetric> {
    let is_harm = |name: &str| {
        own_metrics(plan.protocol.0).iter().chain(general_metrics()).any(|metric| metric.name == name && metric.is_harm)
    };
    metrics.iter().filter(|metric| !is_harm(&metric.name)).cloned().collect()
}

/// Whether a metric measures a feature that the run did not use, such as queues, relays or disk faults. Text reports omit such
/// metrics.
pub(super) fn is_unused_feature(metric: &Metric, value: Option<f64>) -> bool {
    match value {
        None => metric.prominence != Prominence::Always,
        Some(value) => value == 0.0 && metric.prominence == Prominence::IfNotZero,
    }
}

/// The label of a row with the listed number of a metric. If that leaves out operations which a bound counts, it is another value.
fn label_of(name: &str, lists_only_answers: bool) -> String {
    if lists_only_answers { format!("{name} of answers") } else { name.to_string() }
}

/// Whether the metric only repeats another one for the reads or the writes.
pub(super) fn is_by_access(metric: &Metric) -> bool {
    metric.meaning.access.is_some() && metric.meaning.kind == Kind::Operations
}

impl RunReport<'_> {
    pub(super) fn label_of(&self, name: &str) -> String {
        label_of(name, self.notes.lists_only_answers(name, self.metric(name)))
    }
}

impl RunSummary<'_> {
    pub(super) fn label_of(&self, name: &str) -> String {
        label_of(name, self.of_answers.contains(name))
    }
}
