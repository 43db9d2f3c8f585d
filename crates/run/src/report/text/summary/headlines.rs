//! Formats the headline measures of one run.

use super::rows::Row;
use crate::run::RunReport;
use crate::value::note_on;
use quorate_engine::collections::CompactSort;
use quorate_engine::time::seconds;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::analysis::headlines::HeadlineRun;
use quorate_scenario::metrics::headlines::*;
use quorate_scenario::metrics::is_headline;
use quorate_scenario::numbers::{format_count, format_number, format_seconds, format_value};
use std::cmp::Reverse;

pub(in crate::report::text) struct HeadlineText<'r> {
    report: &'r RunReport<'r>,
    /// For the costs.
    run: HeadlineRun<'r>,
    /// For the waits.
    whole: HeadlineRun<'r>,
}

/// Rounds a mean to what a reader can take in.
fn rounded(mean: f64) -> f64 {
    let factor = if mean < 1.0 {
        1e3
    } else if mean < 100.0 {
        1e2
    } else {
        1.0
    };
    libm::round(mean * factor) / factor
}

fn counted(mean: f64, noun: &str) -> String {
    format!("{} {noun}{}", format_number(rounded(mean)), if rounded(mean) == 1.0 { "" } else { "s" })
}

fn size(bytes: f64) -> String {
    format_value(libm::round(bytes), Unit::Bytes)
}

