//! The options that adapt a replicated log to its network and disks. Raft, Multi-Paxos and the hosts of an embedded Raft share them.

use crate::raft::embedded::TIMEOUTS;
use quorate::internal::{
    ADAPTIVE_RESEND, CANDIDATE_BACKOFF, RECLAIM_SPACE, TOLERATE_REORDERING, declare_candidate_backoff, declare_reclaim_space,
    enable_in_schema_2,
};
use quorate::options::{Field, OptionRules, join_fields};
use quorate::prelude::Tuning;

/// A group of options of a replicated log.
pub struct LogOptions {
    /// The timeouts and the `added` options: what a scenario can set in an embedded Raft.
    pub fields: &'static [Field],
    /// For `Declaration::ADDED_OPTIONS`.
    pub added: &'static [Field],
}

const NETWORK: &[Field] = &[ADAPTIVE_RESEND, TOLERATE_REORDERING, CANDIDATE_BACKOFF];

impl LogOptions {
    pub const WITHOUT_SNAPSHOTS: LogOptions = LogOptions { fields: &join_fields::<6>(&[TIMEOUTS, NETWORK]), added: NETWORK };
    pub const ALL: LogOptions = LogOptions {
        fields: &join_fields::<7>(&[TIMEOUTS, NETWORK, &[RECLAIM_SPACE]]),
        added: &join_fields::<4>(&[NETWORK, &[RECLAIM_SPACE]]),
    };

    pub fn declare_rules(&self, rules: &mut OptionRules) {
        enable_in_schema_2(rules, &ADAPTIVE_RESEND);
        enable_in_schema_2(rules, &TOLERATE_REORDERING);
        declare_candidate_backoff(rules);
        if self.added.iter().any(|field| field.name == RECLAIM_SPACE.name) {
            declare_reclaim_space(rules);
        }
        rules.tunes("heartbeat", Tuning::ResendInterval);
        rules.tunes("election-min", Tuning::ElectionTimeout);
        rules.tunes("election-max", Tuning::ElectionTimeout);
    }
}
