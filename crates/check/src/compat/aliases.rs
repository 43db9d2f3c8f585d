//! Compatibility wrappers for the methods of version 0.1 that have been renamed. A renamed type or function has its alias next
//! to its definition. `tests/released.rs` uses all of them.

use crate::budget::{Budget, Exhausted};
use crate::causal::CausalModel;
use crate::list::{Change, Interleaving, ListMonitor};
use crate::strong_eventual::ConvergenceMonitor;
use crate::verdict::Judgement;
use crate::visibility::{Event, Specification, TypeValue};
use serde_json::Value as Json;

#[doc(hidden)]
impl CausalModel {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Plain: CausalModel = CausalModel::Consistency;
}

#[doc(hidden)]
impl<'a> Budget<'a> {
    pub fn until(self, is_late: &'a dyn Fn() -> bool) -> Budget<'a> {
        self.with_deadline(is_late)
    }

    pub fn beside(self, bytes: u64) -> Budget<'a> {
        self.with_other_bytes(bytes)
    }

    pub fn hold(&self, bytes: u64) -> Result<(), Exhausted> {
        self.check_memory(bytes)
    }
}

#[doc(hidden)]
impl Judgement {
    pub fn with(self, name: &str, fact: impl Into<Json>) -> Judgement {
        self.with_fact(name, fact)
    }
}

#[doc(hidden)]
impl ListMonitor {
    pub fn edited(&mut self, replica: u32, edit: u64, changes: &[Change]) {
        self.record_edit(replica, edit, changes);
    }

    pub fn delivered(&mut self, replica: u32, edit: u64) {
        self.record_delivery(replica, edit);
    }

    pub fn restarted(&mut self, replica: u32, edits: impl IntoIterator<Item = u64>) {
        self.record_restart(replica, edits);
    }

    pub fn shows(&mut self, replica: u32, list: &[u64]) -> bool {
        self.record_list(replica, list)
    }

    pub fn lists(&self) -> u64 {
        self.list_count()
    }

    pub fn interleaving(&self, list: &[u64]) -> Interleaving {
        self.count_interleaving(list)
    }
}

#[doc(hidden)]
impl ConvergenceMonitor {
    pub fn delivered(&mut self, replica: u32, update: u64) {
        self.record_delivery(replica, update);
    }

    pub fn restarted(&mut self, replica: u32, updates: impl IntoIterator<Item = u64>) {
        self.record_restart(replica, updates);
    }

    pub fn state(&mut self, replica: u32, digest: u128) -> bool {
        self.record_state(replica, digest)
    }
}

#[doc(hidden)]
impl Specification {
    pub fn shown(self, visible: &[&Event]) -> TypeValue {
        self.expected_value(visible)
    }
}

#[doc(hidden)]
impl TypeValue {
    pub fn under(&self, key: u32) -> TypeValue {
        self.of_key(key)
    }
}
