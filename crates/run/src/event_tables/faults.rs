//! The table `faults`.

use super::table::{EventTable, table};
use quorate_engine::event_log::{EventLog, LogEntry};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::trace::TraceEventKind;
use quorate_engine::{NodeId, NodeSet};
use serde_json::Value;

#[derive(Clone, Copy, Default)]
struct Row<'l> {
    seq: usize,
    kind: &'static str,
    node: Option<NodeId>,
    is_idle: bool,
    /// For a change of status, the kind of the fault that was being applied.
    cause: Option<&'static str>,
    fault: Option<&'l Fault>,
    ends_all: bool,
}

pub(super) fn table(log: &EventLog) -> EventTable {
    table! {
        for row in rows(log);
        seq: Integer = row.seq,
        at_ns: Integer = log.entries[row.seq].0,
        kind: Text = row.kind,
        node: Integer = row.node,
        changed: Bool = !row.is_idle,
        cause: Text = row.cause,
        id: Integer = match row.fault {
            Some(Fault::Partition(id, _) | Fault::Heal(id) | Fault::Degrade(id, _) | Fault::Mend(id)) => Some(*id),
            _ => None,
        },
        ends: Text = matches!(row.fault, Some(Fault::Heal(_) | Fault::Mend(_))).then_some(if row.ends_all { "all" } else { "oldest" }),
        sides: Text = match row.fault {
            Some(Fault::Partition(_, partition)) => Some(sides_text(&partition.sets())),
            Some(Fault::Degrade(_, degradation)) => Some(sides_text(&[&degradation.from, &degradation.to])),
            _ => None,
        },
        one_way: Bool = match row.fault {
            Some(Fault::Partition(_, partition)) => Some(matches!(partition, Partition::OneWay(..))),
            Some(Fault::Degrade(_, degradation)) => Some(!degradation.both_ways),
            _ => None,
        },
        amount: Integer = match row.fault {
            Some(Fault::Slow(_, amount) | Fault::SlowDisk(_, amount) | Fault::Corrupt(_, amount)) => Some(i128::from(*amount)),
            Some(Fault::ClockJump(_, amount) | Fault::Drift(_, amount)) => Some(i128::from(*amount)),
            _ => None,
        },
        cuts: Bool = match row.fault {
            Some(Fault::Partition(..)) => Some(true),
            Some(Fault::Degrade(_, degradation)) => Some(degradation.loss.to_f64() >= 1.0),
            _ => None,
        },
    }
}

fn rows(log: &EventLog) -> Vec<Row<'_>> {
    let (mut rows, mut applying) = (Vec::new(), Vec::<&Fault>::new());
    for (seq, (_, entry)) in log.entries.iter().enumerate() {
        match entry {
            LogEntry::ApplyingFault(fault) => applying.push(fault),
            LogEntry::Status(node, change) => {
                let kind = match change {
                    TraceEventKind::Crash => "crash",
                    TraceEventKind::Restart => "restart",
                    TraceEventKind::Pause => "pause",
                    _ => "resume",
                };
                rows.push(Row { seq, kind, node: Some(*node), cause: applying.last().copied().map(kind_of), ..Row::default() });
            }
            LogEntry::FaultApplied { changed, ends_all } => {
                let fault = applying.pop().expect("the log has the start of each fault");
                let is_idle = changed.is_none();
                let row = Row { seq, kind: kind_of(fault), is_idle, fault: Some(fault), ends_all: *ends_all, ..Row::default() };
                let only_changes_status =
                    matches!(fault, Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_));
                match changed.as_deref().and_then(Fault::affected_nodes) {
                    Some(_) if only_changes_status => {}
                    Some(nodes) => rows.extend(nodes.iter().map(|node| Row { node: Some(node), ..row })),
                    None => rows.push(row),
                }
            }
            _ => {}
        }
    }
    rows
}

fn kind_of(fault: &Fault) -> &'static str {
    match fault {
        Fault::Slow(_, Fault::NORMAL_SPEED_PERMILLE) => "usual-speed",
        Fault::SlowDisk(_, Fault::NORMAL_SPEED_PERMILLE) => "usual-disk-speed",
        Fault::UsualDrift(_) => "usual-drift",
        fault => fault.name(),
    }
}

fn sides_text(sides: &[&NodeSet]) -> String {
    sides.iter().map(|side| side.iter().map(|node| node.0).collect::<Value>()).collect::<Value>().to_string()
}
