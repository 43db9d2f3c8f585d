//! The check `lemmas` of EPaxos. Each step is judged by what the replica has received and stored, and not by its own variables. A
//! replica answers its own requests by a durable record.
//!
//! | a replica that | must have |
//! |---|---|
//! | pre-accepts | listed each conflicting command on its disk, promised no recovery, and answered with those dependencies |
//! | accepts | promised no higher ballot |
//! | answers a recovery | reported the vote on its disk |
//! | commits on the fast path | a fast quorum's answers without a new dependency, and its own acceptance |
//! | proposes on the slow path | included the dependencies of a majority |
//! | proposes in a recovery | the highest accepted value of a majority; else a validated fast vote, or a no-op with a reason |
//! | commits otherwise | a majority's acceptances of one ballot |

use super::conflicts::{KeyUse, key_uses};
use super::message::{Change, FIRST_BALLOT, Id, Message, Record, Rivals, Value, Vote};
use super::monitor::Fact;
use super::options::Quorums;
use super::replica::Replica;
use crate::ballot::Ballot;
use crate::ballot_lemmas::{Promises, StoredAcceptor};
use quorate::dense_map::DenseMap;
use quorate::invariants::{PerNode, Step, require, require_quorum};
use quorate::prelude::*;

pub(super) type ByReplica = PerNode<Lemmas>;

#[derive(Default)]
pub(super) struct Lemmas {
    /// The last instance of each coordinator on the disk, for each use of a key.
    last_uses: ChunkMap<KeyUse, VersionVector>,
    open: ChunkMap<Id, Instance>,
    /// These instances are no longer judged, even if a restart makes the replica forget their commits.
    committed: DenseMap<Id, ()>,
}

#[derive(Default)]
struct Instance {
    acceptor: StoredAcceptor<(), Value>,
    /// The coordinator's value, and the dependencies that this replica has answered.
    pre_accepted: Option<(Value, VersionVector)>,
    /// The answers to this replica's `PreAccept`.
    answers: ChunkMap<NodeId, VersionVector>,
    rounds: ChunkMap<Ballot, Round>,
}

/// The answers in one of this replica's ballots.
#[derive(Default)]
struct Round {
    promises: Promises<(), Value>,
    /// The promises without an accepted value, and the fast vote of each.
    votes: ChunkMap<NodeId, Option<Value>>,
    is_validating: bool,
    rivals: ChunkMap<NodeId, Rivals>,
    /// Later answers do not matter to a repeated proposal.
    has_proposed: bool,
    accepted_by: ChunkSet<NodeId>,
}

fn is_owner(node: NodeId, id: Id, ballot: Ballot) -> bool {
    if ballot == FIRST_BALLOT { id.origin == node } else { ballot.proposer == node.0 }
}

impl Invariant<Replica> for Lemmas {
    fn note(&mut self, step: &Step<'_, Replica>, input: &Input<'_, Replica>) {
        match *input {
            Input::Message(from, message) => _ = self.note_answer(from, message),
            Input::Durable(Record::Instance(id, change)) => self.note_change(step.node, *id, change),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Replica>, _: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::PreAcceptOk { id, ref deps } if let Some(instance) = self.open.get(&id) => {
                let is_stored = instance.pre_accepted.as_ref().is_some_and(|(_, stored)| stored == deps);
                require(is_stored, "its disk does not have these dependencies")
            }
            Message::RecoverOk { id, ballot, ref vote } if let Some(instance) = self.open.get(&id) => {
                instance.check_vote(ballot, vote)
            }
            Message::Validate { id, ballot, .. } if let Some(round) = self.round(id, ballot) => {
                round.is_validating = true;
                Ok(())
            }
            Message::Accept { id, ballot, ref value } if let Some(round) = self.round(id, ballot) => {
                if std::mem::replace(&mut round.has_proposed, true) {
                    return Ok(());
                }
                let (instance, quorums) = (&self.open[&id], Quorums::of(step.nodes));
                if ballot == FIRST_BALLOT {
                    let count = instance.answers.values().filter(|deps| value.deps.covers(deps)).count();
                    return require_quorum(count, quorums.slow, "dependencies that the value includes");
                }
                instance.rounds[&ballot].check_recovery(id, value, quorums, |rival| self.committed.contains_key(rival))
            }
            _ => Ok(()),
        }
    }

    fn check_fact(&mut self, step: &Step<'_, Replica>, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::FastCommit { id } if let Some(instance) = self.instance(id) => {
                let initial = instance.answers.get(&step.node);
                let count = instance.answers.values().filter(|deps| Some(*deps) == initial).count();
                require_quorum(count, Quorums::of(step.nodes).fast, "an answer without a new dependency")?;
                require(
                    !instance.acceptor.accepted.is_empty(),
                    "its disk lacks the acceptance, by which a recovery knows of this",
                )
            }
            Fact::SlowCommit { id } | Fact::Recovered { id } | Fact::Aborted { id } if let Some(instance) = self.instance(id) => {
                let count = instance.rounds.values().map(|round| round.accepted_by.len()).max().unwrap_or(0);
                require_quorum(count, Quorums::of(step.nodes).slow, "an acceptance of one ballot")
            }
            Fact::Learned { id, .. } => {
                self.open.remove(&id);
                self.committed.insert(id, ());
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn check_record(&mut self, step: &Step<'_, Replica>, record: &Record) -> Result<(), String> {
        let Record::Instance(id, change) = record else { return Ok(()) };
        let ballot = match change {
            Change::PreAccepted(value, deps) => self.check_dependencies(step.node, *id, value, deps).map(|()| FIRST_BALLOT)?,
            Change::Accepted(proposal) => proposal.ballot,
            Change::Promised(_) | Change::Validated(_) | Change::Committed(_) => return Ok(()),
        };
        self.open.get(id).map_or(Ok(()), |instance| instance.acceptor.check_acceptance(ballot))
    }
}

impl Lemmas {
    fn instance(&mut self, id: Id) -> Option<&mut Instance> {
        (!self.committed.contains_key(&id)).then(|| self.open.entry(id).or_default())
    }

