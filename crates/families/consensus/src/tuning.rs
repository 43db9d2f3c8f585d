//! The options that adapt a replicated log to its network and disks. Raft, Multi-Paxos and the hosts of an embedded Raft share them.

use quorate::candidate_backoff::{CANDIDATE_BACKOFF, declare_candidate_backoff};
use quorate::options::{Field, OptionRules, join_fields};
use quorate::prelude::Tuning;
use quorate::reclaim_space::{RECLAIM_SPACE, declare_reclaim_space};
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;

pub(crate) const NETWORK: &[Field] = &[ADAPTIVE_RESEND, TOLERATE_REORDERING, CANDIDATE_BACKOFF];
pub(crate) const NETWORK_AND_DISKS: &[Field] = &join_fields::<4>(&[NETWORK, &[RECLAIM_SPACE]]);

pub(crate) fn declare_rules(fields: &[Field], rules: &mut OptionRules) {
    rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
    rules.tunes(TOLERATE_REORDERING.name, Tuning::Patience);
    declare_candidate_backoff(rules);
    if fields.iter().any(|field| field.name == RECLAIM_SPACE.name) {
        declare_reclaim_space(rules);
    }
    rules.tunes("heartbeat", Tuning::Period);
    rules.tunes("election-min", Tuning::ElectionTimeout);
    rules.tunes("election-max", Tuning::ElectionTimeout);
}
