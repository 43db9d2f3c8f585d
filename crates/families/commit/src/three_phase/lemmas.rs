//! The check `lemmas` of three-phase commit (Skeen 1981; Skeen 1982, §3), beyond [those of all](crate::lemmas).
//!
//! | a node that | must have |
//! |---|---|
//! | asks for a precommit | the yes vote of each participant, or the precommit of one |
//! | stores a precommit or a preabort | not stored the other |
//! | reports its state | reported the precommit or preabort on its disk |
//! | decides to commit | the precommits of a commit quorum; with `skeen`, of one participant; without termination, of all |
//! | decides to abort, with quorums | the preaborts of an abort quorum, unless it is the coordinator and has asked for no precommit |

use super::message::{Message, Record, State, Vote};
use super::node::Node;
use super::options::Termination;
use crate::lemmas::{Knowledge, Known};
use crate::{Fact, TxId};
use quorate::invariants::{Step, require, require_quorum};
use quorate::prelude::*;

#[derive(Default)]
pub(crate) struct Lemmas(Knowledge);

impl Invariant<Node> for Lemmas {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let (Lemmas(knowledge), me) = (self, step.node);
        match *input {
            Input::Message(from, message) => {
                if let Some((tx, known)) = shown_by(message) {
                    knowledge.add(tx, known, from);
                }
            }
            Input::Durable(&Record::Prepared(tx, ref work)) => {
                knowledge.add_all(tx, Known::Participates, work.participants.iter().copied());
                knowledge.note_prepared(tx, &work.accesses);
            }
            Input::Durable(&Record::Precommitted(tx)) => knowledge.add(tx, Known::Precommitted, me),
            Input::Durable(&Record::Preaborted(tx)) => knowledge.add(tx, Known::Preaborted, me),
            Input::Durable(&Record::Applied { tx, commit }) => knowledge.note_outcome(me, tx, commit),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Precommit(tx) | Message::Predecide { tx, commit: true, .. } => {
                self.0.add(tx, Known::AskedToPrecommit, step.node);
                if self.0.has_any(tx, Known::Precommitted) {
                    return Ok(());
                }
                self.0.require_of_all(tx, Known::Participates, Known::VotedYes, "the yes vote")
            }
            Message::State { tx, report, .. } => self.check_state(step.node, tx, report.state),
            _ => Ok(()),
        }
    }

    fn check_fact(&mut self, step: &Step<'_, Node>, fact: &Fact) -> Result<(), String> {
        if let Fact::Decided { tx, commit } = *fact {
            self.check_decision(step, tx, commit)?;
        }
        self.0.check_fact(step.node, fact)
    }

    fn check_record(&mut self, step: &Step<'_, Node>, record: &Record) -> Result<(), String> {
        match *record {
            Record::Prepared(tx, ref work) => self.0.check_prepared(tx, &work.accesses),
            Record::Precommitted(tx) => self.check_state(step.node, tx, State::Precommitted),
            Record::Preaborted(tx) => self.check_state(step.node, tx, State::Preaborted),
            Record::Decision { .. } | Record::Applied { .. } => Ok(()),
        }
    }
}

/// What a message shows of its sender.
fn shown_by(message: &Message) -> Option<(TxId, Known)> {
    match *message {
        Message::Vote(tx, Vote::Yes(_)) => Some((tx, Known::VotedYes)),
        Message::Acknowledge(tx) | Message::Predecided { tx, commit: true, .. } => Some((tx, Known::Precommitted)),
        Message::Predecided { tx, commit: false, .. } => Some((tx, Known::Preaborted)),
        Message::State { tx, report, .. } if report.state == State::Precommitted => Some((tx, Known::Precommitted)),
        Message::State { tx, report, .. } if report.state == State::Preaborted => Some((tx, Known::Preaborted)),
        Message::Decision { tx, commit, .. } => Some((tx, Known::Decided(commit))),
        _ => None,
    }
}

impl Lemmas {
    fn check_state(&self, me: NodeId, tx: TxId, state: State) -> Result<(), String> {
        require(state == State::Precommitted || !self.0.has(tx, Known::Precommitted, me), "its disk has a precommit")?;
        require(state == State::Preaborted || !self.0.has(tx, Known::Preaborted, me), "its disk has a preabort")
    }

    fn check_decision(&self, step: &Step<'_, Node>, tx: TxId, commit: bool) -> Result<(), String> {
        let count = |known| self.0.nodes(tx, known).count();
        let participant_count = count(Known::Participates);
        let may_have_precommits = tx.origin != step.node || self.0.has_any(tx, Known::AskedToPrecommit);
        let needed = match step.options.termination {
            Termination::Quorum if commit || may_have_precommits => step.options.quorum_size(participant_count, commit),
            Termination::Skeen if commit => 1,
            Termination::WaitForCoordinator if commit => participant_count,
            _ => 0,
        };
        let (known, what) = if commit { (Known::Precommitted, "a precommit") } else { (Known::Preaborted, "a preabort") };
        require_quorum(count(known), needed, what)
    }
}
