//! Names the messages that did not reach the nodes of a critical path. The path itself shows only what made up for them.

use super::Bill;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::trace::{TraceEventKind, TraceSelection};
use quorate_engine::wait_causes::Delay;
use quorate_run::run::trace_seed;
use quorate_scenario::numbers::{format_count, format_nanos};

const SHOWN_MAX: usize = 3;
const EVENTS_MAX: usize = 200_000;

impl Bill<'_> {
    /// A sentence about the messages that were lost during the longest wait, to or from a node at which it waited for a timer
    /// or for other work. Runs the seed again if there is such a node, and the run lost any message.
    pub fn describe_losses(&self) -> Option<String> {
        let ledger = &self.words.run.outcome.ledger;
        if ledger.classes().all(|class| ledger.over(class).lost() == 0) {
            return None;
        }
        let waits =
            || self.path.iter().filter(|item| matches!(item.delay, Delay::Timer | Delay::OtherMessage | Delay::OtherWork));
        let waiting: ChunkSet<_> = waits().map(|item| item.node).collect();
        let until = waits().next_back()?.until;
        let selection = TraceSelection { from: self.longest.from, until, nodes: None, events_max: EVENTS_MAX };
        let (_, trace) = trace_seed(self.words.run.plan, self.words.run.seed, selection).ok()?;
        let (mut in_flight, mut lost) = (ChunkMap::new(), ChunkMap::new());
        for event in &trace.events {
            match event.kind {
                TraceEventKind::Send { message, to, kind, fate, .. }
                    if waiting.contains(&to) || waiting.contains(&event.node) =>
                {
                    if fate.is_ok() { &mut in_flight } else { &mut lost }.insert(message, (event.at, event.node, to, kind));
                }
                TraceEventKind::Lose { message, .. } => lost.extend(in_flight.remove(&message).map(|sent| (message, sent))),
                _ => {}
            }
        }
        let shown = lost.values().take(SHOWN_MAX).filter_map(|&(at, from, to, kind)| {
            let (kind, from, to) = (trace.kinds.get(usize::from(kind))?.name, self.words.node(from), self.words.node(to));
            Some(format!("{kind} from {from} to {to} at {}", format_nanos(at.0)))
        });
        let shown = Some(shown.collect::<Vec<_>>().join(", ")).filter(|shown| !shown.is_empty())?;
        let rest = match lost.len().saturating_sub(SHOWN_MAX) {
            0 => String::new(),
            _ if trace.omitted_events > 0 => ", and more".to_string(),
            count => format!(", and {} more", format_count(count as u64)),
        };
        Some(format!("Lost meanwhile: {shown}{rest}."))
    }
}
