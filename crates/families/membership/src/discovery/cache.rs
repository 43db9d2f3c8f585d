//! The announcements that a node has heard.

use super::{Ctx, Mistake};
use quorate::prelude::*;
use quorate_engine::time::format_duration;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Wire)]
pub(crate) struct Announcement {
    pub(super) service: u32,
    pub(super) instance: NodeId,
    /// Grows with each announcement of the instance, even across restarts.
    pub(super) version: u64,
    /// The remaining time to live. Unlike a deadline, it needs no synchronised clocks.
    pub(super) ttl: Nanos,
}

impl fmt::Debug for Announcement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Announcement {{ instance: {:?}, ttl: {} }}", self.instance, format_duration(self.ttl))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Entry {
    version: u64,
    /// On the node's own clock, in ns.
    pub(super) expires_at: i64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Cache {
    /// By service and instance. An expired entry stays, so that a late copy of its announcement cannot revive it.
    pub(super) entries: ChunkMap<(u32, NodeId), Entry>,
}

fn now(ctx: &mut Ctx<'_>) -> i64 {
    if ctx.options().mistake == Some(Mistake::WallClockExpiry) { ctx.wall_clock() } else { ctx.monotonic_clock() as i64 }
}

impl Cache {
    pub(super) fn add(&mut self, ctx: &mut Ctx<'_>, Announcement { service, instance, version, ttl }: Announcement) {
        let now = now(ctx);
        let entry = self.entries.entry((service, instance)).or_insert(Entry { version: 0, expires_at: now });
        if ctx.options().mistake == Some(Mistake::RelayRenews) {
            *entry = Entry { version, expires_at: now + ctx.options().ttl as i64 };
        } else if version > entry.version {
            *entry = Entry { version, expires_at: now + ttl as i64 };
        }
    }

    pub(super) fn instances(&self, ctx: &mut Ctx<'_>, service: u32) -> Vec<NodeId> {
        let (now, entries) = (now(ctx), self.entries.range((service, NodeId(0))..=(service, NodeId(u32::MAX))));
        entries.filter(|(_, entry)| entry.expires_at > now).map(|((_, instance), _)| *instance).collect()
    }

    pub(super) fn announcements(&self, ctx: &mut Ctx<'_>) -> Vec<Announcement> {
        let now = now(ctx);
        let valid = self.entries.iter().filter(|(_, entry)| entry.expires_at > now);
        valid
            .map(|(&(service, instance), &Entry { version, expires_at })| Announcement {
                service,
                instance,
                version,
                ttl: expires_at.abs_diff(now),
            })
            .collect()
    }
}
