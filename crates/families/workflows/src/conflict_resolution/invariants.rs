//! The invariants of `conflict-resolution`: those of the hybrid clock, and the causes of an owner's and a gateway's decisions.

use super::clock::Stamp;
use super::document::{Items, Version};
use super::message::{Case, Message, Record, Routed};
use super::node::Node;
use super::object::{Action, Response};
use super::options::{OldSchema, Settings, Strategy};
use crate::log_audit::{Audited, ensure};
use crate::step_rule::{StepRule, Trusting};
use quorate::invariants::{Input, NeverFalls, Reply, Step};
use quorate::prelude::*;

pub(super) const CLOCKS_LEARN: ActionCheck<Node> = ActionCheck::invariant::<Trusting<Clocks>>(
    "clocks-learn",
    "a gateway stamps a request above every timestamp that it has issued, received or logged since its start",
);
pub(super) const DECISIONS_CAUSED: ActionCheck<Node> = ActionCheck::invariant::<Trusting<Decisions>>(
    "decisions-caused",
    "an owner writes only after the approval that it needs, rejects exactly the edits that the options refuse, and a gateway passes on its answer",
);

#[derive(Default)]
struct Clocks {
    highest: NeverFalls<NodeId, Stamp>,
    /// The request that is being handled. Later copies of its route repeat the timestamp.
    stamping: Option<(NodeId, OpId)>,
}

impl StepRule<Node> for Clocks {
    fn note(&mut self, &Step { at, node, .. }: &Step<'_, Node>, input: &Input<'_, Node>) {
        self.stamping = None;
        match *input {
            Input::Request(operation, _) => self.stamping = Some((node, operation)),
            Input::Message(_, Message::Route(Routed { stamp, .. }) | Message::Written { stamp, .. }) => {
                self.highest.raise(node, *stamp, at);
            }
            Input::Restart { .. } => self.highest.forget(&node),
            _ => {}
        }
    }

    fn check_record(&mut self, step: &Step<'_, Node>, record: &Record) -> Audited {
        if let Record::Version(version) = record {
            self.highest.raise(step.node, version.stamp, step.at);
        }
        Ok(())
    }

    fn check_message(&mut self, &Step { at, node, .. }: &Step<'_, Node>, _: NodeId, message: &Message) -> Audited {
        let Message::Route(Routed { stamp, operation, .. }) = *message else { return Ok(()) };
        if self.stamping.take() != Some((node, operation)) {
            return Ok(());
        }
        ensure!(self.highest.highest(&node) != Some(&stamp), "it has seen that timestamp before");
        self.highest.check(node, stamp, at, "its clock")
    }
}

/// What each node has received and logged.
#[derive(Default)]
struct Decisions {
    approvals: ChunkSet<(NodeId, Case)>,
    /// The copies of each edit that differ.
    edits: ChunkMap<(NodeId, OpId), Vec<Routed>>,
    decided: ChunkSet<(NodeId, OpId)>,
    /// By node and key: the vector and the schema of the document on disk.
    documents: ChunkMap<(NodeId, u32), (VersionVector, u8)>,
    /// The last answer that has reached a gateway, which passes it on at once.
    answer: Option<(OpId, Option<Items>)>,
}

impl Decisions {
    /// Whether a copy of the edit must be accepted, or else refused. A copy without a base gets it from its owner, unseen.
    fn may_decide(&self, options: &Settings, owner: NodeId, operation: OpId, is_accepted: bool) -> bool {
        let (copies, empty) = (self.edits.get(&(owner, operation)), (VersionVector::default(), 0));
        copies.into_iter().flatten().any(|edit| {
            let (vector, schema) = self.documents.get(&(owner, edit.request.key)).unwrap_or(&empty);
            let has_valid_schema = edit.schema >= *schema || options.old_schema == OldSchema::Migrate;
            match &edit.based_on {
                Some(base) => is_accepted == (has_valid_schema && base == vector),
                None => is_accepted == has_valid_schema || !is_accepted && options.strategy == Strategy::Reject,
            }
        })
    }

    fn check_write(&mut self, options: &Settings, owner: NodeId, &Version { key, dot, origin, .. }: &Version) -> Audited {
        let case = origin.map_or(Case::Merge { key, number: dot.number }, |(operation, _)| Case::Policy(operation));
        let is_free = origin.is_some() && key >= options.protected_keys;
        ensure!(is_free || self.approvals.contains(&(owner, case)), "a version of key {key} before it had the approval");
        origin.map_or(Ok(()), |(operation, _)| self.check_decision(options, owner, operation, true))
    }

    fn check_decision(&mut self, options: &Settings, owner: NodeId, operation: OpId, is_accepted: bool) -> Audited {
        let (id, decision) = (operation.0, if is_accepted { "the edit" } else { "a rejection" });
        ensure!(self.decided.insert((owner, operation)), "{decision} of operation {id}, which it had decided before");
        let is_due = self.may_decide(options, owner, operation, is_accepted);
        ensure!(is_due, "{decision} of operation {id}, contrary to its base and its schema");
        Ok(())
    }
}

impl StepRule<Node> for Decisions {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match *input {
            Input::Message(_, Message::Approve(case)) => _ = self.approvals.insert((step.node, *case)),
            Input::Message(_, Message::Route(edit)) if edit.request.action != Action::Read => {
                let copies = self.edits.entry((step.node, edit.operation)).or_default();
                if !copies.contains(edit) {
                    copies.push(edit.clone());
                }
            }
            Input::Message(_, Message::Written { operation, .. }) => self.answer = Some((*operation, None)),
            Input::Message(_, Message::Found { items, operation }) => self.answer = Some((*operation, Some(items.clone()))),
            _ => {}
        }
    }

    fn check_record(&mut self, &Step { node, options, .. }: &Step<'_, Node>, record: &Record) -> Audited {
        match record {
            Record::Version(version) => {
                let result = if version.dot.author == node { self.check_write(options, node, version) } else { Ok(()) };
                let (vector, schema) = self.documents.entry((node, version.key)).or_default();
                vector.merge(&version.vector);
                *schema = version.schema.max(*schema);
                result
            }
            Record::Rejected(operation) => self.check_decision(options, node, *operation, false),
            Record::Approved(_) => Ok(()),
        }
    }

    fn check_message(&mut self, &Step { node, options, .. }: &Step<'_, Node>, to: NodeId, message: &Message) -> Audited {
        if let Message::Route(edit) = message {
            let is_local = to == options.local_owner(node, edit.request.key);
            ensure!(is_local || edit.based_on.is_some(), "it does not say which version its site has");
        }
        Ok(())
    }

    fn check_reply(&mut self, _: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Audited {
        let items = if let Response::Found(items) = reply.response { Some(items) } else { None };
        let is_passed_on = self.answer.take().is_some_and(|(id, found)| (id, found.as_ref()) == (reply.operation, items));
        ensure!(is_passed_on, "the owner has not given that answer");
        Ok(())
    }
}
