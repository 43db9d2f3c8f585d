//! What Raft's guarantees need. Only lease reads rely on time for their safety.

use crate::assumptions::{elections_can_finish, has_fault, unlimited_queues};
use crate::{PROGRESS, reads};
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom};
use quorate_engine::fault::Fault;

pub(super) fn declare(rules: &mut OptionRules) {
    reads::declare_promise(rules);
    let progress = [PROGRESS, &["raft.unanswered_orders", "raft.absent_voters"]].concat();
    rules.promise(&progress, elections_can_finish());
    rules.promise(&progress, unlimited_queues());
    rules.promise(&progress, custom("at least three voters at all times, if a disk is lost or corrupted", survives_lost_disk));
}

/// A server that has lost its disk returns as a new one, which only a majority of the old voters can add.
fn survives_lost_disk(scope: &Scope<'_>) -> bool {
    let members = scope.number("members");
    let voters = if members > 0.0 { members } else { f64::from(scope.job.setup.nodes) - scope.number("learners") };
    let keeps_three_voters = voters >= 3.0 && (scope.number("voters-min") >= 3.0 || !super::options::may_remove_voter(scope));
    keeps_three_voters || !has_fault(scope, |fault| matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..)))
}
