//! The contacts from which a peer pulls ratings, and its defence against an eclipse.
//!
//! The table behaves like one bucket of Kademlia: it takes the nodes that it hears from first, and keeps them. Attackers that
//! hold all places can hide the honest peers, but cannot invent the beacons of the pre-trusted ones.

use super::{Ctx, Fact, Message, Mistake};
use quorate::prelude::*;

/// A sign of life. Its number grows, also across restarts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) struct Beacon(pub(super) u64);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Table {
    pub(super) contacts: Vec<NodeId>,
    pinged: ChunkSet<NodeId>,
    pull_count: u64,
    pub(super) beacons: ChunkMap<NodeId, Signed<Beacon>>,
    /// Intervals since the last new beacon of another peer.
    silent_count: u32,
    has_suspected: bool,
}

impl Table {
    /// Pings as many distinct random addresses as there are free places.
    pub(super) fn fill(&mut self, ctx: &mut Ctx<'_>) {
        let mut taken: Vec<NodeId> = self.contacts.iter().copied().chain([ctx.node()]).collect();
        for _ in self.contacts.len()..ctx.options().contacts as usize {
            taken.compact_sort();
            let rank = ctx.choose(u64::from(ctx.nodes()) - taken.len() as u64) as u32;
            let address = NodeId(taken.iter().fold(rank, |address, taken| address + u32::from(taken.0 <= address)));
            taken.push(address);
            self.pinged.insert(address);
            ctx.send(address, Message::Ping);
        }
    }

    pub(super) fn handle_ping(&mut self, ctx: &mut Ctx<'_>, from: NodeId) {
        if ctx.options().learn_from_pings && !self.has_suspected {
            self.add(ctx, from);
        }
    }

    pub(super) fn handle_pong(&mut self, ctx: &mut Ctx<'_>, from: NodeId) {
        if self.pinged.remove(&from) {
            self.add(ctx, from);
        }
    }

    fn add(&mut self, ctx: &mut Ctx<'_>, contact: NodeId) {
        let capacity = ctx.options().contacts as usize;
        if self.contacts.len() < capacity && !self.contacts.contains(&contact) {
            self.contacts.push(contact);
            if self.contacts.len() == capacity {
                ctx.fact(Fact::Connected { contacts: self.contacts.clone() });
            }
        }
    }

    /// The contacts take turns, so one honest contact is enough.
    pub(super) fn next_contact(&mut self) -> Option<NodeId> {
        self.pull_count += 1;
        Some(self.contacts[self.pull_count.checked_rem(self.contacts.len() as u64)? as usize])
    }

    pub(super) fn note_beacon(&mut self, ctx: &mut Ctx<'_>, beacon: Signed<Beacon>) {
        let (settings, signer) = (ctx.options(), beacon.signer());
        let is_trusted = settings.is_pre_trusted(signer) || settings.mistake == Some(Mistake::TrustsAnyBeacon);
        let is_new = signer != ctx.node() && self.beacons.get(&signer).is_none_or(|known| known.0 < beacon.0);
        if is_trusted && is_new && ctx.verify(&beacon) {
            self.beacons.insert(signer, beacon);
            self.silent_count = 0;
        }
    }

    /// Counts an interval. After a long silence the peer drops all contacts, and from then on takes only those that it has drawn.
    pub(super) fn watch(&mut self, ctx: &mut Ctx<'_>) {
        let settings = ctx.options();
        if !settings.can_detect_eclipse(ctx.node()) {
            return;
        }
        self.silent_count += 1;
        if self.silent_count > settings.suspect_rounds * settings.contacts {
            ctx.fact(Fact::Suspected);
            *self = Table { beacons: std::mem::take(&mut self.beacons), has_suspected: true, ..Table::default() };
        }
    }
}
