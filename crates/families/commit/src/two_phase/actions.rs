//! What the messages of two-phase commit promise to be on disk (Mohan, Lindsay and Obermarck 1986, §2 and §3). The presumption
//! decides which records must be forced.

use super::message::{Message, Record, Vote};
use super::node::Node;
use super::options::{Options, Presumption, Topology};
use crate::TxId;
use crate::durable::{DurableSteps, Step};
use quorate_engine::NodeId;
use quorate_engine::actions::{DurableState, PromiseResult, Reply, require_durable};

#[derive(Clone, Default)]
pub(crate) struct OnDisk(DurableSteps);

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Collecting(tx, _) => self.0.add(tx, Step::Collecting),
            Record::Prepared(tx, _) => self.0.add(tx, Step::Prepared),
            Record::Decision { tx, commit, .. } => self.0.add(tx, Step::Decided(commit)),
            Record::Applied { tx, commit } => self.0.add(tx, Step::Applied(commit)),
            Record::End(_) | Record::HeuristicDecision { .. } => {}
        }
    }

    fn check_message(&self, options: &Options, from: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let OnDisk(steps) = self;
        match *message {
            Message::Vote(tx, Vote::Yes(_)) | Message::Begin { tx, .. } => steps.require(tx, Step::Prepared),
            // In the linear form, a participant votes yes by asking the next one.
            Message::Prepare(tx, _, ref reads) if reads.contains_key(&from) => steps.require(tx, Step::Prepared),
            Message::Prepare(tx, ..) if options.presumption == Presumption::Commit => steps.require(tx, Step::Collecting),
            // A participant that only reads logs nothing, and its messages do not show that it only reads.
            Message::Vote(tx, Vote::No(_)) if !options.read_only && options.forces_no_votes() => {
                steps.require_own_decision(tx, false)
            }
            Message::Acknowledge(tx) if !options.read_only || steps.has(tx, Step::Prepared) => {
                let is_durable = steps.has(tx, Step::Applied(true)) || steps.has(tx, Step::Applied(false));
                require_durable(is_durable, format_args!("the outcome of {tx}"))
            }
            Message::Decision { tx, decision, is_recovery, .. }
                if needs_record(options, from, tx, decision.is_commit(), is_recovery) =>
            {
                steps.require_own_decision(tx, decision.is_commit())
            }
            _ => Ok(()),
        }
    }

    /// A transaction that only reads may commit without a record.
    fn check_reply(&self, options: &Options, reply: &Reply<'_, Node>) -> PromiseResult {
        if options.topology == Topology::Decentralised || options.read_only {
            return Ok(());
        }
        self.0.require_commit_of(reply.operation)
    }

    fn note_incoming(&mut self, options: &Options, message: &Message) {
        match *message {
            Message::Decision { tx, decision, .. } => self.0.note_told(tx, decision.is_commit()),
            Message::Vote(tx, Vote::No(_)) if options.topology == Topology::Decentralised => self.0.note_told(tx, false),
            _ => {}
        }
    }
}

/// Whether `from` must have a decision of its own on disk before it sends the decision.
fn needs_record(options: &Options, from: NodeId, tx: TxId, commit: bool, is_recovery: bool) -> bool {
    match options.topology {
        // The votes are the decision.
        Topology::Decentralised => false,
        Topology::Linear => true,
        Topology::Centralised if from != options.coordinator(tx) => true,
        // The coordinator answers an inquiry about a forgotten transaction with the presumption. It also answers with an abort if
        // a transaction of another origin is too old to be started.
        Topology::Centralised if is_recovery => commit && options.presumption != Presumption::Commit,
        Topology::Centralised => commit || options.presumption == Presumption::Nothing || tx.origin != from,
    }
}
