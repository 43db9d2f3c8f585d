//! What a peer knows of the ratings of all peers, and of those who have equivocated.

use super::{Ctx, Fact};
use quorate::prelude::*;
use std::fmt;

/// The satisfaction of one peer with others. An honest peer signs one list for each version.
#[derive(Clone, PartialEq, Eq, Hash, Default, Wire)]
pub(crate) struct Ratings {
    pub(super) version: u64,
    pub(super) points: ChunkMap<NodeId, u64>,
}

impl fmt::Debug for Ratings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ratings").field("rates", &Vec::from_iter(self.points.keys())).field("version", &self.version).finish()
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Standing {
    Rates(Signed<Ratings>),
    /// Two lists with the same signer and version, which prove an equivocation to anyone.
    Banned(Signed<Ratings>, Signed<Ratings>),
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct View(ChunkMap<NodeId, Standing>);

impl View {
    pub(super) fn iter(&self) -> impl Iterator<Item = (NodeId, &Standing)> {
        self.0.iter().map(|(author, standing)| (*author, standing))
    }

    pub(super) fn get(&self, author: NodeId) -> Option<&Standing> {
        self.0.get(&author)
    }

    pub(super) fn is_banned(&self, peer: NodeId) -> bool {
        matches!(self.get(peer), Some(Standing::Banned(..)))
    }

    pub(super) fn set_own(&mut self, ratings: Signed<Ratings>) {
        self.0.insert(ratings.signer(), Standing::Rates(ratings));
    }

    pub(super) fn merge(&mut self, ctx: &mut Ctx<'_>, standings: Vec<Standing>) {
        for standing in standings {
            match standing {
                Standing::Rates(ratings) => self.learn(ctx, ratings),
                Standing::Banned(first, second) => self.examine(ctx, &first, second),
            }
        }
    }

    fn learn(&mut self, ctx: &mut Ctx<'_>, ratings: Signed<Ratings>) {
        let author = ratings.signer();
        match self.get(author) {
            Some(Standing::Rates(known)) if known.version >= ratings.version => self.examine(ctx, &known.clone(), ratings),
            Some(Standing::Banned(..)) => {}
            _ if author != ctx.node() && ctx.verify(&ratings) => _ = self.0.insert(author, Standing::Rates(ratings)),
            _ => {}
        }
    }

    /// Bans the signer if the two lists contradict each other.
    fn examine(&mut self, ctx: &mut Ctx<'_>, first: &Signed<Ratings>, second: Signed<Ratings>) {
        let (settings, peer) = (ctx.options(), first.signer());
        let is_conflict = *first != second && second.signer() == peer && second.version == first.version;
        let may_ban = settings.ban_equivocators && peer != ctx.node() && !settings.is_attacker(ctx.node());
        if is_conflict && may_ban && !self.is_banned(peer) && ctx.verify(first) && ctx.verify(&second) {
            ctx.fact(Fact::Banned { peer });
            self.0.insert(peer, Standing::Banned(first.clone(), second));
        }
    }
}
