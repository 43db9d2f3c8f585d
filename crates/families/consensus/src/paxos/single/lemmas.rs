//! The check `lemmas` of single-decree Paxos.
//!
//! | a node that | must have |
//! |---|---|
//! | stores an acceptance | promised no higher ballot |
//! | sends a promise | reported the proposal on its disk |
//! | proposes a value | a quorum's promises of this ballot, and the value of their highest proposal |
//! | decides | a quorum's acceptances of this ballot |
//! | reads no value | a quorum's promises without a proposal, of a ballot that began after the read |

use super::message::{Message, Record};
use super::node::{Fact, Paxos};
use crate::ballot_lemmas::{Promises, StoredAcceptor};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::monitor::{Digest, ProtocolStep};
use quorate::invariants::{PerNode, Reply, Step, require, require_quorum};
use quorate::machine::{Command, Request, Response};
use quorate::prelude::*;

pub(super) type ByNode = PerNode<Lemmas>;

#[derive(Default)]
pub(super) struct Lemmas {
    by_key: ChunkMap<u32, Instance>,
    /// For each unanswered read, [`Instance::prepared`] at its arrival.
    reads: ChunkMap<OpId, Ballot>,
}

#[derive(Default)]
struct Instance {
    acceptor: StoredAcceptor<(), Command>,
    /// The latest ballots for which the node has sent `Prepare`, and has proposed a value.
    prepared: Ballot,
    proposed: Ballot,
    /// The answers to the node's own ballots. Its acceptor answers by a durable record.
    rounds: ChunkMap<Ballot, Round>,
}

#[derive(Default)]
struct Round {
    promises: Promises<(), Digest>,
    accepted_by: ChunkSet<NodeId>,
}

fn as_report(accepted: Option<&Proposal<Command>>) -> Option<((), Proposal<Digest>)> {
    accepted.map(|Proposal { ballot, value }| ((), Proposal { ballot: *ballot, value: Some(value.wire_digest()) }))
}

impl Lemmas {
    fn instance(&mut self, key: u32) -> &mut Instance {
        self.by_key.entry(key).or_default()
    }

    fn round(&mut self, key: u32, ballot: Ballot) -> &mut Round {
        self.instance(key).rounds.entry(ballot).or_default()
    }
}

impl Invariant<Paxos> for Lemmas {
    fn note(&mut self, step: &Step<'_, Paxos>, input: &Input<'_, Paxos>) {
        match *input {
            Input::Message(from, &Message::Promise(key, ballot, ref accepted)) => {
                self.round(key, ballot).promises.add(from, as_report(accepted.as_ref()));
            }
            Input::Message(from, &Message::Accepted(key, ballot)) => _ = self.round(key, ballot).accepted_by.insert(from),
            Input::Durable(&Record::Promised(key, ballot)) => {
                let Instance { acceptor, rounds, .. } = self.instance(key);
                acceptor.promise(ballot);
                if ballot.proposer == step.node.0 {
                    rounds.entry(ballot).or_default().promises.add(step.node, as_report(acceptor.accepted.get(&())));
                }
            }
            Input::Durable(&Record::Accepted(key, ref proposal)) => {
                let Instance { acceptor, rounds, .. } = self.instance(key);
                acceptor.accept((), proposal.clone());
                rounds.entry(proposal.ballot).and_modify(|round| _ = round.accepted_by.insert(step.node));
            }
            Input::Request(operation, &Request::Read(key)) => {
                let prepared = self.by_key.get(&key).map(|instance| instance.prepared).unwrap_or_default();
                self.reads.entry(operation).or_insert(prepared);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, _: &Step<'_, Paxos>, _: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Prepare(key, ballot) => self.instance(key).prepared = ballot,
            Message::Promise(key, ballot, ref accepted) => {
                return self.instance(key).acceptor.check_report(ballot, .., |()| accepted.as_ref());
            }
            _ => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, Paxos>, reply: &Reply<'_, Paxos>) -> Result<(), String> {
        let prepared_before = self.reads.remove(&reply.operation).unwrap_or_default();
        let (&Request::Read(key), Response::Value(None)) = (reply.request, reply.response) else { return Ok(()) };
        let quorum = step.options.quorums.phase_1(step.nodes);
        let mut later_rounds = self.instance(key).rounds.iter().rev().take_while(|(ballot, _)| **ballot > prepared_before);
        let is_empty = later_rounds.any(|(_, round)| round.promises.is_free((), quorum));
        require(is_empty, "no quorum has reported an empty key in a ballot that began after the read arrived")
    }

    fn check_fact(&mut self, step: &Step<'_, Paxos>, fact: &Fact) -> Result<(), String> {
        let quorums = step.options.quorums;
        match *fact {
            Fact::Step(ProtocolStep::Proposed { instance, ballot, value }) => {
                let key = u32::try_from(instance).expect("each instance is a key");
                self.instance(key).proposed = ballot;
                self.round(key, ballot).promises.check_proposal((), &value, quorums.phase_1(step.nodes))
            }
            Fact::Decided { key } => {
                let ballot = self.instance(key).proposed;
                let count = self.round(key, ballot).accepted_by.len();
                // The node has learned the value, and proposes again only after a restart, in a new ballot.
                self.instance(key).rounds.clear();
                require_quorum(count, quorums.phase_2(step.nodes), format_args!("an acceptance of ballot {ballot}"))
            }
            _ => Ok(()),
        }
    }

    fn check_record(&mut self, _: &Step<'_, Paxos>, record: &Record) -> Result<(), String> {
        let Record::Accepted(key, proposal) = record else { return Ok(()) };
        self.instance(*key).acceptor.check_acceptance(proposal.ballot)
    }
}
