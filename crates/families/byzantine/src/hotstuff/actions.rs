//! What the messages of HotStuff promise to be on disk. A replica that forgot a vote or its lock could contradict them.

use super::message::{HardState, Message, Record};
use super::replica::Replica;
use crate::options::Options;
use crate::vote::Phase;
use quorate_engine::NodeId;
use quorate_engine::actions::{ActionCheck, DurableState, PromiseResult, require_durable};

pub(super) const CHECKS: &[ActionCheck<Replica>] =
    &[ActionCheck::durable_promises::<OnDisk>(), crate::proofs::check::<_, super::proofs::Proofs>()];

/// The latest durable state.
#[derive(Clone, Default)]
struct OnDisk(Option<HardState>);

impl OnDisk {
    fn has(&self, condition: impl FnOnce(&HardState) -> bool) -> bool {
        self.0.as_ref().is_some_and(condition)
    }

    fn check(&self, message: &Message) -> PromiseResult {
        match message {
            Message::Vote(vote) => {
                let view = vote.view;
                require_durable(
                    self.has(|state| state.last_voted >= (view, vote.phase)),
                    format_args!("its vote in view {view}"),
                )?;
                let is_locked = vote.phase != Phase::Commit || self.has(|state| state.locked_view >= view);
                require_durable(is_locked, format_args!("its lock on view {view}"))
            }
            Message::Propose(proposal) => {
                let view = proposal.block.view;
                require_durable(self.has(|state| state.proposed_view >= view), format_args!("its proposal in view {view}"))
            }
            // A retransmitted timeout may name a view that the replica has entered without asking for it.
            Message::Retransmitted(inner) if !matches!(**inner, Message::Timeout { .. }) => self.check(inner),
            Message::Timeout { requested_view: view } => {
                require_durable(self.has(|state| state.requested_view >= *view), format_args!("its request for view {view}"))
            }
            _ => Ok(()),
        }
    }
}

impl DurableState<Replica> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        if let Record::State(state) = record {
            self.0 = Some(state.clone());
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        self.check(message)
    }
}
