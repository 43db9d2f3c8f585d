//! The check `lemmas` of Multi-Paxos.
//!
//! | a server that | must have |
//! |---|---|
//! | stores an acceptance | promised no higher ballot |
//! | sends a promise | reported each proposal on its disk from the requested slot on, compacted none of those slots, and renewed no other leader's lease within `election-min` |
//! | is elected | a quorum's promises of this ballot |
//! | proposes a value | asked for its slot, and the value of the highest proposal that a quorum has reported there |
//! | learns a value as the leader | a quorum's acceptances of this ballot in that slot |
//! | learns a value otherwise | been sent it as chosen, or been sent it in the ballot whose leader announces the slot |
//! | answers a read | learned all reported slots; a quorum's answers to a round that began after the read, or within a lease |

use super::message::{Batch, HeartbeatResponse, Message, Proposals, Record, Slot, Value};
use super::monitor::Fact;
use super::options::{Options, ReadMode};
use super::server::MultiPaxos;
use crate::ballot_lemmas::{Promises, StoredAcceptor};
use crate::lease_lemmas::{Grant, LeaseTerms};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::monitor::{Digest, ProtocolStep};
use crate::read_rounds::ReadRounds;
use quorate::invariants::{PerNode, Reply, Step, Support, require, require_quorum};
use quorate::machine::Request;
use quorate::prelude::*;

pub(super) type ByServer = PerNode<Lemmas>;

#[derive(Default)]
pub(super) struct Lemmas {
    disk: Disk,
    /// The first slot that each candidate has asked for, unless the snapshot on the disk had it. A repeat may ask for less.
    requests: ChunkMap<Ballot, Slot>,
    learned_upto: Slot,
    /// The highest ballot in which each later slot was proposed to this server since its start.
    offered: ChunkMap<Slot, Ballot>,
    /// What the latest input shows to be chosen.
    news: News,
    campaign: Campaign,
    tenure: Option<Tenure>,
    /// The latest heartbeat that has arrived, and the latest that the server has answered at once.
    contact: Option<(Ballot, Grant)>,
    grant: Option<(Ballot, Grant)>,
}

#[derive(Default)]
struct Disk {
    acceptor: StoredAcceptor<Slot, Value>,
    snapshot_last: Slot,
    commit_index: Slot,
    /// A chosen value replaces an accepted one whatever its ballot, even while a promise waits for the disk.
    last_overwritten: Slot,
}

#[derive(Clone, Copy, Default)]
struct News {
    upto: Slot,
    /// Only the values of this ballot are chosen. `None` if the input has the values.
    ballot: Option<Ballot>,
}

#[derive(Default)]
struct Campaign {
    ballot: Ballot,
    /// All promises cover the slots from this one on.
    first_slot: Slot,
    promises: Promises<Slot, Digest>,
}

#[derive(Default)]
struct Tenure {
    inherited_upto: Slot,
    acceptors: Support<Slot>,
    answered_rounds: ChunkMap<NodeId, u64>,
    reads: ReadRounds,
}

fn bypasses_log(options: &Options, request: &Request) -> bool {
    options.read_mode != ReadMode::Log && !request.may_change_state()
}

fn lease_terms(step: &Step<'_, MultiPaxos>) -> Option<LeaseTerms> {
    let Options { read_mode, election_min, drift_ppm, .. } = *step.options;
    (read_mode == ReadMode::Lease).then(|| LeaseTerms::new(step.run, election_min, drift_ppm))
}

fn as_report(slot: Slot, proposal: &Proposal<Value>) -> (Slot, Proposal<Digest>) {
    (slot, Proposal { ballot: proposal.ballot, value: proposal.value.digest() })
}

