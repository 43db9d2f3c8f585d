//! The options of Raft that the scenario of a protocol on top of it can set.

use super::embedded::TIMEOUTS;
use crate::tuning::{self, NETWORK, NETWORK_AND_DISKS};
use quorate::options::{Field, OptionRules, join_fields};

/// A group of options of a replicated log.
pub struct LogOptions {
    /// The timeouts and the `added` options: what a scenario can set in an embedded Raft.
    pub fields: &'static [Field],
    /// For `Declaration::ADDED_OPTIONS`.
    pub added: &'static [Field],
}

impl LogOptions {
    pub const WITHOUT_SNAPSHOTS: LogOptions = LogOptions { fields: &join_fields::<6>(&[TIMEOUTS, NETWORK]), added: NETWORK };
    pub const ALL: LogOptions =
        LogOptions { fields: &join_fields::<7>(&[TIMEOUTS, NETWORK_AND_DISKS]), added: NETWORK_AND_DISKS };

    pub fn declare_rules(&self, rules: &mut OptionRules) {
        tuning::declare_rules(self.added, rules);
    }
}
