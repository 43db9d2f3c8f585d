//! Checks the conditions of atomic commitment, AC1 to AC4 (Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery
//! in Database Systems", 1987, §7.3), against the *facts* (votes, decisions and other events) that the nodes report.

use crate::{BuiltIn, CommitActor, TxId};
use quorate::prelude::*;
use quorate_engine::collections::HashMap;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node began a transaction.
    #[story("began attempt {attempt} of {operation}")]
    Began {
        tx: TxId,
        /// The nodes that must vote.
        participants: NodeSet,
    },
    /// A participant acquired its locks for a transaction.
    #[story("took its locks for {operation}")]
    Locked(TxId),
    /// A participant voted on a transaction.
    #[story("voted {yes?yes:no} on {operation}")]
    Voted { tx: TxId, yes: bool },
    /// A participant learned that all participants voted yes (three-phase commit only).
    #[story("precommitted {operation}")]
    Precommitted(TxId),
    /// A node decided to commit or abort a transaction.
    #[story("decided to {commit?commit:abort} attempt {attempt} of {operation}")]
    Decided { tx: TxId, commit: bool },
    /// A participant applied a decision and released its locks.
    #[fact("ended")]
    #[story("{commit?committed:aborted} {operation}")]
    Applied { tx: TxId, commit: bool },
    /// A participant timed out waiting for a decision and guessed it (a heuristic decision).
    #[fact("guessed")]
    #[story("guessed {commit?commit:abort} for {operation}")]
    HeuristicDecision { tx: TxId, commit: bool },
    /// A participant's heuristic decision turned out to be wrong.
    #[fact("damaged")]
    #[story("learned that its guess for {operation} was wrong")]
    HeuristicDamage(TxId),
    /// The node suspects a failure, usually after a timeout, or refuses as a read-only participant. From then on, an abort does not violate AC4.
    #[fact(monitor_only)]
    #[story("timed out on {operation}")]
    TimedOut(TxId),
    /// The node restarted and lost every no vote that was not durable. A `Recovered` fact follows for each logged decision.
    #[fact(monitor_only)]
    #[story(skip)]
    Restarted,
    /// The node recovered this decision from its log after a restart. It must match the decisions from before the restart.
    #[fact(monitor_only)]
    #[story("recovered the decision to {commit?commit:abort} {operation}")]
    Recovered { tx: TxId, commit: bool },
}

#[derive(Clone, Copy, Checks)]
#[checks(of = A: BuiltIn)]
pub(crate) enum Rule {
    /// All nodes that decide a transaction reach the same decision (AC1).
    #[check(monitor, facts = [Fact::Decided, Fact::Applied])]
    AtomicAgreement,
    /// No node reverses a decision or a vote, even after a restart (AC2).
    // Under presumed abort, a no vote is not forced to disk, so a participant that loses it in a crash may vote again. If another
    // node acted on the lost vote, AC1 is violated.
    #[check(monitor, facts = [Fact::Voted, Fact::Decided])]
    DecisionsKept,
    /// A transaction is committed only if every participant voted yes (AC3).
    #[check(monitor, facts = [Fact::Decided, Fact::Applied])]
    UnanimousCommit,
    /// A transaction is committed if every participant voted yes and no node failed or was suspected (AC4); not judged if a message
    /// is lost, or later than a timeout.
    #[check(monitor, facts = [Fact::Decided, Fact::Applied])]
    CommitWhenCalm,
    /// Once all transactions are decided, the sum of all balances is unchanged.
    #[check(report, facts = [Fact::Decided, Fact::Applied])]
    MoneyConserved,
    /// A confirmed operation commits exactly once, and a refused one never commits.
    #[check(report, facts = [Fact::Decided])]
    AnswersTrue,
    #[check(report, shared = quorate::judge::LINEARIZABLE)]
    Linearizable,
    #[check(report, shared = quorate::judge::STRICT_SERIALIZABLE)]
    StrictSerializable,
    #[check(durable_state = A::OnDisk)]
    DurablePromises,
    /// Each decision has the votes and quorums that it needs, and a prepared participant keeps its locks and waits for that decision.
    #[check(invariant = A::Lemmas, facts = [Fact::Voted, Fact::Decided])]
    Lemmas,
}

/// Tracks the votes and decisions of each transaction.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct CommitMonitor {
    open_transactions: ChunkMap<TxId, OpenTransaction>,
    /// The outcome (`true` for commit) of each transaction that all participants have finished.
    finished_transactions: Outcomes,
    pub(super) needless_abort: NeedlessAbort,
}

/// A hash map, because each restart looks up all transactions in the node's log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Outcomes(HashMap<TxId, bool>);

impl std::hash::Hash for Outcomes {
    /// Does not depend on the order of the entries.
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        state.write_u64(self.0.iter().map(|entry| entry.wire_digest()).fold(0, u64::wrapping_add));
    }
}

/// The evidence of the first abort that violates AC4 if none of the scenario's faults strikes. A search ignores it.
#[derive(Clone, Eq, Default, Debug)]
pub(super) struct NeedlessAbort(pub(super) Option<String>);

