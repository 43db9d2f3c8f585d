//! The changes of the nodes' states, for the viewer.

use super::TextTable;
use super::steps::Steps;
use crate::diagram::variables::LOG;
use crate::node_states::{changes, private_rows};
use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkSet, HashMap};
use quorate_engine::state::Datum;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::trace::{Trace, TraceEventKind};
use serde_json::{Value, json};

/// The viewer shows the end of a longer log.
const CELLS_MAX: usize = 40;
const START: i64 = -1;

/// `viewer/run.js` has the same order.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Group {
    Declared,
    /// JSON: the length of the log, and its last entries.
    Log,
    Private,
    /// JSON: the name and the deadline of each armed timer.
    Timers,
    /// The records by their numbers, and their count under the empty name.
    Disk,
}

#[derive(Default)]
struct Rows {
    rows: Vec<i64>,
    current: HashMap<(NodeId, Group, i64), i64>,
    texts: TextTable,
}

impl Rows {
    fn set(&mut self, (step, node): (i64, NodeId), group: Group, name: &str, text: &str) {
        let [name, text] = [name, text].map(|text| self.texts.index_of(text));
        if self.current.insert((node, group, name), text) != Some(text) {
            self.rows.extend([step, node.0.into(), group as i64, name, text]);
        }
    }

    /// A summary's names may depend on its role, so it is one variable.
    fn set_summary(&mut self, place: (i64, NodeId), summary: &StateSummary) {
        self.set(place, Group::Declared, "state", &crate::describe::describe_state(summary));
    }

    fn set_digest(&mut self, place: (i64, NodeId), trace: &Trace, digest: u64) {
        self.set(place, Group::Declared, "data", trace.state_text(digest).unwrap_or(&format!("#{:06x}", digest >> 40)));
    }
}

/// The states that a trace has. A row has the step of a change, its node, its [`Group`], the name, and the new text.
pub(super) fn recording(trace: &Trace, nodes: &ChunkSet<NodeId>, steps: &Steps) -> Value {
    let (mut rows, step_of_event) = (Rows::default(), &steps.of_event);
    for change in changes(trace) {
        let last_before = || trace.events.partition_point(|event| event.at < change.at).checked_sub(1);
        let event = change.event.map(|event| event as usize).or_else(last_before);
        let place = (event.map_or(START, |event| step_of_event[event]), change.node);
        for (name, value) in change.state.iter() {
            match value.items() {
                Ok(items) if name == LOG => {
                    let cells = items[items.len().saturating_sub(CELLS_MAX)..].iter().map(|item: &Datum| format!("{item:.4}"));
                    rows.set(place, Group::Log, name, &json!([items.len(), Vec::from_iter(cells)]).to_string());
                }
                _ if value.is_empty() => rows.set(place, Group::Declared, name, ""),
                _ => rows.set(place, Group::Declared, name, &format!("{value:.40}")),
            }
        }
        let Some(private) = &change.private else { continue };
        private_rows(private).iter().for_each(|(name, text)| rows.set(place, Group::Private, name, text));
        let timers: Value = private.timers.iter().map(|(name, deadline)| json!([name, deadline.0])).collect();
        rows.set(place, Group::Timers, "", &timers.to_string());
        rows.set(place, Group::Disk, "", &private.record_count.to_string());
        for (number, record) in (private.record_count - private.new_records.len() + 1..).zip(&private.new_records) {
            rows.set(place, Group::Disk, &number.to_string(), record);
        }
    }
    if changes(trace).iter().all(|change| change.state.is_empty()) {
        for node in nodes {
            let before = &trace.initial_states[node.index()];
            rows.set_summary((START, *node), &before.summary);
            before.published.iter().for_each(|digest| rows.set_digest((START, *node), trace, *digest));
        }
        for (event, step) in trace.events.iter().zip(step_of_event).filter(|(event, _)| nodes.contains(&event.node)) {
            match event.kind {
                TraceEventKind::State(state) => rows.set_summary((*step, event.node), trace.state(state)),
                TraceEventKind::Publish(digest) => rows.set_digest((*step, event.node), trace, digest),
                _ => {}
            }
        }
    }
    let log = trace.state_log();
    let ends = log.map(|log| [log.stopped_at, log.private_stopped_at.or(log.stopped_at)].map(|at| at.map(|at| at.0)));
    let periods = log.iter().flat_map(|log| &log.periods).map(|(from, until)| [from.0, until.0]);
    json!({ "rows": rows.rows, "texts": rows.texts.texts, "knownUntil": ends.unwrap_or_default(), "periods": Vec::from_iter(periods) })
}