    fn round(&mut self, id: Id, ballot: Ballot) -> Option<&mut Round> {
        Some(self.instance(id)?.rounds.entry(ballot).or_default())
    }

    /// Returns `None` if the instance is committed.
    fn note_answer(&mut self, from: NodeId, message: &Message) -> Option<()> {
        match *message {
            Message::PreAcceptOk { id, ref deps } => _ = self.instance(id)?.answers.insert(from, deps.clone()),
            Message::AcceptOk { id, ballot } => _ = self.round(id, ballot)?.accepted_by.insert(from),
            Message::RecoverOk { id, ballot, ref vote } => self.round(id, ballot)?.add_vote(from, vote.clone()),
            Message::ValidateOk { id, ballot, ref rivals } => {
                self.round(id, ballot)?.rivals.entry(from).or_insert_with(|| rivals.clone());
            }
            _ => {}
        }
        Some(())
    }

    fn note_change(&mut self, me: NodeId, id: Id, change: &Change) {
        let value = match change {
            Change::PreAccepted(value, _) | Change::Validated(value) | Change::Committed(value) => Some(value),
            Change::Accepted(proposal) => Some(&proposal.value),
            Change::Promised(_) => None,
        };
        for key_use in value.into_iter().flat_map(key_uses) {
            self.last_uses.entry(key_use).or_default().raise(id.origin, id.number);
        }
        let Some(instance) = self.instance(id) else { return };
        match change {
            Change::PreAccepted(value, deps) => {
                instance.pre_accepted = Some((value.clone(), deps.clone()));
                instance.answers.extend((id.origin == me).then(|| (me, deps.clone())));
            }
            Change::Promised(ballot) => {
                instance.acceptor.promise(*ballot);
                if is_owner(me, id, *ballot) {
                    let vote = instance.stored_vote();
                    instance.rounds.entry(*ballot).or_default().add_vote(me, vote);
                }
            }
            Change::Accepted(proposal) => {
                instance.acceptor.accept((), proposal.clone());
                if is_owner(me, id, proposal.ballot) {
                    instance.rounds.entry(proposal.ballot).or_default().accepted_by.insert(me);
                }
            }
            Change::Validated(_) | Change::Committed(_) => {}
        }
    }

    /// Only the coordinator lists its own commands, because its later ones may arrive first.
    fn check_dependencies(&self, me: NodeId, id: Id, value: &Value, deps: &VersionVector) -> Result<(), String> {
        require(deps.covers(&value.deps), "it drops a dependency of the coordinator")?;
        let conflicts = key_uses(value).flat_map(KeyUse::conflicting).filter_map(|key_use| self.last_uses.get(&key_use));
        let mut conflicts = conflicts.flat_map(VersionVector::iter).filter(|(origin, _)| *origin != id.origin || *origin == me);
        conflicts.try_for_each(|(origin, number)| {
            let missed = Id { origin, number };
            require(
                deps.count(origin) >= number,
                format_args!("it omits the conflicting command in {missed}, which is on its disk"),
            )
        })
    }
}

impl Instance {
    fn stored_vote(&self) -> Vote {
        match (self.acceptor.accepted.get(&()), &self.pre_accepted) {
            (Some(proposal), _) => Vote::Accepted(proposal.clone()),
            (None, Some((value, deps))) if value.deps == *deps => Vote::Fast(value.clone()),
            (None, _) => Vote::Neither,
        }
    }

    /// While the answer waited for the disk, the replica may have accepted `ballot` or a higher one.
    fn check_vote(&self, ballot: Ballot, vote: &Vote) -> Result<(), String> {
        match self.stored_vote() {
            Vote::Accepted(proposal) if proposal.ballot >= ballot => Ok(()),
            stored => require(*vote == stored, format_args!("the vote on its disk is {stored:?}")),
        }
    }
}

impl Round {
    fn add_vote(&mut self, from: NodeId, vote: Vote) {
        let fast_vote = match vote {
            Vote::Accepted(proposal) => return self.promises.add(from, [((), proposal)]),
            Vote::Fast(value) => Some(value),
            Vote::Neither => None,
        };
        self.promises.add(from, []);
        self.votes.insert(from, fast_vote);
    }

    fn check_recovery(&self, id: Id, value: &Value, quorums: Quorums, is_committed: impl Fn(&Id) -> bool) -> Result<(), String> {
        self.promises.check_proposal((), value, quorums.slow)?;
        if self.promises.is_inherited((), value, quorums.slow) {
            return Ok(());
        }
        if value.command.is_none() {
            // Some majority then has fewer fast votes than it would share with a fast quorum.
            let has_few_votes = self.votes.values().filter(|vote| vote.is_none()).count() > quorums.slow - quorums.overlap;
            // The rivals that the replica has found on its own disk are in no message.
            let has_reason = has_few_votes || self.votes.contains_key(&id.origin) || self.is_validating;
            return require(has_reason, "the command may have been committed on the fast path");
        }
        let vote_count = self.votes.values().filter(|vote| vote.as_ref() == Some(value)).count();
        require_quorum(vote_count, quorums.overlap, "a fast vote for this value")?;
        let is_settled = |rivals: &&Rivals| matches!(rivals, Rivals::Open(open) if open.iter().all(&is_committed));
        let peer_count = self.rivals.values().filter(is_settled).count();
        require_quorum(peer_count + 1, quorums.slow, "a validation whose rivals are settled")
    }
}