impl PartialEq for NeedlessAbort {
    fn eq(&self, _: &NeedlessAbort) -> bool {
        true
    }
}

impl std::hash::Hash for NeedlessAbort {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct OpenTransaction {
    participants: NodeSet,
    /// Each participant's vote: `true` for yes.
    votes: ChunkMap<NodeId, bool>,
    /// Each node's decision: `true` for commit.
    decisions: ChunkMap<NodeId, bool>,
    /// The first node to decide, and whether it decided to commit.
    first_decision: Option<(NodeId, bool)>,
    /// Whether any node suspected another node of failure during this transaction, even if the suspicion was false.
    was_node_suspected: bool,
    applied_by: ChunkSet<NodeId>,
    /// Participants that voted no and may have lost that vote in a restart.
    may_have_lost_no_vote: ChunkSet<NodeId>,
}

impl OpenTransaction {
    /// Whether all participants have applied a decision that is final. An abort becomes final only when a node that did not vote
    /// no has decided. Until then, restarts may still erase every no vote, and the transaction may yet commit.
    fn is_finished(&self) -> bool {
        self.applied_by.len() as u64 == self.participants.len()
            && self.decisions.keys().any(|node| self.votes.get(node) != Some(&false))
    }

    /// Lets `node` vote again after a restart lost its no vote. Also forgets the abort that followed from that vote.
    fn allow_revote(&mut self, node: NodeId) {
        self.decisions.remove(&node);
        self.applied_by.remove(&node);
        if self.first_decision.is_some_and(|(decider, _)| decider == node) {
            self.first_decision = self.decisions.first_key_value().map(|(node, commit)| (*node, *commit));
        }
    }
}

type CheckResult = Result<(), PropertyViolation>;

fn decision_name(commit: bool) -> &'static str {
    if commit { "commit" } else { "abort" }
}

impl CommitMonitor {
    /// Returns the numbers of (decided, committed) transactions, classified by the first decision on each.
    pub(super) fn count_decisions(&self) -> (usize, usize) {
        let open_decisions = self.open_transactions.values().filter_map(|transaction| Some(transaction.first_decision?.1));
        let all_decisions = open_decisions.chain(self.finished_transactions.0.values().copied());
        all_decisions.fold((0, 0), |(decided, committed), commit| (decided + 1, committed + usize::from(commit)))
    }

    /// Lists the transactions first decided as a commit, as (id, whether it has voters). Only read-only ones can lack voters.
    /// The order is arbitrary.
    pub(super) fn committed_transactions(&self) -> impl Iterator<Item = (TxId, bool)> {
        let is_committed = |open: &OpenTransaction| open.first_decision.is_some_and(|(_, commit)| commit);
        let open = self.open_transactions.iter().filter(move |(_, open)| is_committed(open));
        let finished = self.finished_transactions.0.iter().filter(|(_, commit)| **commit);
        open.map(|(tx, open)| (*tx, !open.participants.is_empty())).chain(finished.map(|(tx, _)| (*tx, true)))
    }

    /// Marks the no votes of a restarted node as possibly lost.
    fn handle_restart(&mut self, node: NodeId) {
        for transaction in self.open_transactions.values_mut().filter(|open| open.votes.get(&node) == Some(&false)) {
            transaction.may_have_lost_no_vote.insert(node);
        }
    }

