//! A script lists the outcomes of a run's random draws. One run can record a script, and another run can follow it. An outcome is
//! identified by its link or node and by its position among the draws there. A script is therefore independent of the random
//! streams, and deleting one outcome does not shift the others. Outcomes that the script lacks are drawn as usual.

use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::link::{DropCause, Endpoints, Transit};
use crate::base::time::format_duration;
use crate::config::workload::ListedOperation;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// What happens to a message: its delay, duplication and corruption, or the cause of its loss. A partition blocks a message
/// regardless of its scripted fate.
pub type Fate = Result<Transit, DropCause>;

/// Maps the zero-based position of a draw to its outcome.
pub type Outcomes<T> = BTreeMap<u32, T>;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Script {
    /// The fates of the messages on each (sender, receiver) link, in order of sending. Client ids follow the replica ids.
    pub messages: BTreeMap<(NodeId, NodeId), Outcomes<Fate>>,
    /// The outcomes of the nodes' own draws, by purpose and node.
    pub draws: BTreeMap<(NodeDraw, NodeId), Outcomes<u64>>,
}

/// The purpose of a node's random draw.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NodeDraw {
    /// The answer to [`crate::Context::choose`].
    Choice,
    /// The delay of a timer with a random range, in ns.
    Timer,
    /// The duration of a forced write, in ns.
    Write,
    /// The time to handle a message or a request, in ns.
    Service,
}

impl Script {
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.draws.is_empty()
    }
}

/// The recorded outcomes of all random draws of a run.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Record {
    pub script: Script,
    /// The generated client operations in order of invocation, each with the index of its client population.
    pub operations: Vec<(u32, ListedOperation)>,
}

/// Follows and records a script during a run. Counts the draws on each link and at each node, to find their outcomes.
#[derive(Clone, Debug)]
pub(crate) struct ActiveScript {
    script: std::sync::Arc<Script>,
    message_counts: HashMap<Endpoints, u32>,
    draw_counts: HashMap<(NodeDraw, NodeId), u32>,
    /// See [`crate::setup::Settings::late_timers`].
    late_timers: BTreeMap<NodeId, Outcomes<u64>>,
    timer_counts: HashMap<NodeId, u32>,
    /// `None` if the run is not recorded.
    pub(crate) record: Option<Record>,
    /// An upper bound on the room for the text of the recorded script. `None` without a limit.
    bytes_left: Option<usize>,
    /// Once set, the run records only its operations.
    pub(crate) is_too_long: bool,
}

/// The least text that a scenario needs for each link or node of a script, beside the outcomes and their separators.
const TABLE_BYTES_MIN: usize = r#"{"node":0,"nth":1,"value":""}"#.len() - 1;

impl ActiveScript {
    /// `None` if the run neither has a script nor enables recording.
    pub(crate) fn new(run: &crate::config::setup::Setup) -> Option<Box<ActiveScript>> {
        let late_timers = &run.settings.late_timers;
        (run.records || !run.script.is_empty() || !late_timers.is_empty()).then(|| {
            Box::new(ActiveScript {
                script: run.script.clone(),
                message_counts: HashMap::default(),
                draw_counts: HashMap::default(),
                late_timers: late_timers.clone(),
                timer_counts: HashMap::default(),
                record: run.records.then(Record::default),
                bytes_left: run.settings.script_bytes_max,
                is_too_long: false,
            })
        })
    }

    /// Returns and records the fate of the next message on a link: the scripted fate, or `drawn` if there is none. A message that
    /// a partition blocks keeps that fate and is not recorded.
    pub(crate) fn resolve_fate(&mut self, link: Endpoints, drawn: Fate) -> Fate {
        if self.is_too_long && self.script.is_empty() {
            return drawn;
        }
        let position = next_draw_index(&mut self.message_counts, link);
        if drawn == Err(DropCause::Partition) {
            return drawn;
        }
        let fate = self.script.messages.get(&link).and_then(|fates| fates.get(&position)).copied().unwrap_or(drawn);
        if let Some(record) = &mut self.record
            && !self.is_too_long
        {
            record.script.messages.entry(link).or_default().insert(position, fate);
            self.count_text(position, || fate.map_or("lost".len(), |transit| format_duration(transit.delay).len()));
        }
        fate
    }

    /// The least duration of the next timer of a node or a client; 0 unless that timer is late.
    #[inline(never)]
    pub(crate) fn least_timer_duration(&mut self, owner: NodeId) -> u64 {
        let Some(durations) = self.late_timers.get(&owner) else { return 0 };
        durations.get(&next_draw_index(&mut self.timer_counts, owner)).copied().unwrap_or(0)
    }

    /// Returns and records the outcome of a node's next draw: the scripted value if it is in `valid_range`, else `drawn`.
    pub(crate) fn resolve_draw(&mut self, purpose: NodeDraw, node: NodeId, drawn: u64, valid_range: RangeInclusive<u64>) -> u64 {
        let position = next_draw_index(&mut self.draw_counts, (purpose, node));
        let scripted = self.script.draws.get(&(purpose, node)).and_then(|outcomes| outcomes.get(&position));
        let outcome = scripted.copied().filter(|scripted| valid_range.contains(scripted)).unwrap_or(drawn);
        if let Some(record) = &mut self.record
            && !self.is_too_long
        {
            record.script.draws.entry((purpose, node)).or_default().insert(position, outcome);
            self.count_text(position, || if purpose == NodeDraw::Choice { 1 } else { format_duration(outcome).len() });
        }
        outcome
    }

    /// Charges a recorded outcome to the limit. `text_bytes` must not overestimate, or a script that fits would be discarded.
    fn count_text(&mut self, position: u32, text_bytes: impl FnOnce() -> usize) {
        let (Some(bytes_left), Some(record)) = (self.bytes_left, &mut self.record) else { return };
        let table_bytes = if position == 0 { TABLE_BYTES_MIN } else { 0 };
        self.bytes_left = bytes_left.checked_sub(table_bytes + text_bytes() + 1);
        if self.bytes_left.is_none() {
            self.is_too_long = true;
            record.script = Script::default();
        }
    }
}

fn next_draw_index<K: std::hash::Hash + Eq>(counts: &mut HashMap<K, u32>, key: K) -> u32 {
    let count = counts.entry(key).or_insert(0);
    *count += 1;
    *count - 1
}
