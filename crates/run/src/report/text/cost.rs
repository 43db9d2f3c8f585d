//! Builds the "Cost" section of a report: messages, queueing times and disk writes. The counts come from the run's ledger.

use super::summary::headlines::HeadlineText;
use crate::report::diagnoses::describe_split;
use crate::report::section::{Part, Section};
use crate::run::RunReport;
use quorate_engine::histogram::WaitTimes;
use quorate_engine::ledger::MessageCounts;
use quorate_engine::link::DropCause;
use quorate_engine::outcome::Outcome;
use quorate_engine::transport::TransportCounts;
use quorate_scenario::expect::RunResults;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{
    count_with_noun, format_count, format_nanos, format_number, format_seconds, format_value, list_counts,
};

pub(super) fn section(run: &RunReport<'_>) -> Section {
    let (outcome, ledger) = (&run.outcome, &run.outcome.ledger);
    let mut total = MessageCounts::default();
    ledger.by_kind().for_each(|(_, counts)| total.add(&counts));
    let gets_column = |cause: &DropCause| CAUSES_ALWAYS_SHOWN.contains(cause) || total.dropped[*cause as usize] > 0;
    let causes: Vec<DropCause> = DropCause::ALL.into_iter().filter(gets_column).collect();
    let mut header = vec!["messages", "sent", "delivered"];
    header.extend(causes.iter().map(|cause| cause_name(*cause)));
    header.push("bytes");
    let mut rows = vec![header.into_iter().map(String::from).collect()];
    let row = |name: &str, counts: &MessageCounts| {
        let mut row = vec![name.to_string(), format_count(counts.sent), format_count(counts.delivered)];
        row.extend(causes.iter().map(|cause| format_count(counts.dropped[*cause as usize])));
        row.push(format_count(counts.bytes));
        row
    };
    let sent_kinds = || ledger.by_kind().filter(|(_, counts)| counts.sent > 0);
    rows.extend(sent_kinds().map(|(kind, counts)| row(kind.name, &counts)));
    if sent_kinds().count() > 1 {
        rows.push(row("between replicas", &ledger.between_replicas()));
    }
    let used_classes = || ledger.classes().filter(|class| class.joins_replicas() && ledger.over(*class).sent > 0);
    if used_classes().count() > 1 {
        rows.extend(used_classes().map(|class| row(&format!("over {}", ledger.name(class)), &ledger.over(class))));
    }
    let mut section = Section::new("Cost");
    if sent_kinds().next().is_some() {
        section.parts.push(Part::Table(rows))
    } else {
        section.add_text("no messages")
    }
    HeadlineText::of(run).iter().flat_map(HeadlineText::splits).for_each(|split| section.add_text(split));
    // Nobody marks the repeats of a program.
    if !run.plan.protocol.is_opaque {
        describe_split(|name| run.metric(name)).into_iter().for_each(|split| section.add_text(split));
    }
    let duplicates = ledger.between_replicas().duplicated;
    if duplicates > 0 {
        section.add_text(format!("the network delivered {}", count_with_noun(duplicates, "duplicate")));
    }
    if ledger.relayed > 0 {
        section.add_text(format!("{} relayed for another replica", count_with_noun(ledger.relayed, "message")));
    }
    ledger.transport.iter().for_each(|counts| section.add_text(describe_transport(counts)));
    let (node, node_totals) = &outcome.busiest;
    if total.sent > 0 {
        let (sent, received) = (format_count(node_totals.sent.into()), format_count(node_totals.received.into()));
        section.add_text(format!("the busiest node, {node}, sent {sent} and received {received}"));
    }
    add_waits(&mut section, "link or interface", &outcome.link_waits);
    add_waits(&mut section, "host", &outcome.host_waits);
    if let Some((node, busy_ns)) = outcome.busiest_host {
        let utilisation = busy_ns as f64 / outcome.ended.0.max(1) as f64;
        let percent = format_number(libm::round(utilisation * 1e3) / 10.0);
        section.add_text(format!("the busiest host, {node}, was busy {percent} % of the time"));
    }
    add_disk_costs(&mut section, outcome);
    run.diagnoses().iter().for_each(|diagnosis| section.add_fact(diagnosis.fact()));
    section
}

fn describe_transport(counts: &TransportCounts) -> String {
    let TransportCounts { resent_bytes, timeouts, handshakes, resets, .. } = *counts;
    let events =
        [(timeouts, "timeout"), (handshakes, "handshake"), (resets, "reset")].map(|(count, noun)| count_with_noun(count, noun));
    format!("TCP: {} sent again, {}", format_value(resent_bytes as f64, Unit::Bytes), events.join(", "))
}

fn add_disk_costs(section: &mut Section, outcome: &Outcome) {
    let (disks, forced_writes) = (&outcome.disks, outcome.ledger.forced_writes);
    if forced_writes > 0 {
        let (records, size) = (count_with_noun(disks.records, "record"), format_value(disks.bytes as f64, Unit::Bytes));
        let records = if disks.records == 0 { String::new() } else { format!(": {records}, {size}") };
        section.add_text(format!("{} forced to disk{records}", count_with_noun(forced_writes, "write")));
    }
    add_waits(section, "disk", &outcome.disk_waits);
    let damaged_records = list_counts(&[
        (disks.records_lost, "lost"),
        (disks.torn, "found torn by recovery"),
        (disks.corrupt, "found corrupt by recovery"),
        (disks.refused, "rejected (disk full)"),
    ]);
    if !damaged_records.is_empty() {
        section.add_text(format!("records on disk: {damaged_records}"));
    }
    if disks.writes_cut > 0 {
        section.add_text(format!("{} interrupted by a crash", count_with_noun(disks.writes_cut, "forced write")));
    }
}

/// Drop causes that always get a column. Other causes get a column only if they occurred.
const CAUSES_ALWAYS_SHOWN: [DropCause; 3] = [DropCause::Partition, DropCause::Loss, DropCause::Down];

fn cause_name(cause: DropCause) -> &'static str {
    match cause {
        DropCause::Partition => "cut off",
        DropCause::Loss => "lost",
        DropCause::Down => "node down",
        DropCause::NoRoute => "no route",
        DropCause::Queue => "queue full",
        DropCause::Inbox => "inbox full",
        DropCause::Corrupt => "corrupt",
        DropCause::Reset => "reset",
        DropCause::Cancelled => "cancelled",
    }
}

/// Adds the mean and longest queueing time at a resource, if anything had to wait there.
fn add_waits(section: &mut Section, resource: &str, waits: &WaitTimes) {
    if let Some(mean) = waits.mean_s() {
        let (mean, longest) = (format_seconds(mean), format_nanos(waits.longest));
        section.add_text(format!("queueing time at a {resource}: mean {mean}, longest {longest}"));
    }
}
