//! Describes the measurement window and an overload, as `(label, sentence)` pairs for the short and the full report.

use crate::run::{OperationLatencies, RunReport, RunSummary};
use crate::value::Unanswered;
use quorate_engine::meter::{InboundQueue, MeteredLoad, QueueLoad};
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::Metric;
use quorate_scenario::metrics::analysis::overload::OverloadSign;
use quorate_scenario::metrics::analysis::window::busiest_queue;
use quorate_scenario::numbers::{count_with_noun, format_interval, format_nanos, format_number, format_seconds};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Interval, LatencyScope, Quantile};

const CONSEQUENCE: &str = "latencies are not those of a steady state";
const EMPTY_WINDOW: &str = "empty: the clients stopped too soon for the warm-up and the cool-down";

impl RunReport<'_> {
    pub(super) fn window_facts(&self) -> Vec<(&'static str, String)> {
        if !is_experiment_on_load(self.plan, |name| self.metric(name)) && self.metric("ops.overloaded") != Some(1.0) {
            return Vec::new();
        }
        let setup = self.plan.setup(self.seed);
        let run = self.plan.windowed(&setup, &self.outcome);
        let (Some((from, _)), Some((_, until))) = (run.periods.first(), run.periods.last()) else {
            return vec![("Window", EMPTY_WINDOW.to_string())];
        };
        let name_busiest = |load: &MeteredLoad| {
            busiest_queue(load).map_or_else(String::new, |queue| format!(" ({})", name_queue(self.plan, queue)))
        };
        let busiest = [run.host_load(), &self.outcome.link_load].map(name_busiest);
        let gaps = if run.periods.len() > 1 { ", while clients are active" } else { "" };
        let load = describe_load(|name| self.metric(name), busiest);
        let mut text = format!("{} to {}{gaps}: {load}", format_nanos(from.0), format_nanos(until.0));
        if let (Some(p50), Some(p99)) = (self.metric("window.latency_p50"), self.metric("window.latency_p99")) {
            text += &format!("; latency p50 {}, p99 {}", format_seconds(p50), format_seconds(p99));
        }
        text += &describe_unanswered(self.metric("ops.unanswered"), self.unanswered_in(LatencyScope::Window));
        let overload = run.overload().map(|sign| ("Overloaded", format!("{}; {CONSEQUENCE}", describe_sign(sign))));
        overload.into_iter().chain([("Window", text)]).collect()
    }
}

impl RunSummary<'_> {
    pub(super) fn window_facts(&self) -> Vec<(&'static str, String)> {
        let mean = |name: &str| self.summary_of(name).map(|summary| summary.mean);
        let overload =
            self.overloaded().map(|overloaded| ("Overloaded", format!("in {}, whose {CONSEQUENCE}", overloaded.counts())));
        if !is_experiment_on_load(self.plan, mean) {
            return overload.into_iter().collect();
        }
        if mean("ops.offered").is_none() {
            return vec![("Window", EMPTY_WINDOW.to_string())];
        }
        let mut text = format!("on average {}", describe_load(mean, Default::default()));
        text.extend(self.window_latencies.as_ref().map(|latencies| format!("; latency {}", describe_pooled(latencies))));
        text += &describe_unanswered(mean("ops.unanswered"), self.unanswered_in(LatencyScope::Window));
        overload.into_iter().chain([("Window", text)]).collect()
    }
}

fn name_queue(plan: &Plan, queue: &QueueLoad) -> String {
    match (queue.inbound, queue.to) {
        (Some(InboundQueue::SharedLink(index)), _) => plan.links.shared_links[index as usize].name.clone(),
        (Some(InboundQueue::Ingress), _) => format!("into {}", queue.node),
        (None, Some(to)) => format!("{} to {to}", queue.node),
        (None, None) => queue.node.to_string(),
    }
}

/// Whether the scenario has a `[window]`, or its clients keep a host or link busy.
fn is_experiment_on_load(plan: &Plan, value_of: impl Fn(&str) -> Option<f64>) -> bool {
    let is_positive = |name| value_of(name).is_some_and(|value| value > 0.0);
    let has_load = (!plan.populations.is_empty() || plan.limits_transfers())
        && plan.has_queues()
        && (is_positive("hosts.utilisation") || is_positive("links.utilisation"));
    plan.window_margins().is_some() || has_load
}

