//! The facts (events) that Multi-Paxos servers report, and the monitor that checks them during a run: each slot must satisfy the
//! safety properties of Paxos, all servers must apply the same commands, and no candidate may reuse a ballot.

use super::message::Slot;
use super::options::Options;
use super::server::MultiPaxos;
use crate::paxos::ballot::Ballot;
use crate::paxos::initial::Instances;
use crate::paxos::monitor::{AGREEMENT, ConsensusMonitor, ONE_VALUE_PER_BALLOT, PROMISE_MONOTONE, ProtocolStep, VALIDITY};
use crate::paxos::quorums::Quorums;
use crate::{CheckResult, ensure};
use quorate::dense_map::DenseMap;
use quorate::prelude::*;

/// The `scope` of every [`ProtocolStep`]: a Multi-Paxos promise covers all slots.
pub(super) const WHOLE_LOG: u64 = 0;

/// An event that a server reports. `digest` is the hash of the state machine after `slot`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    #[fact(monitor_only)]
    #[story(embedded)]
    Step(ProtocolStep),
    /// A server started an election: it requested promises for a new ballot.
    #[story("started an election with {0}")]
    Candidate(Ballot),
    /// A server became leader: a majority promised its ballot.
    #[fact(becomes_leader, term_field = 0)]
    #[story("became the leader with {0}")]
    Elected(Ballot),
    /// A leader stepped down: it learned of a higher ballot, lost contact with a majority, or found its disk hung.
    #[fact(steps_down)]
    #[story("stepped down as the leader of {0}")]
    Deposed(Ballot),
    #[fact(monitor_only)]
    #[story("applied slot {slot}")]
    Applied { slot: Slot, digest: u64 },
    /// A server compacted its log into a snapshot.
    Snapshot { slot: Slot, digest: u64 },
    /// A server installed another server's snapshot.
    Installed { slot: Slot, digest: u64 },
    /// A server restarted after losing all or part of its disk, and no longer participates.
    #[fact("damaged")]
    DiskLost,
}

#[derive(Clone, Copy, Checks)]
#[checks(of = MultiPaxos)]
pub enum Rule {
    /// One value is chosen per slot, and no node learns a different one.
    #[check(monitor, name = AGREEMENT)]
    Agreement,
    /// Every chosen value is a client's command or a no-op, and was proposed.
    #[check(monitor, name = VALIDITY)]
    Validity,
    /// An acceptor's promise never decreases, not even after a restart.
    #[check(monitor, name = PROMISE_MONOTONE, cases = Records)]
    PromiseMonotone,
    /// At most one value is proposed per slot and ballot.
    #[check(monitor, name = ONE_VALUE_PER_BALLOT)]
    OneValuePerBallot,
    /// All state machines agree after each slot, and every snapshot matches the state at its last slot.
    #[check(monitor)]
    StateMachineSafety,
    /// A server uses a higher ballot each time it campaigns, even after a restart.
    #[check(monitor, facts = [Fact::Candidate])]
    BallotMonotone,
    #[check(durable_state = super::actions::OnDisk)]
    DurablePromises,
    #[check(leader_actions = super::actions::Claims, facts = [Fact::Elected])]
    LeaderActions,
    /// Each promise, election, proposal, decision and read follows from what the server has received and stored.
    #[check(invariant = super::lemmas::ByServer, facts = [Fact::Elected])]
    Lemmas,
}

/// The Multi-Paxos monitor, which adds state machine safety and ballot monotonicity to the properties of [`ConsensusMonitor`].
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Invariants {
    consensus: ConsensusMonitor,
    /// The state machine's digest after each slot, as reported by the first server to reach the slot.
    digest_by_slot: DenseMap<Slot, u64>,
    /// The last ballot in which each server campaigned.
    last_campaign_ballots: ChunkMap<NodeId, Ballot>,
}

impl Invariants {
    pub(super) fn new(quorums: Quorums) -> Invariants {
        Invariants { consensus: ConsensusMonitor::new(quorums), ..Invariants::default() }
    }
}

impl Monitor<MultiPaxos> for Invariants {
    fn start(&mut self, run: &Setup) {
        self.consensus.begin(run, Instances::Slots, |_, value| super::state::value(value).digest());
    }

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> CheckResult {
        match *fact {
            Fact::Step(ref step) => self.consensus.check_step(options.nodes, node, step),
            Fact::Applied { slot, digest } | Fact::Snapshot { slot, digest } | Fact::Installed { slot, digest } => {
                ensure(Rule::StateMachineSafety, *self.digest_by_slot.get_or_insert_with(slot, || digest) == digest, || {
                    format!("after slot {slot}, the state of {node} differs from that of the first server to reach that slot")
                })
            }
            Fact::Candidate(ballot) => self.check_candidate(node, ballot),
            Fact::Elected(_) | Fact::Deposed(_) | Fact::DiskLost => Ok(()),
        }
    }
}

impl Invariants {
    /// The slots that any server has applied.
    pub(super) fn applied_count(&self) -> usize {
        self.digest_by_slot.len()
    }

    fn check_candidate(&mut self, node: NodeId, ballot: Ballot) -> CheckResult {
        let Some(previous) = self.last_campaign_ballots.insert(node, ballot) else { return Ok(()) };
        ensure(Rule::BallotMonotone, ballot > previous, || {
            format!("{node} campaigns in ballot {ballot} after campaigning in ballot {previous}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_must_campaign_in_increasing_ballots() {
        let mut monitor = Invariants::default();
        let mut violated_property = |node, round| {
            let ballot = Ballot { round, proposer: node };
            monitor.check_candidate(NodeId(node), ballot).err().map(|violation| violation.property)
        };
        assert_eq!([violated_property(0, 1), violated_property(1, 1), violated_property(0, 3)], [None; 3]);
        assert_eq!([violated_property(0, 3), violated_property(1, 2)], [Some(Rule::BallotMonotone.name()), None]);
    }
}
