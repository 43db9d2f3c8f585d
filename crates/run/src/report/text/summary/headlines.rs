//! Puts the headline measures of one run into words. A line ends with the name for a bound, and one without a subject is left out.

use crate::expect::RunResults;
use crate::measure::MARK;
use crate::metrics::Unit;
use crate::metrics::headlines::*;
use crate::numbers::{format_count, format_nanos, format_number, format_seconds, format_value};
use crate::omissions::note_on;
use crate::reading::Reading;
use crate::run::RunReport;
use crate::run::headlines::{HeadlineRun, HeadlineValue, longest_finished};
use quorate_engine::ClosedForm;
use quorate_engine::collections::CompactSort;
use quorate_engine::internal::{Amount, HasAdditions};
use std::cmp::Reverse;

/// A cost within this share of the closed form needs no explanation.
const CLOSED_FORM_TOLERANCE: f64 = 0.1;
const KINDS_LISTED_MAX: usize = 3;

type Fact = (&'static str, String);

pub(in crate::report::text) struct HeadlineText<'r> {
    report: &'r RunReport<'r>,
    run: HeadlineRun<'r>,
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

/// What a wait that the run ended in had reached.
fn waited(value: HeadlineValue) -> Option<String> {
    let Reading::Never(waited) = value.reading else { return None };
    Some(waited.map_or_else(String::new, |waited| format!(" after {}", format_seconds(waited))))
}

impl<'r> HeadlineText<'r> {
    pub(in crate::report::text) fn of(report: &'r RunReport<'r>) -> Option<HeadlineText<'r>> {
        Some(HeadlineText { report, run: HeadlineRun::of(&report.outcome)? })
    }

    /// Ends a line with the names of its measures and their notes, except those that the protocol has taken for its own metrics.
    fn fact(&self, label: &'static str, mut sentence: String, names: &[&str]) -> Fact {
        let is_headline = |name: &&str| of_protocol(self.report.plan.protocol.0).any(|headline| headline.name == *name);
        let names: Vec<&str> = names.iter().copied().filter(is_headline).collect();
        if !names.is_empty() {
            sentence += &format!(" ({})", names.join(", "));
        }
        let of_protocol = self.report.outcome.additions().omissions.iter().filter(|(name, _)| names.contains(name));
        let omissions = names.iter().flat_map(|name| self.run.value(name).omissions());
        for omission in omissions.chain(of_protocol.map(|(_, omission)| *omission)) {
            sentence += &format!(" {MARK} {}", note_on(omission));
        }
        (label, sentence)
    }

    pub(super) fn cost(&self) -> Option<Fact> {
        let (data, cost) = (self.run.data, self.run.value(COST_MESSAGES));
        let (messages, (work, count)) = (cost.number()?, self.run.work());
        let mut text = format!("{} per {}", describe_amount(work, count), self.operation_noun());
        let form =
            self.report.outcome.additions().closed_form.as_ref().filter(|form| self.counts_operations(form) && messages > 0.0);
        match form.filter(|form| (messages - form.messages_per_unit).abs() <= CLOSED_FORM_TOLERANCE * form.messages_per_unit) {
            Some(form) => text += &format!("; the closed form is {}", format_number(rounded(form.messages_per_unit))),
            None => text.extend(self.describe_kinds(KINDS_LISTED_MAX).map(|kinds| format!(": {kinds}"))),
        }
        let read_count = data.operations.successful_reads;
        if data.operations.has_updates && read_count > 0 {
            text += &format!("; {} per read", counted(data.traffic.reads.messages as f64 / read_count as f64, "message"));
        }
        Some(self.fact("Cost", text, &[COST_MESSAGES]))
    }

    /// Whether the units of a closed form are the operations, as commits are and rounds are not. A leader may commit a few more.
    fn counts_operations(&self, form: &ClosedForm) -> bool {
        let operations = &self.run.data.operations;
        let most = operations.successful_updates + operations.successful_reads;
        (self.run.work().1..=most + most / 10 + 1).contains(&form.units)
    }

    fn operation_noun(&self) -> &'static str {
        if self.run.data.operations.has_updates { "update" } else { "read" }
    }

    /// Splits `cost.messages` by kind, the largest first. `None` if there are fewer than two kinds.
    fn describe_kinds(&self, count_max: usize) -> Option<String> {
        let (data, (work, operation_count)) = (self.run.data, self.run.work());
        let count = |[updates, reads]: &[u64; 2]| if data.operations.has_updates { *updates } else { updates + reads };
        let names = self.report.outcome.ledger.kinds().iter().map(|kind| kind.name);
        let mut kinds: Vec<(u64, &str)> =
            data.traffic.by_kind.iter().map(count).zip(names).filter(|(count, _)| *count > 0).collect();
        kinds.compact_sort_by_key(|(count, _)| Reverse(*count));
        // Naming one more kind is as short as calling it "other".
        if kinds.len() > count_max.saturating_add(1) {
            kinds.truncate(count_max);
        }
        let rest = work.messages.saturating_sub(kinds.iter().map(|(count, _)| count).sum());
        kinds.extend((rest > 0).then_some((rest, "other")));
        let share =
            |(count, name): &(u64, &str)| format!("{} {name}", format_number(rounded(*count as f64 / operation_count as f64)));
        (kinds.len() > 1).then(|| kinds.iter().map(share).collect::<Vec<_>>().join(" + "))
    }

    pub(super) fn idle(&self) -> Option<Fact> {
        let (traffic, idle) = (&self.run.data.traffic, self.run.value(IDLE_MESSAGES));
        let (messages, bytes) = (idle.number().filter(|rate| *rate > 0.0)?, self.run.value(IDLE_BYTES).number()?);
        let mut text = format!("{} and {} per node and second", counted(messages, "message"), size(bytes));
        // Rounds that serve several updates make each look cheap.
        let work = traffic.updates + traffic.reads;
        let whole_rate = rounded(self.run.rate(work.messages + traffic.idle.messages));
        if 2 * traffic.unrequested.messages > work.messages && whole_rate != rounded(messages) {
            text += &format!("; {} with the work", format_number(whole_rate));
        }
        Some(self.fact("Idle", text, &[IDLE_MESSAGES]))
    }

    /// Whether the run has one update, which took this long.
    pub(super) fn has_only_propagation(&self, time: f64) -> bool {
        self.run.data.waits.as_ref().is_some_and(|waits| waits.propagation.count() == 1)
            && self.report.metric(PROPAGATION_MAX) == Some(time)
    }

    pub(super) fn propagation(&self) -> Option<Fact> {
        let all = self.run.data.waits.as_ref()?;
        if all.unseen.longest {
            return Some(self.fact("Propagation", "unknown".to_string(), &[PROPAGATION_MAX]));
        }
        let waits = Some(&all.propagation).filter(|waits| waits.count() > 0)?;
        let (median, longest) = (self.run.value(PROPAGATION_P50), self.run.value(PROPAGATION_MAX));
        let finished = longest_finished(waits).map(format_nanos);
        let text = match (waited(longest), median.number().map(format_seconds), finished) {
            (Some(waited), _, _) if waits.count() == 1 => format!("the update had not reached all live replicas{waited}"),
            (Some(waited), _, finished) => {
                let (count, total) = (format_count(waits.unfinished_count), format_count(waits.count()));
                let others = finished.map_or_else(String::new, |time| format!("; the others took at most {time}"));
                format!("{count} of {total} updates had not reached all live replicas, the oldest{waited}{others}")
            }
            (None, Some(median), Some(longest)) if median != longest => {
                format!("median {median}, at most {longest} from request to last replica")
            }
            (None, _, longest) => format!("at most {} from request to last replica", longest?),
        };
        Some(self.fact("Propagation", text, &[PROPAGATION_MAX]))
    }

    pub(super) fn failover(&self) -> Option<Fact> {
        let leader = self.run.value(FAILOVER_LEADER);
        let of_leader = match waited(leader) {
            Some(waited) => Some(format!("no leader{waited}")),
            None => leader.number().map(|time| format!("a leader again after {}", format_seconds(time))),
        };
        let noun = self.operation_noun();
        let of_service = self.run.data.outage.map(|outage| match outage.length {
            _ if outage.is_final => format!("no {noun} was served from {} on", format_nanos(outage.from.0)),
            0 => format!("no {noun} had to wait"),
            length => format!("{noun}s went unserved for up to {}", format_nanos(length)),
        });
        let parts = [(of_leader, FAILOVER_LEADER), (of_service, FAILOVER_TIME)];
        let (clauses, names): (Vec<String>, Vec<&str>) = parts.into_iter().filter_map(|(text, name)| Some((text?, name))).unzip();
        let prefix = if self.run.data.leader_losses.len() > 1 { "at worst, " } else { "" };
        (!clauses.is_empty()).then(|| self.fact("Failover", format!("{prefix}{}", clauses.join("; ")), &names))
    }

    pub(super) fn catch_up(&self) -> Option<Fact> {
        let value = self.run.value(CATCHUP_TIME);
        let text = match waited(value) {
            Some(_) => "after a repair, the replicas never all caught up".to_string(),
            None => format!("at most {} after a repair", format_seconds(value.number().filter(|time| *time > 0.0)?)),
        };
        Some(self.fact("Catch-up", text, &[CATCHUP_TIME]))
    }

    /// The sentences of the full report that split all messages by what they were for, and the cost by kind.
    pub(in crate::report::text) fn splits(&self) -> Vec<String> {
        let traffic = &self.run.data.traffic;
        let parts = [(traffic.updates, "for updates"), (traffic.reads, "for reads"), (traffic.idle, "idle")];
        let total: u64 = parts.iter().map(|(amount, _)| amount.messages).sum();
        let parts = parts.map(|(amount, purpose)| format!("{} {purpose}", format_count(amount.messages)));
        let by_purpose = (total > 0).then(|| format!("messages: {} = {}", format_count(total), parts.join(" + ")));
        let cost = self.run.value(COST_MESSAGES).number();
        let by_kind = cost.and_then(|cost| {
            Some(format!("{COST_MESSAGES}: {} = {}", format_number(rounded(cost)), self.describe_kinds(usize::MAX)?))
        });
        by_purpose.into_iter().chain(by_kind).collect()
    }
}

fn describe_amount(amount: Amount, count: u64) -> String {
    let [messages, bytes, syncs] = [amount.messages, amount.bytes, amount.syncs].map(|total| total as f64 / count as f64);
    match (amount.messages, amount.syncs) {
        (0, 0) => "no message".to_string(),
        (0, _) => format!("no message and {}", counted(syncs, "forced write")),
        (_, 0) => format!("{} ({})", counted(messages, "message"), size(bytes)),
        _ => format!("{} ({}) and {}", counted(messages, "message"), size(bytes), counted(syncs, "forced write")),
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
