//! What the messages of three-phase commit promise to be on disk.

use super::message::{Message, Record, State, Vote};
use super::node::Node;
use super::options::Options;
use crate::durable::{DurableSteps, Step};
use quorate_engine::NodeId;
use quorate_engine::actions::{DurableState, PromiseResult, Reply};

#[derive(Clone, Default)]
pub(crate) struct OnDisk(DurableSteps);

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Prepared(tx, _) => self.0.add(tx, Step::Prepared),
            Record::Precommitted(tx) => self.0.add(tx, Step::Precommitted),
            Record::Preaborted(tx) => self.0.add(tx, Step::Preaborted),
            Record::Decision { tx, commit } => self.0.add(tx, Step::Decided(commit)),
            Record::Applied { tx, commit } => self.0.add(tx, Step::Applied(commit)),
        }
    }

    fn check_message(&self, _: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let OnDisk(steps) = self;
        match *message {
            Message::Vote(tx, Vote::Yes(_)) => steps.require(tx, Step::Prepared),
            Message::Vote(tx, Vote::No(_)) => steps.require_own_decision(tx, false),
            Message::Acknowledge(tx) | Message::Predecided { tx, commit: true, .. } => steps.require(tx, Step::Precommitted),
            Message::Predecided { tx, commit: false, .. } => steps.require(tx, Step::Preaborted),
            Message::State { tx, report, .. } => match report.state {
                State::NotParticipant => Ok(()),
                State::Ready => steps.require(tx, Step::Prepared),
                State::Precommitted => steps.require(tx, Step::Precommitted),
                State::Preaborted => steps.require(tx, Step::Preaborted),
            },
            // The coordinator aborts only before any participant has precommitted, so its abort needs no record.
            Message::Decision { tx, commit, .. } if commit || from != tx.origin => steps.require_own_decision(tx, commit),
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        self.0.require_commit_of(reply.operation)
    }

    fn note_incoming(&mut self, _: &Options, message: &Message) {
        if let Message::Decision { tx, commit, .. } = *message {
            self.0.note_told(tx, commit);
        }
    }
}
