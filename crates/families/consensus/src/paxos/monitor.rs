//! A monitor that checks the safety requirements of Lamport's "Paxos made simple" (§2.1), and the invariants that imply them,
//! after every protocol step. An instance is a key in single-decree Paxos and a log slot in Multi-Paxos.

use super::ballot::Ballot;
use super::initial::{Given, GivenValue, Instances};
use super::quorums::Quorums;
use crate::{CheckResult, ensure};
use quorate::dense_map::DenseMap;
use quorate_derive::Fact;
use quorate_engine::NodeId;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::setup::Setup;

/// The hash of an encoded value; `None` for a no-op.
pub type Digest = Option<u64>;

/// A protocol step that a server reports to the monitor.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum ProtocolStep {
    /// A client submits a value, identified by its hash.
    #[story(skip)]
    Requested(u64),
    /// An acceptor sends a durable promise. `scope` identifies the instances that the promise covers: one key, or the whole log.
    #[story("promised {ballot}")]
    Promised { scope: u64, ballot: Ballot },
    /// A proposer asks the acceptors to accept a value.
    #[story("proposed {value?a command:a no-op} in instance {instance} with {ballot}")]
    Proposed { instance: u64, ballot: Ballot, value: Digest },
    /// An acceptor reports a durable acceptance. Accepting a ballot also promises that ballot for `scope`.
    #[story("accepted {ballot} in instance {instance}")]
    Accepted { scope: u64, instance: u64, ballot: Ballot, value: Digest },
    /// A learner considers the value chosen.
    #[story("learned the value of instance {instance}")]
    Learned { instance: u64, value: Digest },
}

/// "Only a single value is chosen" and "a process never learns that a value has been chosen unless it actually has been" (§2.1).
pub const AGREEMENT: &str = "agreement";
/// "Only a value that has been proposed may be chosen" (§2.1).
pub const VALIDITY: &str = "validity";
/// An acceptor's promise never decreases, not even after a restart (§2.2, P1a; §2.5).
pub const PROMISE_MONOTONE: &str = "promise-monotone";
/// "Different proposals have different numbers" (§2.2).
pub const ONE_VALUE_PER_BALLOT: &str = "one-value-per-ballot";

/// Checks agreement, validity and the two ballot invariants against the steps reported so far.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ConsensusMonitor {
    pub(super) quorums: Quorums,
    /// Digests of the values that clients have requested.
    requested_values: ChunkSet<u64>,
    /// The latest promised ballot per (acceptor, scope).
    promised_ballots: ChunkMap<(NodeId, u64), Ballot>,
    instances: DenseMap<u64, Instance>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Instance {
    /// The first value proposed in each ballot.
    proposed: ChunkMap<Ballot, Digest>,
    /// Each proposal with each acceptor that has accepted it, sorted.
    accepted: Vec<((Ballot, Digest), NodeId)>,
    chosen: Option<Digest>,
}

impl ConsensusMonitor {
    pub(super) fn new(quorums: Quorums) -> ConsensusMonitor {
        ConsensusMonitor { quorums, ..ConsensusMonitor::default() }
    }

    /// Takes over what `[initial]` says of the past.
    pub(super) fn begin(&mut self, run: &Setup, instances: Instances, digest: fn(u32, GivenValue) -> Digest) {
        let Some(initial) = &run.settings.initial else { return };
        let given = Given::read(instances, &initial.states(run.nodes)).expect("the states were validated");
        for (node, given) in (0..).map(NodeId).zip(given.nodes) {
            self.promised_ballots.extend(given.promised.into_iter().map(|(scope, ballot)| ((node, scope.into()), ballot)));
            for (instance, proposal) in given.accepted {
                let value = digest(instance, proposal.value);
                self.requested_values.extend(value);
                _ = self.check_proposed(node, instance.into(), proposal.ballot, value);
                _ = self.check_accepted(run.nodes, node, instance.into(), proposal.ballot, value);
            }
            for (instance, value) in given.chosen {
                self.instances.get_or_insert_default(instance.into()).chosen = Some(digest(instance, value));
            }
        }
    }

    /// Checks and records one step of `node`.
    pub(super) fn check_step(&mut self, acceptor_count: u32, node: NodeId, step: &ProtocolStep) -> CheckResult {
        match *step {
            ProtocolStep::Requested(value) => {
                self.requested_values.insert(value);
                Ok(())
            }
            ProtocolStep::Promised { scope, ballot } => self.check_promised(node, scope, ballot),
            ProtocolStep::Proposed { instance, ballot, value } => self.check_proposed(node, instance, ballot, value),
            ProtocolStep::Accepted { scope, instance, ballot, value } => {
                let promise_result = self.check_promised(node, scope, ballot);
                self.check_accepted(acceptor_count, node, instance, ballot, value).and(promise_result)
            }
            ProtocolStep::Learned { instance, value } => {
                let chosen = self.instances.get_or_insert_default(instance).chosen;
                ensure(AGREEMENT, chosen == Some(value), || match chosen {
                    Some(_) => format!("{node} learns a value in instance {instance} that differs from the chosen value"),
                    None => format!("{node} learns a value in instance {instance} before any value is chosen"),
                })
            }
        }
    }

