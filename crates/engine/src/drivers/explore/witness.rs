//! The checks of actions keep states that cannot be hashed. A digest of their inputs identifies those states instead.

use super::parts::hash_of;
use crate::base::erased_values::{ErasedMessage, ErasedValue};
use crate::base::fact::Leadership;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::drivers::erased::{ErasedActor, ErasedProtocol};
use crate::protocol::actions::{Checker, Reply};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// Omits the order of inputs where the checks do not depend on it.
#[derive(Clone, Default, Hash)]
pub(super) struct InputDigest {
    /// For each node, its durable records and its restarts, in order.
    disks: Vec<u64>,
    pub(super) leaderships: u64,
    messages: u64,
    /// The times of the inputs, which monitors may keep outside their hashes. 0 unless the protocol reads clocks.
    pub(super) times: u64,
}

/// Listens beside the checks. Clones share their state.
#[derive(Clone, Default)]
pub(super) struct Witness {
    pub(super) digest: Rc<RefCell<InputDigest>>,
    pub(super) was_called: Rc<Cell<bool>>,
}

impl Witness {
    fn update(&self, change: impl FnOnce(&mut InputDigest)) {
        self.was_called.set(true);
        change(&mut self.digest.borrow_mut());
    }

    fn extend_disk(&self, node: NodeId, input: u64) {
        self.update(|digest| {
            digest.disks.resize(digest.disks.len().max(node.index() + 1), 0);
            digest.disks[node.index()] = hash_of((digest.disks[node.index()], input));
        });
    }
}

impl Checker<ErasedActor> for Witness {
    fn boxed_clone(&self) -> Box<dyn Checker<ErasedActor>> {
        Box::new(self.clone())
    }

    fn on_durable(&mut self, node: NodeId, records: &[ErasedValue]) {
        records.iter().for_each(|record| self.extend_disk(node, hash_of(record)));
    }

    fn on_restart(&mut self, node: NodeId, recovered_count: usize) {
        self.extend_disk(node, recovered_count as u64);
    }

    fn on_leadership(&mut self, _: Time, node: NodeId, change: Leadership) {
        let term = if let Leadership::Begins { term } = change { Some(term) } else { None };
        self.update(|digest| digest.leaderships = hash_of((digest.leaderships, node, term)));
    }

    fn check_message(
        &mut self,
        _: &ErasedProtocol,
        _: Time,
        from: NodeId,
        to: NodeId,
        message: &ErasedMessage,
    ) -> Result<(), String> {
        self.update(|digest| digest.messages = digest.messages.wrapping_add(hash_of((from, to, message))));
        Ok(())
    }

    fn check_reply(&self, _: &ErasedProtocol, _: &Reply<'_, ErasedActor>) -> Result<(), String> {
        self.was_called.set(true);
        Ok(())
    }
}
