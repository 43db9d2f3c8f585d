//! The invariants of Chord's pointers and routes, as messages reveal them.

use super::pointers::{Pointers, Step as Route, is_between};
use super::{ChordNode, Message};
use crate::call_log::CallLog;
use crate::dht::{Contact, Key};
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const POINTERS_ORDERED: &str = "pointers-ordered";
pub(super) const CHECK: ActionCheck<ChordNode> = ActionCheck::invariant::<Ring>(
    POINTERS_ORDERED,
    "each hop approaches the key and avoids silent nodes; successor lists are ordered and come from successors; a predecessor has \
     notified the node; calls keep their limits",
);

#[derive(Default)]
struct Heard {
    has_restarted: bool,
    calls: CallLog,
    /// The nodes that have answered with their successor lists, and the entries of those lists.
    successors: ChunkSet<Contact>,
    /// The nodes that have notified this one.
    predecessors: ChunkSet<Contact>,
}

#[derive(Default)]
struct Ring {
    by_node: ChunkMap<NodeId, Heard>,
    /// The key and the silent nodes of the question that is being answered.
    question: Option<(Key, Vec<Contact>)>,
}

fn check_route(own: Contact, key: Key, silent: &[Contact], route: Route) -> Result<(), String> {
    match route {
        Route::Owner(peer) | Route::Next(peer) if peer != own && silent.contains(&peer) => Err(format!("{peer:?} is silent")),
        Route::Owner(peer) if is_between(own, peer, key) => Err(format!("the key {key:?} lies beyond {peer:?}")),
        Route::Next(peer) if !is_between(own, peer, key) => Err(format!("{peer:?} does not precede the key {key:?}")),
        _ => Ok(()),
    }
}

impl Heard {
    fn check_neighbours(&self, step: &Step<'_, ChordNode>, predecessor: Option<Contact>, list: &[Contact]) -> Result<(), String> {
        let (ids, length_max) = (&step.options.ids, step.options.successors);
        let own = ids.contact(step.node);
        let is_ordered = list.windows(2).all(|pair| is_between(own, pair[0], pair[1].key()));
        if !is_ordered || list.contains(&own) || list.len() > length_max as usize {
            return Err(format!("a successor list has up to {length_max} other nodes in clockwise order"));
        }
        let index = ids.initial_members.binary_search(&own).ok().filter(|_| !self.has_restarted);
        let initial = index.map_or(Pointers::alone(own), |index| Pointers::ideal(&ids.initial_members, index, length_max));
        if let Some(peer) = list.iter().find(|peer| !self.successors.contains(peer) && !initial.successors.contains(peer)) {
            return Err(format!("{peer:?} has not answered it, and was in no successor list that it has received"));
        }
        match predecessor.filter(|peer| !self.predecessors.contains(peer) && initial.predecessor != Some(*peer)) {
            Some(peer) => Err(format!("{peer:?} has not notified it")),
            None => Ok(()),
        }
    }
}

impl Invariant<ChordNode> for Ring {
    fn note(&mut self, step: &Step<'_, ChordNode>, input: &Input<'_, ChordNode>) {
        if let Input::Message(_, Message::FindSuccessor { id, silent, .. }) = input {
            self.question = Some((*id, silent.clone()));
            return;
        }
        let (options, heard) = (step.options, self.by_node.entry(step.node).or_default());
        match *input {
            Input::Restart { .. } => *heard = Heard { has_restarted: true, calls: heard.calls.abandoned(), ..Heard::default() },
            Input::Message(_, Message::Route(_, call)) => _ = heard.calls.note_answer(options.rpc, *call, step.at),
            Input::Message(from, Message::Neighbours { successors, call, .. }) => {
                let answer = heard.calls.note_answer(options.rpc, *call, step.at);
                let named = successors.iter().copied().chain([options.ids.contact(from)]);
                heard.successors.extend(named.filter(|_| answer.is_some()));
            }
            Input::Message(from, Message::Notify) => _ = heard.predecessors.insert(options.ids.contact(from)),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, ChordNode>, to: NodeId, message: &Message) -> Result<(), String> {
        let options = step.options;
        if !step.byzantine.is_empty() {
            return Ok(());
        }
        if let Message::Route(route, _) = message {
            let (key, silent) = self.question.take().ok_or("nobody has asked it")?;
            return check_route(options.ids.contact(step.node), key, &silent, *route);
        }
        let heard = self.by_node.entry(step.node).or_default();
        match message {
            Message::FindSuccessor { call, .. } | Message::GetNeighbours { call } => {
                heard.calls.check_request(options.rpc, *call, step.at).map(drop)
            }
            Message::Neighbours { predecessor, successors, .. } => heard.check_neighbours(step, *predecessor, successors),
            Message::Notify if !heard.successors.contains(&options.ids.contact(to)) => Err(format!("{to} has not answered it")),
            _ => Ok(()),
        }
    }
}