impl<'r> HeadlineText<'r> {
    pub(in crate::report::text) fn of(report: &'r RunReport<'r>) -> Option<HeadlineText<'r>> {
        Some(HeadlineText { report, run: HeadlineRun::of(&report.outcome)?, whole: HeadlineRun::of(report.whole())? })
    }

    /// A row for each measure that has something to say.
    pub(super) fn rows(&self) -> Vec<Row> {
        let cost_label = if self.run.data.operations.has_updates { "cost per update" } else { "cost per read" };
        let mut rows = [
            self.row(cost_label, self.cost(), &[COST_MESSAGES, COST_BYTES, COST_SYNCS], "cost.*"),
            self.row("idle, per node", self.idle(), &[IDLE_MESSAGES, IDLE_BYTES], "idle.*"),
            self.row("propagation", self.propagation(), &[PROPAGATION_P50, PROPAGATION_MAX], "propagation.*"),
            self.row("without a leader", self.time(FAILOVER_LEADER), &[FAILOVER_LEADER], FAILOVER_LEADER),
            self.row("without service", self.outage(), &[FAILOVER_TIME], FAILOVER_TIME),
            self.row("catching up", self.time(CATCHUP_TIME), &[CATCHUP_TIME], CATCHUP_TIME),
        ];
        // A short report drops its last rows first, and a mere lower bound says least.
        if self.whole.data.outage.is_some_and(|outage| outage.is_coarse) {
            let [.., outage, catch_up] = &mut rows;
            std::mem::swap(outage, catch_up);
        }
        rows.into_iter().flatten().collect()
    }

    /// A protocol may have taken the names for its own metrics.
    fn row(&self, label: &'static str, value: Option<String>, metrics: &[&str], name: &'static str) -> Option<Row> {
        let is_headline = is_headline(self.report.plan.protocol.0, metrics[0]);
        let mut notes = Vec::new();
        for note in metrics.iter().flat_map(|metric| self.report.notes.notes_of(metric)).map(note_on) {
            notes.extend((!notes.contains(&note)).then_some(note));
        }
        Some(Row { label: label.into(), value: value?, name: if is_headline { name } else { "" }, notes })
    }

    fn cost(&self) -> Option<String> {
        let (work, count) = Some(self.run.work()).filter(|(_, count)| *count > 0)?;
        let [messages, bytes, syncs] = [work.messages, work.bytes, work.syncs].map(|total| total as f64 / count as f64);
        let parts = [
            Some(counted(messages, "message")),
            (bytes > 0.0).then(|| size(bytes)),
            (syncs > 0.0).then(|| counted(syncs, "forced write")),
        ];
        Some(Vec::from_iter(parts.into_iter().flatten()).join(", "))
    }

    fn idle(&self) -> Option<String> {
        let messages = self.report.metric(IDLE_MESSAGES).filter(|rate| *rate > 0.0)?;
        Some(format!("{}/s, {}/s", counted(messages, "message"), size(self.report.metric(IDLE_BYTES)?)))
    }

    fn propagation(&self) -> Option<String> {
        if self.whole.data.waits.as_ref()?.unseen.longest {
            return Some("unknown".to_string());
        }
        match (self.time(PROPAGATION_P50), self.time(PROPAGATION_MAX)?) {
            (Some(median), longest) if median != longest => Some(format!("median {median}, longest {longest}")),
            (_, longest) => Some(longest),
        }
    }

    /// The clients' own pauses say nothing about the service. Neither does an ordinary latency, or a run without any success.
    fn outage(&self) -> Option<String> {
        let usual = self.report.metric("op.latency_p50").filter(|_| self.run.work().1 > 0)?;
        let outage = self.whole.data.outage.filter(|outage| outage.is_final || seconds(outage.length) > 2.0 * usual)?;
        match outage.is_coarse {
            true => (outage.length > 0).then(|| format!("at least {}", format_seconds(seconds(outage.length)))),
            false => self.time(FAILOVER_TIME),
        }
    }

    /// `None` also for 0.
    fn time(&self, metric: &str) -> Option<String> {
        match self.report.notes.unfinished(metric) {
            Some(_) => Some("until the end".to_string()),
            None => self.report.metric(metric).filter(|time| *time > 0.0).map(format_seconds),
        }
    }

    /// Splits `cost.messages` by kind, the largest first. `None` if there are fewer than two kinds.
    fn describe_kinds(&self) -> Option<String> {
        let (data, (_, operation_count)) = (self.run.data, self.run.work());
        let count = |[updates, reads]: &[u64; 2]| if data.operations.has_updates { *updates } else { updates + reads };
        let names = self.report.outcome.ledger.kinds().iter().map(|kind| kind.name);
        let mut kinds: Vec<(u64, &str)> =
            data.traffic.by_kind.iter().map(count).zip(names).filter(|(count, _)| *count > 0).collect();
        kinds.compact_sort_by_key(|(count, _)| Reverse(*count));
        let share =
            |(count, name): &(u64, &str)| format!("{} {name}", format_number(rounded(*count as f64 / operation_count as f64)));
        (kinds.len() > 1).then(|| kinds.iter().map(share).collect::<Vec<_>>().join(" + "))
    }

    /// The sentences of the full report that split all messages by what they were for, and the cost by kind.
    pub(in crate::report::text) fn splits(&self) -> Vec<String> {
        let traffic = &self.run.data.traffic;
        let parts = [(traffic.updates, "for updates"), (traffic.reads, "for reads"), (traffic.idle, "idle")];
        let total: u64 = parts.iter().map(|(amount, _)| amount.messages).sum();
        let parts = parts.map(|(amount, purpose)| format!("{} {purpose}", format_count(amount.messages)));
        let by_purpose = (total > 0).then(|| format!("messages: {} = {}", format_count(total), parts.join(" + ")));
        let cost = self.report.metric(COST_MESSAGES);
        let by_kind =
            cost.and_then(|cost| Some(format!("{COST_MESSAGES}: {} = {}", format_number(rounded(cost)), self.describe_kinds()?)));
        by_purpose.into_iter().chain(by_kind).collect()
    }
}

/// What a row of the table of many runs adds to the name of a headline measure.
pub(super) fn gloss(name: &str, has_updates: bool) -> Option<&'static str> {
    Some(match name {
        COST_MESSAGES | COST_BYTES | COST_SYNCS if has_updates => "per update",
        COST_MESSAGES | COST_BYTES | COST_SYNCS => "per operation",
        IDLE_MESSAGES | IDLE_BYTES => "per node and second",
        PROPAGATION_P50 | PROPAGATION_MAX => "to all replicas",
        FAILOVER_TIME => "without service",
        FAILOVER_LEADER => "without a leader",
        CATCHUP_TIME => "after a repair",
        _ => return None,
    })
}
