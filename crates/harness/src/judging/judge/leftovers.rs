//! The check `nothing-left-over`. Replicas that are all stuck alike also converge, and a leak harms no client, so this check looks at
//! what each node still holds when the run ends.

use super::{Finding, byzantine_node, lost_disk};
use crate::jobs::check_info::CheckInfo;
use crate::judging::run_view::RunView;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::outcome::Outcome;
use quorate_engine::{Actor, NodeId};

/// Unless a scenario expects this check, a leftover fails only a run that has come to rest.
pub const NOTHING_LEFT_OVER: CheckInfo = CheckInfo::new(
    "nothing-left-over",
    "once clients and faults have stopped, live nodes finish all open work, and free what they kept for it",
);

/// What a node should no longer have, as in `vec![("undecided transactions", 2)]`. A count of 0 is right. An empty list says that the
/// node may wait for ever, as when it needs a node that is down.
pub type Leftovers = Vec<(&'static str, usize)>;

/// The type of [`Declaration::LEFTOVERS`](crate::prelude::Declaration::LEFTOVERS).
pub type CountLeftovers<A> = fn(&A, &Rest<'_, A>) -> Leftovers;

/// The run in which a node counts its [`Leftovers`].
#[non_exhaustive]
pub struct Rest<'a, A: Actor> {
    /// The options, and the other nodes.
    pub run: &'a RunView<'a, A>,
    /// The number of nodes that are down at the end.
    pub down_count: u32,
}

impl<A: Actor> Rest<'_, A> {
    /// `leftovers` if every node is up, and otherwise none.
    pub fn if_all_up(&self, leftovers: Leftovers) -> Leftovers {
        self.if_down_at_most(0, leftovers)
    }

    /// `leftovers` if a majority of all nodes is up, and otherwise none.
    pub fn if_majority_up(&self, leftovers: Leftovers) -> Leftovers {
        self.if_down_at_most((self.run.job.setup.nodes - 1) / 2, leftovers)
    }

    /// `leftovers` if the protocol tolerates the nodes that are down, and otherwise none.
    pub fn if_down_at_most(&self, tolerated: u32, leftovers: Leftovers) -> Leftovers {
        if self.down_count <= tolerated { leftovers } else { Vec::new() }
    }
}

pub(crate) fn judge_leftovers<A: Actor>(run: &RunView<'_, A>, count: CountLeftovers<A>, outcome: &Outcome) -> Finding {
    let rest = Rest { run, down_count: run.replicas.iter().filter(|replica| replica.is_none()).count() as u32 };
    judge(&mut run.live().map(|(node, actor)| (NodeId(node), count(actor, &rest))), outcome)
}

/// Most protocols cannot tell such a node from one that has lost its disk.
fn new_disk(outcome: &Outcome) -> Option<&'static str> {
    let absences = outcome.faults().periods(&[Impairment::Absent]);
    (!absences.all().is_empty()).then_some("a node joined or left, and so has no disk or a new one")
}

fn judge(by_node: &mut dyn Iterator<Item = (NodeId, Leftovers)>, outcome: &Outcome) -> Finding {
    let mut finding = Finding::not_judged("the protocol may wait for ever with these nodes up");
    for (node, leftovers) in by_node.filter(|(_, leftovers)| !leftovers.is_empty()) {
        if let Some((things, count)) = leftovers.into_iter().find(|(_, count)| *count > 0) {
            let violation = Finding::stalled(format!("{node} still has {things} ({count})")).on(node);
            return violation.unless(lost_disk(outcome).or(new_disk(outcome)).or(byzantine_node(outcome)));
        }
        finding = Finding::default().with_cases(outcome.operations.len());
    }
    finding
}