/// Whether a metric only repeats another one, because the scenario has no `[window]`.
pub(super) fn is_redundant(plan: &Plan, metric: &Metric) -> bool {
    metric.meaning.scope == LatencyScope::Window && plan.window_margins().is_none()
}

/// `names` has a suffix that names the busiest host, and one for the busiest link.
fn describe_load(value_of: impl Fn(&str) -> Option<f64>, names: [String; 2]) -> String {
    let [offered, goodput] = ["ops.offered", "ops.goodput"].map(|name| format_number(value_of(name).unwrap_or(0.0)));
    let mut text = format!("offered {offered}/s, goodput {goodput}/s");
    for ((metric, kind), name) in [("hosts.utilisation", "host"), ("links.utilisation", "link")].into_iter().zip(names) {
        let utilisation = value_of(metric).filter(|utilisation| *utilisation > 0.0);
        text.extend(utilisation.map(|utilisation| format!(", busiest {kind}{name} at {}", percentage(utilisation))));
    }
    text
}

/// Even a small share of unanswered operations can hold the whole tail of the latencies.
fn describe_unanswered(share: Option<f64>, large_share: Option<Unanswered>) -> String {
    match share.filter(|share| *share > 0.0) {
        Some(1.0) => "; no operation was answered".to_string(),
        Some(share) if large_share.is_none() => format!("; the latency excludes the {} that got no answer", percentage(share)),
        _ => omission(large_share),
    }
}

/// The end of a sentence about latencies, if they omit many operations.
pub fn omission(unanswered: Option<Unanswered>) -> String {
    unanswered.map_or_else(String::new, |unanswered| format!("; the latency {unanswered}"))
}

fn describe_sign(sign: OverloadSign) -> String {
    let growth = |subject: &str, from, to| {
        format!("{subject} keeps growing, from a length of {} to {}", format_nanos(from), format_nanos(to))
    };
    match sign {
        OverloadSign::HostWaits(from, to) => growth("the wait in a host's inbox", from, to),
        OverloadSign::SignatureWaits(from, to) => growth("the wait for signing and verifying", from, to),
        OverloadSign::LinkWaits(from, to) => growth("the wait for a link", from, to),
        OverloadSign::ServiceWaits(from, to) => growth("the wait in a service's queue", from, to),
        OverloadSign::ResponseTimes(from, to) => growth("the time until a response", from, to),
        OverloadSign::FullQueue(demand) => format!("a full queue gets {} of the work that it can serve", percentage(demand)),
        OverloadSign::Refusals(share) => format!("a saturated service refuses {} of the last requests", percentage(share)),
        OverloadSign::Backlog(share) => format!("{} of the requests still wait for a saturated service", percentage(share)),
        OverloadSign::Crashes(share) => {
            format!("hosts crash on full inboxes, and {} of the last requests fail", percentage(share))
        }
    }
}

fn percentage(share: f64) -> String {
    // A tenth of a percent is precise enough, unless it would round the share to 0.
    let percent = if share >= 0.001 { libm::round(share * 1_000.0) / 10.0 } else { share * 100.0 };
    format!("{} %", format_number(percent))
}

/// Formats latency quantiles that are pooled over runs, with their confidence intervals.
pub fn describe_pooled(operations: &OperationLatencies) -> String {
    let quantile = |(quantile, value, interval): &(Quantile, f64, Interval)| {
        let interval = match format_interval(*interval, format_seconds) {
            text if text.is_empty() || interval.low == interval.high => String::new(),
            text => format!(" ({text})"),
        };
        format!("{quantile} {}{interval}", format_seconds(*value))
    };
    let quantiles: Vec<String> = operations.quantiles.iter().map(quantile).collect();
    let (answered, max) = (count_with_noun(operations.answered, "answered operation"), format_seconds(operations.longest));
    format!("over {answered} from all runs: {}, max {max}", quantiles.join(", "))
}
