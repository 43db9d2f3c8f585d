//! What Raft's guarantees need. Only lease reads rely on time for their safety.

use crate::assumptions::{elections_can_finish, has_fault, unlimited_queues, usual_time};
use crate::{PROGRESS, reads};
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom, is_on};
use quorate_engine::fault::Fault;

pub(super) fn declare(rules: &mut OptionRules) {
    reads::declare_promise(rules);
    let progress = [PROGRESS, &["raft.unanswered_orders", "raft.absent_voters"]].concat();
    rules.promise(&progress, elections_can_finish());
    rules.promise(&progress, unlimited_queues());
    rules.promise(&progress, custom("at least three voters at all times, if a disk is lost or corrupted", survives_lost_disk));
    // Otherwise each heartbeat's repeat forces another write, and the disk never catches up.
    let outpaces_repeats =
        custom("forced writes that are faster than heartbeat", |scope| usual_time(scope, 0, 1) < scope.number("heartbeat"));
    rules.promise(&["no-extra-syncs"], is_on("group-commit").or(is_on("adaptive-resend")).or(outpaces_repeats));
}

fn loses_disk(fault: &Fault) -> bool {
    matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..))
}

/// A server that has lost its disk returns as a new one, which only a majority of the old voters can add.
fn survives_lost_disk(scope: &Scope<'_>) -> bool {
    let members = scope.number("members");
    let voters = if members > 0.0 { members } else { f64::from(scope.job.setup.nodes) - scope.number("learners") };
    let keeps_three_voters = voters >= 3.0 && (scope.number("voters-min") >= 3.0 || !super::options::may_remove_voter(scope));
    keeps_three_voters || !has_fault(scope, loses_disk)
}
