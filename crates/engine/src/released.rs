//! Method names from version 0.1, kept for existing programs. Each forwards to the method's current name.

use crate::{Actor, Context, NodeId, OpId, Update};

#[doc(hidden)]
impl<A: Actor> Context<'_, A> {
    pub fn wall(&mut self) -> i64 {
        self.wall_clock()
    }

    pub fn elapsed(&mut self) -> u64 {
        self.elapsed_clock()
    }

    pub fn publish(&mut self, digest: u64) {
        self.report_digest(digest);
    }

    pub fn accept(&mut self, operation: OpId, update: Update) {
        self.report_accepted(operation, update);
    }

    pub fn holds(&mut self, update: Update) {
        self.report_applied(update);
    }

    pub fn holds_range(&mut self, origin: NodeId, first: u32, last: u32) {
        self.report_applied_range(origin, first, last);
    }

    pub fn supersede(&mut self, old: Update, new: Update) {
        self.report_superseded(old, new);
    }
}
