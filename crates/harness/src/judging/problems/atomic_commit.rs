//! Atomic commitment among all nodes (Bernstein, Hadzilacos and Goodman 1987, §7.3). A node is *in doubt* from its yes vote until it
//! commits or aborts.

use super::Step;
use super::finished_run::{FinishedRun, FirstTimes, Judgement, judge_each};
use super::kind::ensure;
use crate::jobs::check_info::CheckInfo;
use crate::judging::measurements::{MetricSet, Waits, ratio};
use quorate_derive::metrics;
use quorate_engine::collections::ChunkMap;
use quorate_engine::finding::Finding;
use quorate_engine::{NodeId, PropertyViolation, Time};

const AGREEMENT: CheckInfo =
    CheckInfo::new("atomic-agreement", "all nodes that decide a transaction reach the same decision (AC1)");
const KEPT: CheckInfo = CheckInfo::new("decisions-kept", "no node reverses a decision or a vote, even after a restart (AC2)");
const UNANIMITY: CheckInfo = CheckInfo::new("unanimous-commit", "a transaction is committed only if every node voted yes (AC3)");
const ANSWERS: CheckInfo =
    CheckInfo::new("answers-true", "a confirmed transaction has all votes and commits, and a refused one never does");
const TERMINATION: CheckInfo =
    CheckInfo::new("termination", "once all nodes are up, each that has voted yes commits or aborts (AC5)");

pub(super) const CHECKS: &[CheckInfo] = &[AGREEMENT, KEPT, UNANIMITY, ANSWERS, TERMINATION];
pub(super) const MONITORED: &[&str] = &[AGREEMENT.name, KEPT.name, UNANIMITY.name];

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Transactions {
    votes: ChunkMap<(u64, NodeId), bool>,
    ends: ChunkMap<(u64, NodeId), bool>,
    first_ends: ChunkMap<u64, (NodeId, bool)>,
}

fn verb(commit: bool) -> &'static str {
    if commit { "committed" } else { "aborted" }
}

impl Transactions {
    pub(super) fn add_vote(&mut self, node: NodeId, transaction: u64, yes: bool) -> Result<(), PropertyViolation> {
        let earlier = *self.votes.entry((transaction, node)).or_insert(yes);
        ensure(KEPT, yes == earlier, || format!("{node} has voted both yes and no on transaction {transaction}"))
    }

    pub(super) fn add_end(
        &mut self,
        node: NodeId,
        transaction: u64,
        commit: bool,
        mut voters: impl Iterator<Item = NodeId>,
    ) -> Result<(), PropertyViolation> {
        let step = || format!("{node} has {} transaction {transaction}", verb(commit));
        let own = *self.ends.entry((transaction, node)).or_insert(commit);
        ensure(KEPT, commit == own, || format!("{}, which it had {}", step(), verb(own)))?;
        if let Some((first, decision)) = self.first_ends.get(&transaction) {
            return ensure(AGREEMENT, commit == *decision, || format!("{}, which {first} {}", step(), verb(*decision)));
        }
        self.first_ends.insert(transaction, (node, commit));
        let Some(objector) = voters.find(|voter| self.votes.get(&(transaction, *voter)) != Some(&true)) else { return Ok(()) };
        ensure(UNANIMITY, !commit, || format!("{}, but {objector} has not voted yes", step()))
    }
}

struct Doubt {
    transaction: u64,
    node: NodeId,
    since: Time,
    until: Option<Time>,
}

fn doubts(run: &FinishedRun<'_>, voted: &FirstTimes) -> Vec<Doubt> {
    let ended = run.first_times(|step| if let Step::Ended { transaction, .. } = step { Some(transaction) } else { None });
    let mut doubts = Vec::new();
    for (&transaction, votes) in voted {
        for (&node, &since) in votes {
            let until = ended.get(&transaction).and_then(|ends| ends.get(&node)).map(|end| since.max(*end));
            doubts.push(Doubt { transaction, node, since, until });
        }
    }
    doubts
}

pub(super) fn judge(run: &FinishedRun<'_>) -> Judgement {
    let mut decisions = ChunkMap::new();
    for (_, _, step) in &run.steps {
        if let Step::Ended { transaction, commit } = step {
            decisions.entry(*transaction).or_insert(*commit);
        }
    }
    let voted = run.first_times(|step| if let Step::Voted { transaction, yes: true } = step { Some(transaction) } else { None });
    let answers = judge_each(run.calls.iter().filter(|call| call.is_refused || call.answer.is_some()), |call| {
        let transaction = call.request.value;
        let finding = match (call.is_refused, decisions.get(&transaction)) {
            (true, Some(true)) => Finding::violated(format!("transaction {transaction} was refused, but committed")),
            (false, Some(false)) => Finding::violated(format!("transaction {transaction} was confirmed, but aborted")),
            (false, None) => Finding::stalled(format!("transaction {transaction} was confirmed, but no node has committed it")),
            (false, Some(true)) => {
                let (node, _) = voted.get(&transaction)?.iter().find(|(_, at)| call.end.is_some_and(|end| end < **at))?;
                Finding::violated(format!("transaction {transaction} was confirmed before {node} voted"))
            }
            _ => return None,
        };
        Some(finding.about(call.operation))
    });
    let doubts = doubts(run, &voted);
    let of_live = || doubts.iter().filter(|doubt| run.live.binary_search(&doubt.node).is_ok());
    let termination = judge_each(of_live(), |Doubt { transaction, node, since, until }| {
        let evidence = || format!("{node} has been in doubt about transaction {transaction} since {since}");
        until.is_none().then(|| Finding::stalled(evidence()).on(*node))
    });
    // AC5 asks for a decision only once all failures are repaired.
    let down = (0..run.outcome.faults().node_count()).map(NodeId).find(|node| run.live.binary_search(node).is_err());
    let mut termination = termination.stalled_unless(down.map(|node| format!("{node} has failed until the end")));
    termination.is_obstructed = down.is_some();
    let in_doubt = Waits::of(run.outcome, doubts.iter().map(|doubt| (doubt.since, doubt.until)));
    let undecided_count = of_live().filter(|doubt| doubt.until.is_none()).count();
    (vec![(ANSWERS, answers), (TERMINATION, termination)], measure(&decisions, &in_doubt, undecided_count))
}

#[metrics(pub(super) METRICS)]
fn measure(decisions: &ChunkMap<u64, bool>, in_doubt: &Waits, undecided_count: usize) -> MetricSet {
    let committed = decisions.values().filter(|commit| **commit).count();
    /// Decided transactions
    count!("commit.transactions", decisions.len());
    /// Committed transactions
    count!("commit.committed", committed);
    /// Share of the decided transactions that were aborted
    share!("commit.abort_rate", ratio((decisions.len() - committed) as u64, decisions.len() as u64));
    /// Mean time from a participant's yes vote until it applies the decision
    seconds!("commit.in_doubt", in_doubt.mean());
    /// Longest time from a participant's yes vote until it applies the decision, or until the run ends
    seconds!("commit.blocked", in_doubt.longest_so_far());
    /// Transactions still undecided at the end, summed over the live participants
    #[harm]
    count!("commit.undecided", undecided_count);
}
