//! When a node may, and must, force its log: only what it promises needs stable storage ("Paxos made simple", §2.5).

use super::{Judge, starts_handler};
use quorate::costs::{Cost, CostEvent};
use quorate_engine::{Actor, Nanos, Time};

/// Whether a record needs a forced write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Need {
    /// The node can learn the content again.
    Never,
    BeforeNextAnswer,
    Now,
}

#[derive(Default)]
pub(crate) struct Storage {
    writes_in_progress: u32,
    /// When a forced write last ended, or began on an idle disk.
    progressed_at: Time,
    has_record_to_force: bool,
    is_answer_waiting: bool,
    /// Since when the disk could have been forcing an urgent record.
    due_since: Option<Time>,
}

impl Storage {
    /// Takes every event of the node.
    pub(crate) fn observe<A: Actor>(&mut self, event: CostEvent<'_, A>, need_of: fn(&A::Record) -> Need, judge: &mut Judge<'_>) {
        if starts_handler(event) && self.writes_in_progress == 0 {
            self.is_answer_waiting = false;
        }
        match event {
            CostEvent::Appended(record) => {
                let need = need_of(record);
                self.has_record_to_force |= need != Need::Never;
                self.due_since = self.due_since.or((need == Need::Now).then_some(judge.now));
            }
            CostEvent::Sync => {
                judge.require(Cost::Syncs, self.has_record_to_force || self.is_answer_waiting, "no message has to wait for it");
                judge.require_prompt(self.due_since.is_none_or(|since| since == judge.now), "it could have done so earlier");
                let progressed_at = if self.writes_in_progress == 0 { judge.now } else { self.progressed_at };
                *self = Storage { progressed_at, writes_in_progress: self.writes_in_progress + 1, ..Storage::default() };
            }
            CostEvent::Synced => {
                self.writes_in_progress = self.writes_in_progress.saturating_sub(1);
                self.progressed_at = judge.now;
                self.due_since = self.due_since.map(|_| judge.now);
            }
            _ => {}
        }
    }

    pub(crate) fn is_stalled(&self, now: Time, timeout: Nanos) -> bool {
        self.writes_in_progress > 0 && now.since(self.progressed_at) >= timeout
    }

    /// Allows one forced write for a step that waits for the whole log, whether or not it adds a record.
    pub(crate) fn await_log(&mut self) {
        self.is_answer_waiting = true;
    }
}
