//! One member's list of all members. The list stores only its differences from the initial one, so a formed cluster needs memory in
//! proportion to its size, not to the square of it.

use super::Ctx;
use super::messages::{Claim, Status};
use crate::detection::Name;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Entry {
    pub(super) incarnation: u32,
    pub(super) status: Status,
    pub(super) changed_at: Nanos,
}

impl Entry {
    pub(super) const INITIAL: Entry = Entry { incarnation: 0, status: Status::Alive, changed_at: 0 };
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct MemberList {
    initial: NodeSet,
    /// The other members, in the order in which they became known.
    added: Vec<Name>,
    changed: ChunkMap<Name, Entry>,
    dead_count: u32,
}

impl MemberList {
    pub(super) fn formed(initial: NodeSet) -> MemberList {
        MemberList { initial, ..MemberList::default() }
    }

    pub(super) fn get(&self, member: Name) -> Option<Entry> {
        self.changed.get(&member).copied().or_else(|| member.is_first_among(&self.initial).then_some(Entry::INITIAL))
    }

    pub(super) fn set(&mut self, member: Name, entry: Entry) {
        match self.get(member) {
            Some(old) => self.dead_count -= u32::from(old.status == Status::Dead),
            None => self.added.push(member),
        }
        self.dead_count += u32::from(entry.status == Status::Dead);
        self.changed.insert(member, entry);
    }

    /// The number of members that are alive or suspected, including the owner of the list.
    pub(super) fn listed_count(&self) -> u32 {
        self.known_count() - self.dead_count
    }

    pub(super) fn has_dead(&self) -> bool {
        self.dead_count > 0
    }

    pub(super) fn knows_address(&self, address: NodeId) -> bool {
        let names = Name::first_at(address)..=Name { address, generation: u32::MAX };
        self.initial.contains(address) || self.changed.range(names).next().is_some()
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = (Name, Status)> {
        self.changed.iter().map(|(member, entry)| (*member, entry.status))
    }

    pub(super) fn to_claims(&self, author: NodeId) -> Vec<Claim> {
        let entries = (0..self.known_count()).map(|index| self.nth(index));
        entries.map(|(member, Entry { incarnation, status, .. })| Claim { member, incarnation, status, author }).collect()
    }

    /// Continues a pass over the list in random order, up to the next eligible member.
    pub(super) fn draw(
        &self,
        ctx: &mut Ctx<'_>,
        pass: &mut Shuffle,
        is_eligible: impl Fn(Name, Entry) -> bool,
    ) -> Option<(Name, Entry)> {
        let indices = std::iter::from_fn(|| pass.next(ctx, self.known_count()));
        indices.map(|index| self.nth(index)).find(|(member, entry)| is_eligible(*member, *entry))
    }

    /// Draws the addresses of up to `count` eligible members, except the node's own.
    pub(super) fn sample(&self, ctx: &mut Ctx<'_>, count: u32, is_eligible: impl Fn(Name, Entry) -> bool) -> Vec<NodeId> {
        let (mut pass, own) = (Shuffle::default(), ctx.node());
        let is_eligible = |member: Name, entry| member.address != own && is_eligible(member, entry);
        (0..count).map_while(|_| self.draw(ctx, &mut pass, is_eligible)).map(|(member, _)| member.address).collect()
    }

    fn known_count(&self) -> u32 {
        self.initial.len() as u32 + self.added.len() as u32
    }

    fn nth(&self, index: u32) -> (Name, Entry) {
        let added = || self.added[index as usize - self.initial.len() as usize];
        let member = self.initial.nth(index.into()).map_or_else(added, Name::first_at);
        (member, self.changed.get(&member).copied().unwrap_or(Entry::INITIAL))
    }
}

/// A Fisher-Yates shuffle that draws one index at a time, and stores only the displaced ones. The length may grow meanwhile.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Shuffle {
    drawn_count: u32,
    displaced: ChunkMap<u32, u32>,
}

impl Shuffle {
    fn next(&mut self, ctx: &mut Ctx<'_>, length: u32) -> Option<u32> {
        let front = self.drawn_count;
        if front == length {
            return None;
        }
        self.drawn_count += 1;
        let position = front + ctx.choose((length - front).into()) as u32;
        let front_index = self.displaced.remove(&front).unwrap_or(front);
        Some(if position == front { front_index } else { self.displaced.insert(position, front_index).unwrap_or(position) })
    }
}
