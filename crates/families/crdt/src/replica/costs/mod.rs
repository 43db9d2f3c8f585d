//! What replication may cost. Every message opens an exchange of a round, pushes a write that has just become durable, or is one
//! of the [`answers`]. [`deltas`] and [`merkle`] judge what the messages carry.

mod answers;
mod deltas;
mod merkle;
mod model;

use super::Replica;
use super::options::{Comparison, Dissemination, Options, Replication};
use quorate::costs::{Cost, CostChecks};
use quorate::prelude::{ClosedForm, Report, RunView};
use quorate_epidemic::costs::closed_form_of_rounds;

pub(super) const CHECKS: CostChecks<Replica> = CostChecks::of::<model::Model>(&[
    (
        Cost::Messages,
        "each message belongs to a round, pushes a new write, or answers another once; none goes to a peer that is known to be up to date",
    ),
    (
        Cost::Bytes,
        "a replica sends only unacknowledged deltas, missing operations and differing subtrees, and logs only what is new to it",
    ),
    (
        Cost::Syncs,
        "only a replica's own operations are forced, once; with group commit, all waiting operations share a forced write",
    ),
    (Cost::Retries, "a repeated delta waits for the next round, and with `adaptive-resend` for a round trip"),
    (
        Cost::Idle,
        "a replica contacts at most `fanout` distinct peers, or those that spread = \"direct\" needs, once per `interval`",
    ),
    (
        Cost::Waits,
        "a round begins at most `interval` after the last, and `adaptive-resend` holds a delta back only as long as the measured round trips justify",
    ),
]);

/// Only exchanges of whole states have a fixed number of messages. The others depend on the differences that they find.
pub(crate) fn closed_form(run: &RunView<'_, Replica>, report: &Report) -> Option<ClosedForm> {
    let options = run.options;
    let has_fixed_cost =
        options.replication == Replication::State && options.dissemination != Dissemination::Direct && !compares_digests(options);
    has_fixed_cost.then(|| closed_form_of_rounds(&options.rounds, run.job.setup.nodes, report))
}

fn compares_digests(options: &Options) -> bool {
    options.dissemination == Dissemination::AntiEntropy && options.comparison != Comparison::Full
}
