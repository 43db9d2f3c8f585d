//! The nodes that keep shares, and the attackers among them.

use super::options::Attack;
use super::shamir::interpolate;
use super::{Bytes, Ctx, Dealing, Fact, Message, Mistake, Record, Share};
use crate::requests::Response;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Holder {
    pub(super) shares: ChunkMap<Dealing, Signed<Share>>,
    /// The shares that attackers have leaked to the last node.
    pooled: ChunkMap<Dealing, Vec<(u8, Vec<u8>)>>,
}

impl Holder {
    pub(super) fn store(&mut self, ctx: &mut Ctx<'_>, outbox: &mut Outbox<Message, Response>, share: Signed<Share>) {
        let (settings, dealing) = (ctx.options(), share.dealing);
        if self.shares.insert(dealing, share.clone()).is_none() {
            if settings.is_attacker(ctx.node()) && settings.attack == Attack::Pool {
                ctx.send(NodeId(ctx.nodes() - 1), Message::Leak(share.clone()));
            }
            outbox.append(ctx, Record::Share(share));
        }
        if settings.mistake == Some(Mistake::AcknowledgesBeforeSync) {
            return ctx.send(dealing.owner, Message::Stored(dealing));
        }
        outbox.send(ctx, dealing.owner, Message::Stored(dealing));
    }

    /// A share goes only to its owner, whoever asks for it.
    pub(super) fn hand_back(&self, ctx: &mut Ctx<'_>, dealing: Dealing) {
        let Some(mut share) = self.shares.get(&dealing).cloned() else { return };
        if ctx.options().is_attacker(ctx.node()) && ctx.options().attack == Attack::Falsify {
            let y = Bytes(share.y.0.iter().map(|byte| byte.wrapping_add(1)).collect());
            share = ctx.sign(Share { y, ..*share });
        }
        ctx.send(dealing.owner, Message::Share(share));
    }

    /// Interpolates once all attackers, or enough of them, have leaked their shares.
    pub(super) fn pool(&mut self, ctx: &mut Ctx<'_>, share: &Share) {
        let (settings, points) = (ctx.options(), self.pooled.entry(share.dealing).or_default());
        if points.iter().any(|(x, _)| *x == share.x) {
            return;
        }
        points.push(share.to_point());
        if points.len() == settings.attackers.min(settings.threshold) as usize {
            ctx.fact(Fact::Guessed { dealing: share.dealing, key: Bytes(interpolate(points, settings.key_bytes as usize)) });
        }
    }
}