    /// Checks that a node does not change its vote, except for a no vote that a restart may have lost.
    fn check_vote(&mut self, node: NodeId, tx: TxId, yes: bool) -> CheckResult {
        if self.finished_transactions.0.contains_key(&tx) {
            return Ok(());
        }
        let transaction = self.open_transactions.entry(tx).or_default();
        match transaction.votes.insert(node, yes) {
            Some(false) if yes && transaction.may_have_lost_no_vote.remove(&node) => transaction.allow_revote(node),
            Some(previous_vote) if previous_vote != yes => {
                let [old, new] = [previous_vote, yes].map(|vote| if vote { "yes" } else { "no" });
                return Err(Rule::DecisionsKept.violated(format!("{node} voted {old} on {tx} and now votes {new}")));
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks a decision against the votes and all earlier decisions. `is_applied` is true if the node also released its locks.
    fn check_decision(&mut self, is_failure_free: bool, node: NodeId, tx: TxId, commit: bool, is_applied: bool) -> CheckResult {
        match self.finished_transactions.0.get(&tx) {
            Some(outcome) if *outcome == commit => return Ok(()),
            Some(_) => {
                return Err(Rule::AtomicAgreement
                    .violated(format!("{node} decides to {} {tx}, unlike all others", decision_name(commit))));
            }
            None => {}
        }
        let transaction = self.open_transactions.entry(tx).or_default();
        // A transaction without voters is read-only, so nodes may safely disagree on its outcome after a restart.
        if transaction.participants.is_empty() {
            transaction.first_decision.get_or_insert((node, commit));
            return Ok(());
        }
        let previous_decision = transaction.decisions.insert(node, commit);
        if let Some(previous) = previous_decision.filter(|previous| *previous != commit) {
            let (old, new) = (decision_name(previous), decision_name(commit));
            return Err(Rule::DecisionsKept.violated(format!("{node} had decided to {old} {tx} and now decides to {new}")));
        }
        let (first_node, first_decision) = *transaction.first_decision.get_or_insert((node, commit));
        if first_decision != commit {
            let (old, new) = (decision_name(first_decision), decision_name(commit));
            return Err(
                Rule::AtomicAgreement.violated(format!("{node} decides to {new} {tx}, but {first_node} decided to {old}"))
            );
        }
        let without_yes_vote = transaction.participants.iter().find(|node| transaction.votes.get(node) != Some(&true));
        match (commit, without_yes_vote) {
            (true, Some(participant)) => {
                let vote = if transaction.votes.contains_key(&participant) { "voted no" } else { "has not voted" };
                return Err(Rule::UnanimousCommit.violated(format!("{node} decides to commit {tx}, but {participant} {vote}")));
            }
            (false, None) if !transaction.was_node_suspected => {
                let evidence = format!("{node} decides to abort {tx}, although all participants voted yes and nothing failed");
                if is_failure_free {
                    return Err(Rule::CommitWhenCalm.violated(evidence));
                }
                self.needless_abort.0.get_or_insert(evidence);
            }
            _ => {}
        }
        if is_applied {
            transaction.applied_by.insert(node);
        }
        if transaction.is_finished() {
            self.open_transactions.remove(&tx);
            self.finished_transactions.0.insert(tx, commit);
        }
        Ok(())
    }
}

impl<A: CommitActor> Monitor<A> for CommitMonitor {
    fn fact(&mut self, options: &A::Options, node: NodeId, fact: &Fact) -> CheckResult {
        let is_failure_free = A::common(options).is_failure_free;
        match *fact {
            Fact::Began { tx, ref participants } => {
                self.open_transactions.entry(tx).or_default().participants = participants.clone()
            }
            Fact::TimedOut(tx) => _ = self.open_transactions.entry(tx).and_modify(|open| open.was_node_suspected = true),
            Fact::Restarted => self.handle_restart(node),
            Fact::Voted { tx, yes } => return self.check_vote(node, tx, yes),
            Fact::Recovered { tx, commit } => {
                if self.finished_transactions.0.get(&tx) == Some(&commit) {
                    return Ok(());
                }
                self.open_transactions.entry(tx).and_modify(|open| _ = open.may_have_lost_no_vote.remove(&node));
                return self.check_decision(is_failure_free, node, tx, commit, false);
            }
            Fact::Decided { tx, commit } => return self.check_decision(is_failure_free, node, tx, commit, false),
            Fact::Applied { tx, commit } => return self.check_decision(is_failure_free, node, tx, commit, true),
            // AC1 to AC4 do not apply to heuristic decisions. The metric `commit.damaged` counts the wrong ones.
            Fact::Locked(_) | Fact::Precommitted(_) | Fact::HeuristicDecision { .. } | Fact::HeuristicDamage(_) => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TX: TxId = TxId { operation: OpId(0), origin: NodeId(0), attempt: 1 };

    /// Replays the events of a transaction with participants 0 and 1, and asserts the violated property. An event is a node id
    /// and a letter: `y` and `n` vote yes and no, `c` and `a` apply a commit and an abort, and `r` restarts the node.
    fn check(events: &str, expected: Option<&str>) {
        let mut monitor = CommitMonitor::default();
        monitor.open_transactions.entry(TX).or_default().participants = NodeSet::range(0, 2);
        let violated_property = events.split_whitespace().find_map(|event| {
            let node = NodeId(u32::from(event.as_bytes()[0] - b'0'));
            let result = match event.as_bytes()[1] {
                b'y' | b'n' => monitor.check_vote(node, TX, event.ends_with('y')),
                b'c' | b'a' => monitor.check_decision(false, node, TX, event.ends_with('c'), node.0 < 2),
                _ => {
                    monitor.handle_restart(node);
                    Ok(())
                }
            };
            result.err().map(|violation| violation.property)
        });
        assert_eq!(violated_property, expected, "{events}");
    }

    #[test]
    fn a_lost_no_vote_may_change_unless_a_node_relied_on_it() {
        check("0y 1n 1a 1r 1y 0c 1c", None);
        check("0y 1n 1a 1r 1y 0a 1a", None);
        check("0y 1n 1a 1y", Some(Rule::DecisionsKept.name()));
        check("0y 1n 1a 0r 1y", Some(Rule::DecisionsKept.name()));
        check("0y 1n 1a 0a 1r 1y 1c", Some(Rule::AtomicAgreement.name()));
        check("0y 1n 1a 1r 0c", Some(Rule::AtomicAgreement.name()));
        check("0y 1y 1r 1n", Some(Rule::DecisionsKept.name()));
    }

    /// Node 2 is the coordinator, which does not vote.
    #[test]
    fn all_participants_may_lose_their_no_votes() {
        check("0n 0a 1n 1a 0r 1r 0y 1y 0c 1c", None);
        check("0n 0a 1n 1a 1y", Some(Rule::DecisionsKept.name()));
        check("0n 0a 1n 1a 2a 0r 1r 0y 1y 0c", Some(Rule::AtomicAgreement.name()));
    }
}
