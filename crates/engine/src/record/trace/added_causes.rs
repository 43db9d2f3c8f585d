//! Links messages to the operations that their handler named as further causes, as when a timer continues an operation's work.

use crate::base::id::OpId;

#[derive(Clone, Default)]
pub(super) struct AddedCauses {
    /// The index of the event whose handler named `operations`.
    handler: u32,
    operations: Vec<OpId>,
    /// Whether a message has followed `operations`. The next operation then replaces them.
    has_sent: bool,
    /// (message id, operation), in ascending order of ids.
    pub(super) links: Vec<(u32, OpId)>,
}

impl AddedCauses {
    pub(super) fn add_operation(&mut self, handler: u32, operation: OpId) {
        if self.has_sent || self.handler != handler {
            self.operations.clear();
        }
        (self.handler, self.has_sent) = (handler, false);
        self.operations.push(operation);
    }

    pub(super) fn add_message(&mut self, handler: Option<u32>, message: u32) {
        if handler == Some(self.handler) {
            self.has_sent = true;
            self.links.extend(self.operations.iter().map(|operation| (message, *operation)));
        }
    }
}
