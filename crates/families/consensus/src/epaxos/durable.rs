//! The check `durable-promises`: a replica's disk must hold each vote that it sends, and each instance and ballot that it starts.

use super::message::{Change, Id, Message, Record};
use super::options::Settings;
use super::replica::Replica;
use crate::ballot::Ballot;
use quorate::dense_map::DenseMap;
use quorate::prelude::{DurableState, NodeId, PromiseResult, require_durable};

#[derive(Clone, Default)]
pub(super) struct OnDisk(DenseMap<Id, Stored>);

#[derive(Clone, Copy, Default)]
struct Stored {
    is_pre_accepted: bool,
    is_validated: bool,
    promised: Option<Ballot>,
    accepted: Option<Ballot>,
}

impl DurableState<Replica> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        let Record::Instance(id, change) = record else { return };
        let stored = self.0.get_or_insert_default(*id);
        match change {
            Change::PreAccepted(..) => stored.is_pre_accepted = true,
            Change::Validated(_) => stored.is_validated = true,
            Change::Promised(ballot) => stored.promised = Some(*ballot),
            Change::Accepted(proposal) => stored.accepted = Some(proposal.ballot),
            Change::Committed(_) => {}
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let stored = |id: Id| self.0.get(&id).copied().unwrap_or_default();
        match *message {
            Message::PreAccept { id, .. } | Message::PreAcceptOk { id, .. } => {
                require_durable(stored(id).is_pre_accepted, format_args!("the pre-acceptance of {id}"))
            }
            Message::AcceptOk { id, ballot } => {
                require_durable(stored(id).accepted >= Some(ballot), format_args!("the acceptance of ballot {ballot} in {id}"))
            }
            Message::Recover { id, ballot } | Message::RecoverOk { id, ballot, .. } => {
                let highest = stored(id).promised.max(stored(id).accepted);
                require_durable(highest >= Some(ballot), format_args!("a promise of ballot {ballot} in {id}"))
            }
            Message::ValidateOk { id, .. } => {
                require_durable(stored(id).is_pre_accepted || stored(id).is_validated, format_args!("the command of {id}"))
            }
            _ => Ok(()),
        }
    }
}
