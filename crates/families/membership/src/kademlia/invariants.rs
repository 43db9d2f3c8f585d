//! The invariants of Kademlia's answers and lookups.

use super::table::distance;
use super::{KademliaNode, Message};
use crate::call_log::CallLog;
use crate::dht::{Contact, Key};
use crate::rpc::CallId;
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const CLOSEST_FIRST: &str = "closest-first";
pub(super) const CHECK: ActionCheck<KademliaNode> = ActionCheck::invariant::<Lookups>(
    CLOSEST_FIRST,
    "a node names up to k other contacts, closest first; a lookup returns the closest node that has answered, once it has asked \
     all closer ones; calls keep their limits",
);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Named,
    Asked,
    /// The node may have given up on the contact before its answer came.
    AnsweredLate,
    Answered,
}

/// The lookups of clients for one key at one node.
#[derive(Default)]
struct Search {
    open_count: u32,
    /// Messages do not show to which of several lookups they belong, so only a single one is judged.
    is_shared: bool,
    /// By distance to the key.
    candidates: ChunkMap<u64, (Contact, Status)>,
    calls: ChunkSet<CallId>,
}

#[derive(Default)]
struct Caller {
    calls: CallLog,
    searches: ChunkMap<u64, Search>,
    /// The key of each unanswered call of a search.
    keys: ChunkMap<CallId, Key>,
}

#[derive(Default)]
struct Lookups {
    by_node: ChunkMap<NodeId, Caller>,
    /// The key of the question that is being answered.
    question: Option<Key>,
}

/// Attackers and liars answer under ids that are not theirs.
fn are_all_honest(step: &Step<'_, KademliaNode>) -> bool {
    step.byzantine.is_empty() && step.options.honest.len() == u64::from(step.nodes)
}

impl Caller {
    fn note_answer(&mut self, step: &Step<'_, KademliaNode>, from: NodeId, named: &[Contact], call: CallId) -> Option<()> {
        let is_timely = self.calls.note_answer(step.options.rpc, call, step.at)?;
        let key = self.keys.remove(&call)?;
        let search = self.searches.get_mut(&key.0).filter(|search| search.calls.contains(&call))?;
        let peer = step.options.ids.contact(from);
        search.candidates.insert(distance(peer, key), (peer, if is_timely { Status::Answered } else { Status::AnsweredLate }));
        for contact in named.iter().filter(|_| is_timely) {
            search.candidates.entry(distance(*contact, key)).or_insert((*contact, Status::Named));
        }
        Some(())
    }
}

impl Invariant<KademliaNode> for Lookups {
    fn note(&mut self, step: &Step<'_, KademliaNode>, input: &Input<'_, KademliaNode>) {
        let (ids, caller) = (&step.options.ids, self.by_node.entry(step.node).or_default());
        match *input {
            Input::Restart { .. } => *caller = Caller { calls: caller.calls.abandoned(), ..Caller::default() },
            Input::Message(_, Message::FindNode { id, .. }) => self.question = Some(*id),
            Input::Message(from, Message::Nodes(named, call)) => _ = caller.note_answer(step, from, named, *call),
            Input::Request(_, request) => {
                let (own, key) = (ids.contact(step.node), ids.key(request.key));
                let search = caller.searches.entry(key.0).or_default();
                search.open_count += 1;
                search.is_shared |= search.open_count > 1;
                search.candidates.insert(distance(own, key), (own, Status::Answered));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, KademliaNode>, to: NodeId, message: &Message) -> Result<(), String> {
        let (options, peer) = (step.options, step.options.ids.contact(to));
        match *message {
            _ if !are_all_honest(step) => {}
            Message::FindNode { id, call } => {
                let caller = self.by_node.entry(step.node).or_default();
                if caller.calls.check_request(options.rpc, call, step.at)? == 1
                    && let Some(search) = caller.searches.get_mut(&id.0)
                {
                    search.candidates.insert(distance(peer, id), (peer, Status::Asked));
                    search.calls.insert(call);
                    caller.keys.insert(call, id);
                }
            }
            Message::Nodes(ref named, _) => {
                let key = self.question.take().ok_or("nobody has asked it")?;
                let is_sorted = named.is_sorted_by(|closer, farther| distance(*closer, key) < distance(*farther, key));
                if !is_sorted || named.len() > options.k as usize || named.contains(&peer) {
                    return Err(format!("an answer names up to {} third nodes, closest to {key:?} first", options.k));
                }
            }
            Message::Ping { .. } => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, KademliaNode>, reply: &Reply<'_, KademliaNode>) -> Result<(), String> {
        let (owner, key) = (step.options.ids.contact(reply.response.0), step.options.ids.key(reply.request.key));
        let searches = &mut self.by_node.entry(step.node).or_default().searches;
        let mut search = searches.remove(&key.0).ok_or("it has no open lookup of that key")?;
        search.open_count -= 1;
        if search.open_count > 0 {
            searches.insert(key.0, search);
            return Ok(());
        }
        if search.is_shared || !are_all_honest(step) {
            return Ok(());
        }
        for &(contact, status) in search.candidates.values() {
            match status {
                Status::Answered | Status::AnsweredLate if contact == owner => return Ok(()),
                _ if distance(contact, key) >= distance(owner, key) => break,
                Status::Named => return Err(format!("it has not asked {contact:?}, which is closer")),
                Status::Answered => return Err(format!("{contact:?} is closer, and has answered")),
                Status::Asked | Status::AnsweredLate => {}
            }
        }
        Err(format!("{owner:?} has not answered it"))
    }
}
