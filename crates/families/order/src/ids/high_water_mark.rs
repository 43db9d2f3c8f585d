//! A persistent upper bound on the ids that a node has issued. Logging a bound instead of every id saves forced writes (fsyncs).
//! After a crash, the node continues above the bound.

use super::node::Ctx;
use crate::log::Log;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct HighWaterMark {
    /// A log whose records are marks. Each record's deferred action is the same mark, which is handed back once it is durable.
    log: Log<u64>,
    /// The latest mark on disk. Ids up to and including this value may be issued.
    pub(super) durable: u64,
    /// The latest mark appended to the log, durable or not.
    pub(super) appended: u64,
}

impl HighWaterMark {
    /// Restores the high-water mark from the log after a restart.
    pub(super) fn recovered(records: &[u64]) -> HighWaterMark {
        let mark = records.iter().max().copied().unwrap_or(0);
        HighWaterMark { log: Log::recovered(records.len()), durable: mark, appended: mark }
    }

    /// Logs `mark` if it is higher than the latest mark. The new mark may be used only once it is durable.
    pub(super) fn raise(&mut self, ctx: &mut Ctx<'_>, mark: u64) {
        if mark > self.appended {
            self.appended = mark;
            // The first `mark` is the record. The second is the action, which `handle_synced` copies to `self.durable`.
            self.log.append_and_defer(ctx, mark, mark);
            self.log.force_if_needed(ctx);
        }
    }

    /// Handles a completed forced write of the first `upto` records. Returns how much the durable high-water mark rose.
    pub(super) fn handle_synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) -> u64 {
        let previous = self.durable;
        self.log.handle_synced(upto);
        while let Some(mark) = self.log.pop_ready_action() {
            self.durable = mark;
        }
        self.log.force_if_needed(ctx);
        self.durable - previous
    }
}
