//! The check `lemmas`: the steps on which Raft's proof relies (paper, §5.4.3; Ongaro's thesis, appendix B). Each is judged by what
//! the server has received and stored, and not by its own variables.
//!
//! | a server that | must have |
//! |---|---|
//! | asks for votes | named the last entry on its disk |
//! | stores a vote | a request of that term, from a candidate whose log is at least as up to date; no other vote in the term |
//! | grants a vote | renewed no lease within `election-min`, unless the leader has asked the candidate to take over |
//! | is elected | the votes of this term from a quorum of the latest configuration on its disk |
//! | stores a configuration | adopted it |
//! | restarts | the term on its disk |
//!
//! [`follower`] and [`leader`] have the lemmas of replication.

mod follower;
mod leader;
mod stored_log;

use super::config::{Configuration, Server};
use super::log::{Index, Payload, Position, Term};
use super::message::{AppendResult, ChunkResponse, Message, Record, Vote};
use super::monitor::Fact;
use super::options::{Options, ReadMode};
use super::server::Raft;
use crate::lease_lemmas::{Grant, LeaseTerms};
use follower::Offers;
use leader::Tenure;
use quorate::invariants::{PerNode, Reply, Step, require};
use quorate::machine::Request;
use quorate::prelude::*;
use stored_log::StoredLog;

pub(super) type ByServer = PerNode<Lemmas>;

#[derive(Default)]
pub(super) struct Lemmas {
    /// The term and the vote on the disk.
    term: Term,
    voted_for: Option<NodeId>,
    log: StoredLog,
    /// The last entry of each candidate that has asked for a vote in `term` or later.
    candidates: ChunkMap<(Term, NodeId), Position>,
    /// The servers that have granted a vote in this server's latest election.
    votes: ChunkSet<(Term, Server)>,
    /// Each configuration that the server has announced, in order.
    adopted: Vec<Configuration>,
    last_applied: Index,
    offers: Offers,
    tenure: Option<Tenure>,
    /// With lease reads: the latest append that has arrived, and the latest that the server has answered at once in its term.
    contact: Option<(Term, Grant)>,
    grant: Option<Grant>,
    /// The latest term of an election by transfer.
    transfer_term: Term,
}

fn lease_terms(step: &Step<'_, Raft>) -> Option<LeaseTerms> {
    let Options { read_mode, election_min, drift_ppm, .. } = *step.options;
    (read_mode == ReadMode::Lease).then(|| LeaseTerms::new(step.run, election_min, drift_ppm))
}

/// Whether a leader answers the request without an entry.
fn bypasses_log(options: &Options, request: &Request) -> bool {
    options.read_mode != ReadMode::Log && !request.may_change_state() && !matches!(request, Request::Change(_))
}

impl Invariant<Raft> for Lemmas {
    #[inline]
    fn note(&mut self, step: &Step<'_, Raft>, input: &Input<'_, Raft>) {
        match *input {
            Input::Message(from, message) => self.note_message(step, from, message),
            Input::Request(operation, request) => {
                if let Some(tenure) = self.tenure.as_mut().filter(|_| bypasses_log(step.options, request)) {
                    tenure.reads.note_read(operation);
                }
            }
            Input::Durable(record) => self.note_record(record),
            Input::Restart { .. } => {
                self.offers = Offers::default();
                self.tenure = None;
            }
            _ => {}
        }
    }

    #[inline]
    fn check_message(&mut self, step: &Step<'_, Raft>, to: NodeId, message: &Message) -> Result<(), String> {
        if self.contact.is_some() {
            self.check_grant(step, to, message)?;
        }
        match *message {
            Message::TimeoutNow { .. } => {
                self.tenure.iter_mut().for_each(|tenure| tenure.reads.lease = None);
                Ok(())
            }
            Message::Append(_, ref append) => {
                self.tenure.iter_mut().for_each(|tenure| tenure.reads.note_sent(append.round, step.at));
                Ok(())
            }
            // The leader of a later term may have changed the log since the response was prepared.
            Message::AppendResponse { term, result: AppendResult::Matches(index @ 1..), .. } if term >= self.term => {
                self.offers.check_acknowledgement(&self.log, term, index)
            }
            Message::RequestVote { last, is_pre_vote: false, .. } => {
                let Position { term, index } = self.log.last();
                require(last == self.log.last(), format_args!("the last entry on its disk is entry {index} of term {term}"))
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Raft>, reply: &Reply<'_, Raft>) -> Result<(), String> {
        match &mut self.tenure {
            Some(tenure) if bypasses_log(step.options, reply.request) => {
                tenure.check_read(reply.operation, step.at, self.last_applied)
            }
            _ => Ok(()),
        }
    }

    #[inline]
    fn check_fact(&mut self, step: &Step<'_, Raft>, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::Applied { index, .. } => {
                self.last_applied = index;
                return match &self.tenure {
                    Some(tenure) => tenure.check_commit(index, self.log.last().index),
                    None => self.offers.check_commit(index),
                };
            }
            Fact::Stored { index, .. } => self.tenure.iter_mut().for_each(|tenure| tenure.last_index = index),
            Fact::Started { term, last_included, .. } => {
                self.last_applied = last_included;
                return require(term == self.term, format_args!("its disk has term {}", self.term));
            }
            Fact::Installed { last, .. } => self.last_applied = last.index,
            Fact::Elected(term) => return self.check_election(step, term),
            Fact::Deposed(_) => self.tenure = None,
            Fact::Configured(ref next) => return self.check_configuration(next),
            _ => {}
        }
        Ok(())
    }

