//! The invariants of a protocol's own proof, judged at each step from what nodes receive, store, announce, send and answer.

use super::Reply;
use crate::base::id::{NodeId, OpId};
use crate::base::signature::{Certificate, Signed};
use crate::base::time::Time;
use crate::config::setup::Setup;
use crate::protocol::actor::Actor;

/// A rule that every step of an honest node must obey. One value watches all nodes of a run, and no actor sees it.
/// `#[check(invariant = Type)]` declares it.
///
/// An exhaustive search judges invariants only in the whole runs of its paths.
pub trait Invariant<A: Actor>: 'static {
    /// Notes what has happened to a node, before its handler runs.
    fn note(&mut self, _step: &Step<'_, A>, _input: &Input<'_, A>) {}

    /// Judges a message as it leaves, once for each recipient. It may still be lost.
    ///
    /// # Errors
    /// Completes the sentence "n1 sends MESSAGE to n2, but …".
    fn check_message(&mut self, _step: &Step<'_, A>, _to: NodeId, _message: &A::Message) -> Result<(), String> {
        Ok(())
    }

    /// Judges a reply as it leaves.
    ///
    /// # Errors
    /// Completes the sentence "n1 answers RESPONSE to the client of operation 3, but …".
    fn check_reply(&mut self, _step: &Step<'_, A>, _reply: &Reply<'_, A>) -> Result<(), String> {
        Ok(())
    }

    /// Judges a fact as the node announces it. Facts, messages and replies arrive in the order in which the handler made them.
    ///
    /// # Errors
    /// Completes the sentence "n1 announces FACT, but …".
    fn check_fact(&mut self, _step: &Step<'_, A>, _fact: &A::Fact) -> Result<(), String> {
        Ok(())
    }

    /// Judges a record as it becomes durable, just before [`Input::Durable`]. The records of `[initial]` are not judged.
    ///
    /// # Errors
    /// Completes the sentence "n1 stores RECORD, but …".
    fn check_record(&mut self, _step: &Step<'_, A>, _record: &A::Record) -> Result<(), String> {
        Ok(())
    }
}

/// When and where something happens.
#[non_exhaustive]
pub struct Step<'a, A: Actor> {
    /// The true time, which no node knows.
    pub at: Time,
    /// The node that takes the step.
    pub node: NodeId,
    /// The number of nodes in the run.
    pub nodes: u32,
    /// The options of the run.
    pub options: &'a A::Options,
    /// The run, with its settings.
    pub run: &'a Setup,
    /// The nodes that have been byzantine so far, in ascending order. Their steps are shown too, but violate nothing.
    pub byzantine: &'a [NodeId],
}

impl<A: Actor> Step<'_, A> {
    /// Whether the node of this step has never been byzantine.
    pub fn is_honest(&self) -> bool {
        self.byzantine.binary_search(&self.node).is_err()
    }

    /// What [`crate::Context::verify`] would answer. This takes no time and is not counted.
    pub fn verify<T>(&self, signed: &Signed<T>) -> bool {
        signed.is_genuine()
    }

    /// Likewise for [`crate::Context::verify_certificate`].
    pub fn verify_certificate<T>(&self, certificate: &Certificate<T>, quorum: u32) -> bool {
        certificate.is_genuine() && certificate.signers().len() >= quorum as usize
    }
}

/// What happens to a node.
#[non_exhaustive]
pub enum Input<'a, A: Actor> {
    /// The node handles a message from this sender.
    Message(NodeId, &'a A::Message),
    /// The node handles a client's request.
    Request(OpId, &'a A::Request),
    /// A record of the node has become durable.
    Durable(&'a A::Record),
    /// The node restarts. It has forgotten all that is not on its disk.
    Restart {
        /// Whether a fault has wiped or corrupted records that were durable.
        has_lost_records: bool,
    },
}
