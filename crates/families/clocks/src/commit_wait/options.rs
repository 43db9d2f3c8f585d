//! The options and planted mistakes of `commit-wait`.

use super::report::{ALARMS_SOUND, EXTERNAL_CONSISTENCY};
use crate::assumptions::{all_have_bounds, drift_within_bound, may_exceed_bound};
use quorate::options::OptionRules;
use quorate::options::conditions::{Condition, Scope, custom, is, is_not};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// How the store copes with the uncertainty of its clocks.
    #[option(default = Uncertainty::CommitWait)]
    pub uncertainty: Uncertainty,
    /// The assumed bound on the error of a node's wall clock, unless clocks.bound gives the node one.
    #[option(default = "7ms", range = "0s"..="1h", when = lacks_bounds(), tunes = NoTimer)]
    pub epsilon: Nanos,
    /// What a node does if its peers show that its clock exceeds the bound. That takes at least three nodes.
    #[option(default = OnViolation::Stop, when = can_outvote())]
    pub on_violation: OnViolation,
    /// The time between two comparisons of a node's clock with those of its peers.
    #[option(default = "1s", when = compares_clocks())]
    pub probe_interval: Nanos,
    /// The most peers with which a node compares its clock: the nodes with the next numbers.
    #[option(default = 4, range = 2..=100, when = is_not("on-violation", "ignore").and(can_choose_peers()))]
    pub peers: u32,
    /// The assumed bound on the drift of a clock, in parts per million, by which the measurements of peers age.
    #[option(default = 200, range = 0..=200_000, when = compares_clocks())]
    pub drift_ppm: u32,
    /// How long a gateway waits for the owner of a key, beyond the commit wait, before it asks again. The wait doubles each time.
    #[option(default = "500ms", tunes = ResendInterval)]
    pub resend: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Uncertainty {
    /// A write stays hidden until its timestamp has certainly passed, as in Spanner.
    CommitWait,
    /// A read starts again if a version with a higher timestamp may precede it, as in CockroachDB.
    ReadRestart,
    /// The store takes its clocks for exact, so reads can be stale.
    Ignore,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum OnViolation {
    /// The node serves nothing until its clock agrees again.
    Stop,
    /// The node takes the time from its peers, with a wider bound and so a longer wait, until its clock agrees again.
    Correct,
    /// The nodes do not compare their clocks.
    Ignore,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A write waits only until the owner's clock shows its timestamp, which takes the bound once instead of twice.
    #[variant(caught_by = EXTERNAL_CONSISTENCY.name)]
    #[exempt(search = "the check needs a complete run")]
    HalfWait,
    /// A read returns a version that is still in its commit wait, so a later read with a slower clock can miss it.
    #[variant(caught_by = "linearizable")]
    #[exempt(search = "needs reads")]
    ReadDuringWait,
    /// With read restarts, a read skips versions that are stamped within the uncertainty after its own timestamp.
    #[variant(caught_by = "linearizable")]
    #[exempt(search = "needs reads")]
    ReadNoUncertainty,
    /// The owner reveals a version when the wait is over, even if the version is not on its disk yet.
    #[variant(caught_by = "durable-promises")]
    AnswerBeforeSync,
    /// A node takes a peer's time as the present time, so slow messages make it distrust a good clock.
    #[variant(caught_by = ALARMS_SOUND.name)]
    #[exempt(search = "needs three nodes")]
    IgnoresRoundTrip,
}

impl Settings {
    /// The number of bad clocks that a node and its peers can outvote: a minority of them.
    pub(super) fn bad_clocks_max(&self) -> usize {
        self.peers as usize / 2
    }
}

pub(super) fn declare_promises(rules: &mut OptionRules) {
    rules.promise(&["linearizable"], is_not("uncertainty", "ignore"));
    rules.promise(&["external-consistency"], is("uncertainty", "commit-wait"));
    rules.promise(
        &["linearizable", "external-consistency", "stamps-bound-time"],
        custom("clocks that keep their bounds", |scope| count_bad_clocks(scope) == 0),
    );
    rules.promise(&["alarms-sound", "stamps-bound-time"], drift_within_bound());
    rules.promise(
        &["alarms-sound"],
        custom("at least twice as many peers as clocks that exceed their bounds", |scope| {
            2 * count_bad_clocks(scope) <= (scope.number("peers") as usize).min(scope.job.setup.nodes as usize - 1)
        }),
    );
}

/// The number of clocks that may exceed their bound during the run.
fn count_bad_clocks(scope: &Scope<'_>) -> usize {
    let setup = scope.job.setup;
    (0..setup.nodes).filter(|node| may_exceed_bound(setup, NodeId(*node), scope.number("epsilon") as Nanos)).count()
}

fn lacks_bounds() -> Condition {
    custom("a node that clocks.bound leaves out", |scope| !all_have_bounds(scope.job.setup, scope.job.setup.nodes))
}

fn can_outvote() -> Condition {
    custom("at least 3 nodes", |scope| scope.job.setup.nodes >= 3)
}

fn compares_clocks() -> Condition {
    is_not("on-violation", "ignore").and(can_outvote())
}

/// Of three nodes, each has both others as its peers.
fn can_choose_peers() -> Condition {
    custom("at least 4 nodes", |scope| scope.job.setup.nodes >= 4)
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.peers = settings.peers.min(job.setup.nodes - 1);
    if settings.on_violation == OnViolation::Correct && settings.bad_clocks_max() == 0 {
        let message = "two nodes cannot tell whose clock is wrong; write at least nodes = 3, or \"ignore\"".to_string();
        return Err(OptionError { field: "on-violation", message });
    }
    if settings.epsilon != Values::defaults(Settings::FIELDS).duration("epsilon") && all_have_bounds(job.setup, job.setup.nodes) {
        let message = "clocks.bound already gives every node a bound; change that, and remove this option".to_string();
        return Err(OptionError { field: "epsilon", message });
    }
    Ok(())
}