    #[inline]
    fn check_record(&mut self, step: &Step<'_, Raft>, record: &Record) -> Result<(), String> {
        match record {
            Record::Term(term, voted_for) => self.check_vote(step.node, *term, *voted_for),
            Record::Entry(_, entry) if let Payload::Configuration(stored) = &entry.payload => {
                // A server that knows of its removal has no configuration.
                let is_adopted = self.adopted.iter().rev().any(|adopted| adopted == stored || adopted.voters.is_empty());
                require(is_adopted, "it has not adopted this configuration, which applies before it is committed")
            }
            _ => Ok(()),
        }
    }
}

impl Lemmas {
    #[inline]
    fn note_message(&mut self, step: &Step<'_, Raft>, from: NodeId, message: &Message) {
        match *message {
            Message::Append(_, ref append) => {
                self.offers.note_append(self.term, append, step.options.tolerate_reordering);
                if step.options.read_mode == ReadMode::Lease && self.contact.is_none_or(|(term, _)| term <= append.term) {
                    self.contact = Some((append.term, Grant { leader: from, at: step.at }));
                }
            }
            Message::AppendResponse { term, result, round, generation, .. } => {
                let index = if let AppendResult::Matches(index) = result { index } else { 0 };
                self.note_response(term, Server { node: from, generation }, index, round);
            }
            // A snapshot has only committed entries, so its acknowledgement commits nothing.
            Message::InstallSnapshotResponse(ChunkResponse { term, round, generation, .. }) => {
                self.note_response(term, Server { node: from, generation }, 0, round);
            }
            Message::RequestVote { term, last, is_pre_vote: false, is_transfer } => {
                self.candidates.insert((term, from), last);
                if is_transfer {
                    self.transfer_term = self.transfer_term.max(term);
                }
            }
            Message::Vote(Vote { term, generation, is_granted: true, is_pre_vote: false, .. }) => {
                self.votes.insert((term, Server { node: from, generation }));
            }
            _ => {}
        }
    }

    #[inline]
    fn note_response(&mut self, term: Term, from: Server, index: Index, round: u64) {
        if let Some(tenure) = self.tenure.as_mut().filter(|tenure| tenure.term == term) {
            tenure.note_response(from, index, round);
        }
    }

    #[inline]
    fn note_record(&mut self, record: &Record) {
        match *record {
            Record::Entry(index, ref entry) => self.log.append(index, entry),
            Record::Snapshot(ref snapshot) => self.log.install(snapshot),
            Record::Term(term, voted_for) => {
                self.term = term;
                self.voted_for = voted_for;
                self.candidates.retain(|(asked_in, _), _| *asked_in >= term);
                self.votes.retain(|(granted_in, _)| *granted_in >= term);
            }
            // The server had no records, or is no longer judged.
            Record::NewGeneration(_) => {}
        }
    }

    /// A vote in the term of the latest leader elects nobody.
    fn check_grant(&mut self, step: &Step<'_, Raft>, to: NodeId, message: &Message) -> Result<(), String> {
        let Some((leader_term, contact)) = self.contact else { return Ok(()) };
        match *message {
            Message::AppendResponse { term, .. } if (term, to, step.at) == (leader_term, contact.leader, contact.at) => {
                self.grant = Some(contact);
            }
            Message::Vote(Vote { term, is_granted: true, is_pre_vote: false, .. })
                if term > leader_term.max(self.transfer_term) =>
            {
                return self.grant.zip(lease_terms(step)).map_or(Ok(()), |(grant, terms)| grant.check_support(terms, step.at));
            }
            _ => {}
        }
        Ok(())
    }

    /// Records become durable in order, so `log` is the log by which the server decided.
    #[cold]
    fn check_vote(&self, me: NodeId, term: Term, voted_for: Option<NodeId>) -> Result<(), String> {
        require(term >= self.term, format_args!("its disk has term {} already", self.term))?;
        if let Some(earlier) = self.voted_for.filter(|_| term == self.term) {
            return require(voted_for == Some(earlier), format_args!("it has voted for {earlier} in this term"));
        }
        let Some(candidate) = voted_for.filter(|candidate| *candidate != me) else { return Ok(()) };
        let Some(&theirs) = self.candidates.get(&(term, candidate)) else {
            return Err(format!("{candidate} has not asked for a vote in this term"));
        };
        let own = self.log.last();
        require(
            (theirs.term, theirs.index) >= (own.term, own.index),
            format_args!(
                "its log ends with entry {} of term {}, and that of {candidate} with entry {} of term {}",
                own.index, own.term, theirs.index, theirs.term
            ),
        )
    }

    /// A candidate's whole log is durable, because its own vote is, and it appends nothing.
    #[cold]
    fn check_election(&mut self, step: &Step<'_, Raft>, term: Term) -> Result<(), String> {
        let (configuration_index, members) = self.log.configuration().unwrap_or((0, &step.options.initial_members));
        let has_quorum = members.is_quorum(|voter| voter.node == step.node || self.votes.contains(&(term, voter)));
        self.tenure = Some(Tenure::new(step, term, self.log.last().index, members.clone(), configuration_index));
        require(has_quorum, "no majority of the voters in its log has sent it a vote in this term")
    }

    #[cold]
    fn check_configuration(&mut self, next: &Configuration) -> Result<(), String> {
        if self.adopted.last() != Some(next) {
            self.adopted.push(next.clone());
        }
        self.tenure.as_mut().map_or(Ok(()), |tenure| tenure.check_change(next, self.last_applied))
    }
}