impl Invariant<MultiPaxos> for Lemmas {
    fn note(&mut self, step: &Step<'_, MultiPaxos>, input: &Input<'_, MultiPaxos>) {
        match *input {
            Input::Message(from, message) => self.note_message(from, message, step.at),
            Input::Request(operation, request) => {
                if let Some(tenure) = self.tenure.as_mut().filter(|_| bypasses_log(step.options, request)) {
                    tenure.reads.note_read(operation);
                }
            }
            Input::Durable(record) => self.note_record(step.node, record),
            Input::Restart { .. } => {
                let disk = std::mem::take(&mut self.disk);
                let news = News { upto: disk.commit_index, ballot: None };
                *self = Lemmas { learned_upto: disk.snapshot_last, news, disk, grant: self.grant, ..Lemmas::default() };
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, MultiPaxos>, to: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Prepare(_, first_slot) => self.campaign.first_slot = self.campaign.first_slot.max(first_slot),
            Message::Promise(ballot, ref reported) => {
                self.check_promise(ballot, reported)?;
                // A promise of a lower ballot may have waited for the disk, and elects nobody.
                let grant = self.grant.filter(|(leased, grant)| *leased < ballot && grant.leader != to);
                if let Some(((_, grant), terms)) = grant.zip(lease_terms(step)) {
                    return grant.check_support(terms, step.at);
                }
            }
            Message::Heartbeat { round, .. } => self.tenure.iter_mut().for_each(|tenure| tenure.reads.note_sent(round, step.at)),
            Message::HeartbeatResponse(HeartbeatResponse { ballot, .. }) => {
                let answered = self.contact.filter(|(heard, contact)| (*heard, contact.at) == (ballot, step.at));
                self.grant = answered.or(self.grant);
            }
            _ => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, MultiPaxos>, reply: &Reply<'_, MultiPaxos>) -> Result<(), String> {
        let Some(tenure) = self.tenure.as_mut().filter(|_| bypasses_log(step.options, reply.request)) else { return Ok(()) };
        let round = tenure.reads.finish_read(reply.operation, step.at);
        let inherited = tenure.inherited_upto;
        require(
            self.learned_upto >= inherited,
            format_args!("it has not learned slot {inherited}, which a promise has reported"),
        )?;
        let follower_count = tenure.answered_rounds.values().filter(|answered| **answered >= round).count();
        let quorum = step.options.quorums.phase_2(step.nodes);
        require_quorum(follower_count + 1, quorum, "an answer to a heartbeat from after the read's arrival, or within a lease")
    }

    fn check_fact(&mut self, step: &Step<'_, MultiPaxos>, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::Candidate(ballot) => self.campaign = Campaign { ballot, ..Campaign::default() },
            Fact::Elected(_) => return self.check_election(step),
            Fact::Deposed(_) => self.tenure = None,
            Fact::Step(ProtocolStep::Proposed { instance: slot, value, .. }) => {
                let Campaign { first_slot, ref promises, .. } = self.campaign;
                require(slot >= first_slot, format_args!("it has asked only for the slots from {first_slot} on"))?;
                return promises.check_proposal(slot, &value, step.options.quorums.phase_1(step.nodes));
            }
            Fact::Step(ProtocolStep::Learned { instance: slot, .. }) => return self.check_learned(step, slot),
            Fact::Installed { slot, .. } => {
                self.learned_upto = slot;
                self.offered = self.offered.split_off(&(slot + 1));
            }
            _ => {}
        }
        Ok(())
    }

    fn check_record(&mut self, _: &Step<'_, MultiPaxos>, record: &Record) -> Result<(), String> {
        let Record::Accepted(_, proposal) = record else { return Ok(()) };
        self.disk.acceptor.check_acceptance(proposal.ballot)
    }
}

impl Lemmas {
    fn note_message(&mut self, from: NodeId, message: &Message, now: Time) {
        self.news = match *message {
            Message::Accept { batch: Batch { ballot, leader_commit, .. }, .. }
            | Message::Heartbeat { ballot, leader_commit, .. } => News { upto: leader_commit, ballot: Some(ballot) },
            Message::Chosen(Batch { first, ref values, .. }) => News { upto: first + values.len() as Slot - 1, ballot: None },
            Message::CatchUpResponse { ref chosen, .. } => {
                News { upto: chosen.last().map_or(0, |(slot, _)| *slot), ballot: None }
            }
            _ => News::default(),
        };
        // The election of a later leader shows that the lease has ended.
        if let Message::Accept { batch: Batch { ballot, .. }, .. }
        | Message::Chosen(Batch { ballot, .. })
        | Message::Heartbeat { ballot, .. }
        | Message::InstallSnapshot(ballot, _) = *message
        {
            self.grant.take_if(|(leased, _)| *leased < ballot);
        }
        match *message {
            Message::Heartbeat { ballot, .. } => self.contact = Some((ballot, Grant { leader: from, at: now })),
            Message::Prepare(ballot, first_slot) if first_slot > self.disk.snapshot_last => {
                let asked = self.requests.entry(ballot).or_default();
                *asked = first_slot.max(*asked);
            }
            Message::Promise(ballot, ref reported) if ballot == self.campaign.ballot && self.tenure.is_none() => {
                self.campaign.promises.add(from, reported.iter().map(|(slot, proposal)| as_report(*slot, proposal)));
            }
            Message::Accept { batch: Batch { ballot, first, ref values, .. }, .. } => {
                for slot in first.max(self.learned_upto + 1)..first + values.len() as Slot {
                    let offered = self.offered.entry(slot).or_default();
                    *offered = ballot.max(*offered);
                }
            }
            Message::Accepted { ballot, first, count } => {
                (first..first + Slot::from(count)).for_each(|slot| self.note_acceptance(from, slot, ballot));
            }
            Message::HeartbeatResponse(HeartbeatResponse { ballot, round, .. }) if let Some(tenure) = self.tenure_in(ballot) => {
                let answered = tenure.answered_rounds.entry(from).or_default();
                *answered = round.max(*answered);
            }
            _ => {}
        }
    }