    /// Checks that an acceptor never replies in a lower ballot than before.
    fn check_promised(&mut self, node: NodeId, scope: u64, ballot: Ballot) -> CheckResult {
        let previous = self.promised_ballots.insert((node, scope), ballot).unwrap_or(ballot);
        ensure(PROMISE_MONOTONE, ballot >= previous, || {
            format!("{node} replies in ballot {ballot} after replying in the higher ballot {previous}")
        })
    }

    fn check_proposed(&mut self, node: NodeId, instance: u64, ballot: Ballot, value: Digest) -> CheckResult {
        let first_value = *self.instances.get_or_insert_default(instance).proposed.entry(ballot).or_insert(value);
        ensure(ONE_VALUE_PER_BALLOT, value == first_value, || {
            format!("{node} proposes a second value in instance {instance} and ballot {ballot}")
        })?;
        let is_requested = value.is_none_or(|value| self.requested_values.contains(&value));
        ensure(VALIDITY, is_requested, || format!("{node} proposes a value in instance {instance} that no client submitted"))
    }

    /// Records an acceptance. If a quorum has accepted the proposal, checks that no other value was chosen.
    fn check_accepted(&mut self, acceptor_count: u32, node: NodeId, instance: u64, ballot: Ballot, value: Digest) -> CheckResult {
        let Instance { proposed, accepted, chosen } = self.instances.get_or_insert_default(instance);
        let proposal = (ballot, value);
        if let Err(index) = accepted.binary_search(&(proposal, node)) {
            accepted.insert(index, (proposal, node));
        }
        let first = accepted.partition_point(|(other, _)| *other < proposal);
        let quorum = self.quorums.phase_2(acceptor_count);
        if accepted[first..].partition_point(|(other, _)| *other == proposal) < quorum {
            return Ok(());
        }
        ensure(AGREEMENT, *chosen.get_or_insert(value) == value, || {
            let acceptors = if quorum > acceptor_count as usize / 2 { "a majority" } else { "a quorum" };
            format!("{acceptors} accepts a value in instance {instance} and ballot {ballot}, but a different value was chosen")
        })?;
        ensure(VALIDITY, proposed.contains_key(&ballot), || {
            format!("a value was chosen in instance {instance} and ballot {ballot} without being proposed")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOW: Ballot = Ballot { round: 1, proposer: 0 };
    const HIGH: Ballot = Ballot { round: 1, proposer: 1 };

    /// Returns the properties that these (node, step) pairs violate in a cluster of three. Clients have requested values 1 and 2.
    fn violations(steps: &[(u32, ProtocolStep)]) -> Vec<&'static str> {
        let mut monitor = ConsensusMonitor::default();
        monitor.requested_values.extend([1, 2]);
        let violations = steps.iter().filter_map(|(node, step)| monitor.check_step(3, NodeId(*node), step).err());
        violations.map(|violation| violation.property).collect()
    }

    fn proposed(ballot: Ballot, value: u64) -> (u32, ProtocolStep) {
        (0, ProtocolStep::Proposed { instance: 5, ballot, value: Some(value) })
    }

    fn accepted(node: u32, ballot: Ballot, value: u64) -> (u32, ProtocolStep) {
        (node, ProtocolStep::Accepted { scope: 0, instance: 5, ballot, value: Some(value) })
    }

    fn learned(value: u64) -> (u32, ProtocolStep) {
        (2, ProtocolStep::Learned { instance: 5, value: Some(value) })
    }

    #[test]
    fn each_property_is_violated_by_its_counterexample() {
        let chosen = [proposed(LOW, 1), accepted(0, LOW, 1), accepted(1, LOW, 1), learned(1)];
        assert_eq!(violations(&chosen), [""; 0]);
        let chosen_again = |value| [proposed(HIGH, value), accepted(1, HIGH, value), accepted(2, HIGH, value)];
        assert_eq!(violations(&[chosen.as_slice(), &chosen_again(1)].concat()), [""; 0]);
        assert_eq!(violations(&[chosen.as_slice(), &chosen_again(2)].concat()), [AGREEMENT]);
        assert_eq!(violations(&[proposed(LOW, 1), accepted(0, LOW, 1), learned(1)]), [AGREEMENT]);
        assert_eq!(violations(&[proposed(LOW, 3)]), [VALIDITY]);
        assert_eq!(violations(&[accepted(0, LOW, 1), accepted(1, LOW, 1)]), [VALIDITY]);
        assert_eq!(violations(&[proposed(LOW, 1), proposed(LOW, 2)]), [ONE_VALUE_PER_BALLOT]);
        let promised = |ballot| (0, ProtocolStep::Promised { scope: 0, ballot });
        assert_eq!(violations(&[promised(HIGH), promised(HIGH), promised(LOW)]), [PROMISE_MONOTONE]);
        assert_eq!(violations(&[promised(HIGH), accepted(0, LOW, 1)]), [PROMISE_MONOTONE]);
    }
}
