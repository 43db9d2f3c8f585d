//! The 64-bit identifier space of nodes and keys.

use quorate::prelude::*;
use quorate_engine::fault::absent_at_start;
use quorate_engine::random::{StreamKey, mix};
use quorate_engine::setup::Setup;
use std::fmt;
use std::rc::Rc;

/// Keeps the hashes independent of the engine's random streams for the same seed.
const IDS_STREAM: u64 = u64::from_be_bytes(*b"dht-hash");
const NODE_HASH: u32 = 0;
const KEY_HASH: u32 = 1;
const FIRST_DRAW: u32 = 2;
const ADDRESS_MASK: u64 = u32::MAX as u64;

/// A point of the identifier space.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(crate) struct Key(pub(crate) u64);

impl Key {
    /// The position in thousandths of the space, as diagrams show it.
    pub(crate) fn permille(self) -> u64 {
        self.0 / (u64::MAX / 1_000 + 1)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.permille().fmt(f)
    }
}

/// A node's identifier. The high half is a hash, and the low half is the node's address, so identifiers never collide.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(crate) struct Contact(pub(crate) u64);

impl Contact {
    pub(crate) fn new(hash: u64, node: NodeId) -> Contact {
        Contact(hash & !ADDRESS_MASK | u64::from(node.0))
    }

    pub(crate) fn node(self) -> NodeId {
        NodeId(self.0 as u32)
    }

    pub(crate) fn key(self) -> Key {
        Key(self.0)
    }
}

impl fmt::Debug for Contact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node().fmt(f)
    }
}

/// The hash function of a run, and the nodes that form the network at time 0.
#[derive(Clone, Default, Debug)]
pub(crate) struct IdSpace {
    seeds: (u64, u64),
    /// Ascending. Nodes use this list only for their initial state and as bootstrap addresses.
    pub(crate) initial_members: Rc<[Contact]>,
}

impl IdSpace {
    pub(crate) fn new(setup: &Setup, participants: &NodeSet) -> IdSpace {
        let ids = IdSpace { seeds: (mix(setup.seed, IDS_STREAM), mix(IDS_STREAM, setup.seed)), ..IdSpace::default() };
        IdSpace { initial_members: ids.sorted(participants.without(&absent_at_start(&setup.faults)).iter()).into(), ..ids }
    }

    fn stream(&self) -> StreamKey {
        StreamKey::new(self.seeds.0, self.seeds.1)
    }

    pub(crate) fn contact(&self, node: NodeId) -> Contact {
        Contact::new(self.stream().draw(node.0, NODE_HASH), node)
    }

    pub(crate) fn key(&self, key: u32) -> Key {
        Key(self.stream().draw(key, KEY_HASH))
    }

    /// A repeatable random number below `bound`, for a node's initial state.
    pub(crate) fn draw(&self, node: NodeId, counter: usize, bound: usize) -> usize {
        self.stream().below(node.0, FIRST_DRAW + counter as u32, bound as u64) as usize
    }

    /// The sorted ids of all participants, including those that join late.
    pub(crate) fn all_members(&self, participants: &NodeSet) -> Rc<[Contact]> {
        if participants.len() == self.initial_members.len() as u64 {
            self.initial_members.clone()
        } else {
            self.sorted(participants.iter()).into()
        }
    }

    fn sorted(&self, nodes: impl Iterator<Item = NodeId>) -> Vec<Contact> {
        let mut contacts: Vec<Contact> = nodes.map(|node| self.contact(node)).collect();
        contacts.compact_sort();
        contacts
    }

    /// The node's index in [`IdSpace::initial_members`], unless it joins late or has restarted.
    pub(crate) fn initial_index<A: Actor>(&self, ctx: &Context<'_, A>) -> Option<usize> {
        self.initial_members.binary_search(&self.contact(ctx.node())).ok().filter(|_| ctx.restarts() == 0)
    }

    /// Draws another node through which to enter the network. Attempts alternate between the initial members, which are likely
    /// to be up, and all addresses, since the initial members may be gone.
    pub(crate) fn choose_bootstrap<A: Actor>(&self, ctx: &mut Context<'_, A>, attempt: u32) -> Option<Contact> {
        if attempt.is_multiple_of(2) && !self.initial_members.is_empty() {
            let member = self.initial_members[ctx.choose(self.initial_members.len() as u64) as usize];
            if member.node() != ctx.node() {
                return Some(member);
            }
        }
        let others = ctx.others();
        (!others.is_empty()).then(|| self.contact(others.get(ctx.choose(others.len().into()) as u32)))
    }
}