    fn note_record(&mut self, me: NodeId, record: &Record) {
        let disk = &mut self.disk;
        match *record {
            Record::Promised(ballot) => disk.acceptor.promise(ballot),
            Record::Accepted(slot, ref proposal) => {
                disk.acceptor.accept(slot, proposal.clone());
                self.note_acceptance(me, slot, proposal.ballot);
            }
            Record::Chosen(slot, ref proposal) => {
                disk.acceptor.accept(slot, proposal.clone());
                disk.last_overwritten = disk.last_overwritten.max(slot);
            }
            Record::CommitIndex(slot) => disk.commit_index = disk.commit_index.max(slot),
            Record::Snapshot(ref snapshot) => {
                disk.snapshot_last = disk.snapshot_last.max(snapshot.last);
                disk.acceptor.accepted = disk.acceptor.accepted.split_off(&(snapshot.last + 1));
            }
            Record::Attempted(_) | Record::DiskLost => {}
        }
    }

    fn note_acceptance(&mut self, acceptor: NodeId, slot: Slot, ballot: Ballot) {
        if slot > self.learned_upto
            && let Some(tenure) = self.tenure_in(ballot)
        {
            tenure.acceptors.add(slot, acceptor);
        }
    }

    fn tenure_in(&mut self, ballot: Ballot) -> Option<&mut Tenure> {
        self.tenure.as_mut().filter(|_| ballot == self.campaign.ballot)
    }

    fn check_promise(&self, ballot: Ballot, reported: &Proposals) -> Result<(), String> {
        let Some(&first_slot) = self.requests.get(&ballot) else {
            return Err(format!(
                "the candidate has not asked for the slots after {}, where its snapshot ends",
                self.disk.snapshot_last
            ));
        };
        let find = |slot| reported.binary_search_by_key(&slot, |(slot, _)| *slot).ok().map(|position| &reported[position].1);
        self.disk.acceptor.check_report(ballot, first_slot.max(self.disk.last_overwritten + 1).., find)
    }

    fn check_election(&mut self, step: &Step<'_, MultiPaxos>) -> Result<(), String> {
        let (Campaign { ballot, promises, .. }, acceptor) = (&mut self.campaign, &self.disk.acceptor);
        if acceptor.promised >= *ballot {
            let unlearned = acceptor.accepted.range(self.learned_upto + 1..);
            promises.add(step.node, unlearned.map(|(slot, proposal)| as_report(*slot, proposal)));
        }
        let inherited_upto = promises.last_reported_instance().unwrap_or(0);
        self.tenure = Some(Tenure { inherited_upto, reads: ReadRounds::new(lease_terms(step)), ..Tenure::default() });
        promises.check_quorum(step.options.quorums.phase_1(step.nodes))
    }

    fn check_learned(&mut self, step: &Step<'_, MultiPaxos>, slot: Slot) -> Result<(), String> {
        self.learned_upto = slot;
        let offered = self.offered.remove(&slot);
        if let Some(Tenure { acceptors, .. }) = &mut self.tenure {
            let verdict = acceptors.check(&slot, step.options.quorums.phase_2(step.nodes), "an acceptance of its ballot");
            acceptors.forget(&slot);
            return verdict;
        }
        let News { upto, ballot } = self.news;
        require(slot <= upto, format_args!("it was told only of the slots up to {upto}"))?;
        let Some(ballot) = ballot.filter(|ballot| offered < Some(*ballot)) else { return Ok(()) };
        let is_stored = self.disk.acceptor.accepted.get(&slot).is_some_and(|stored| stored.ballot == ballot);
        require(is_stored, format_args!("it was not sent the value of ballot {ballot}, whose leader announces the slot"))
    }
}
