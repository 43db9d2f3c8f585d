//! The check `lemmas` of two-phase commit (Mohan, Lindsay and Obermarck 1986, §2 and §3), beyond [those of all](crate::lemmas).
//!
//! | a node that | must have |
//! |---|---|
//! | asks for votes after a work phase | the answer of each participant, so that all hold their locks before any releases one |
//! | decides to commit | the yes vote of each participant, or another node's decision |
//! | stores a commit as the coordinator | listed each participant that must learn it |
//! | stores the end of a transaction | the acknowledgement of each listed participant, unless the outcome is the presumed one |

use super::message::{Message, Record, Vote};
use super::node::Node;
use super::options::Topology;
use crate::lemmas::{Knowledge, Known};
use crate::{Fact, TxId};
use quorate::invariants::{Step, require};
use quorate::prelude::*;

#[derive(Default)]
pub(crate) struct Lemmas {
    knowledge: Knowledge,
    /// The participants that have only read, and so need no decision.
    read_only: ChunkSet<(TxId, NodeId)>,
}

impl Invariant<Node> for Lemmas {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(from, message) => self.note_message(step, from, message),
            Input::Durable(record) => self.note_record(step, record),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Work(tx, _) => self.knowledge.add(tx, Known::Participates, to),
            Message::Prepare(tx, ..) if step.options.read_only => {
                // The coordinator's own answer is in no message.
                self.knowledge.add(tx, Known::HasWorked, step.node);
                return self.knowledge.require_of_all(tx, Known::Participates, Known::HasWorked, "the result of the work");
            }
            _ => {}
        }
        Ok(())
    }

    fn check_fact(&mut self, step: &Step<'_, Node>, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::Decided { tx, commit: true } if !self.knowledge.has_any(tx, Known::Decided(true)) => {
                self.knowledge.require_of_all(tx, Known::Participates, Known::VotedYes, "the yes vote")?;
            }
            // A central coordinator answers its own inquiry with the presumption, without a message.
            Fact::Applied { tx, .. } if is_central_coordinator(step, tx) => return Ok(()),
            _ => {}
        }
        self.knowledge.check_fact(step.node, fact)
    }

    fn check_record(&mut self, step: &Step<'_, Node>, record: &Record) -> Result<(), String> {
        match *record {
            Record::Prepared(tx, ref work) => self.knowledge.check_prepared(tx, &work.accesses),
            Record::Decision { tx, commit: true, ref receivers } if is_central_coordinator(step, tx) => {
                let mut voters =
                    self.knowledge.nodes(tx, Known::Participates).filter(|node| !self.read_only.contains(&(tx, *node)));
                voters.try_for_each(|node| require(receivers.contains(&node), format_args!("{node} must learn it too")))
            }
            Record::End(tx) => {
                self.knowledge.require_of_all(tx, Known::MustAcknowledge, Known::Acknowledged, "the acknowledgement")
            }
            _ => Ok(()),
        }
    }
}

fn is_central_coordinator(step: &Step<'_, Node>, tx: TxId) -> bool {
    step.options.topology == Topology::Centralised && step.options.coordinator(tx) == step.node
}

impl Lemmas {
    fn note_message(&mut self, step: &Step<'_, Node>, from: NodeId, message: &Message) {
        let (knowledge, is_central) = (&mut self.knowledge, step.options.topology == Topology::Centralised);
        match *message {
            Message::Begin { tx, ref transaction, .. } => {
                knowledge.add_all(
                    tx,
                    Known::Participates,
                    transaction.by_participant(step.options.common.participant_count).into_keys(),
                );
                knowledge.add(tx, Known::VotedYes, from);
            }
            Message::WorkDone(tx, _) if step.options.read_only => knowledge.add(tx, Known::HasWorked, from),
            // In the linear form, each participant adds its reads with its yes vote.
            Message::Prepare(tx, ref work, ref reads) if !is_central => {
                knowledge.add_all(tx, Known::Participates, work.participants.iter().copied());
                knowledge.add_all(tx, Known::VotedYes, reads.keys().copied());
            }
            Message::Vote(tx, Vote::Yes(_)) => knowledge.add(tx, Known::VotedYes, from),
            Message::Vote(tx, Vote::ReadOnly(_)) => {
                knowledge.add(tx, Known::VotedYes, from);
                self.read_only.insert((tx, from));
            }
            Message::Vote(tx, Vote::No(_)) if !is_central => knowledge.add(tx, Known::Decided(false), from),
            Message::Decision { tx, decision, .. } => knowledge.add(tx, Known::Decided(decision.is_commit()), from),
            Message::Acknowledge(tx) => knowledge.add(tx, Known::Acknowledged, from),
            _ => {}
        }
    }

    fn note_record(&mut self, step: &Step<'_, Node>, record: &Record) {
        match *record {
            Record::Prepared(tx, ref work) => self.knowledge.note_prepared(tx, &work.accesses),
            Record::Applied { tx, commit } => self.knowledge.note_outcome(step.node, tx, commit),
            Record::HeuristicDecision { tx, .. } => self.knowledge.release_locks(tx),
            Record::Decision { tx, commit, ref receivers } if step.options.requires_ack(commit) => {
                let others = receivers.iter().copied().filter(|node| *node != step.node);
                self.knowledge.add_all(tx, Known::MustAcknowledge, others);
            }
            _ => {}
        }
    }
}
