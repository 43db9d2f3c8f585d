//! Dissemination: news travels with probes and in rounds of gossip, until each member has sent it often enough.

use super::messages::{Claim, Message, Status, Timer};
use super::{Ctx, Member};
use crate::detection::Name;
use quorate::prelude::*;
use std::cmp::Reverse;

/// The transmissions of a claim so far, and its serial number: the least sent goes first, and among those the newest.
type Priority = (u32, Reverse<u64>);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct NewsQueue {
    claims: ChunkMap<Priority, Claim>,
    /// The queue holds only the latest claim about each member.
    priorities: ChunkMap<Name, Priority>,
    serial_number: u64,
    is_timer_armed: bool,
}

impl NewsQueue {
    fn insert(&mut self, priority: Priority, claim: Claim) {
        if let Some(outdated) = self.priorities.insert(claim.member, priority) {
            self.claims.remove(&outdated);
        }
        self.claims.insert(priority, claim);
    }
}

impl Member {
    pub(super) fn spread(&mut self, ctx: &mut Ctx<'_>, claim: Claim) {
        let (options, queue) = (ctx.options(), &mut self.news);
        if options.retransmit_limit(self.list.listed_count()) == 0 {
            return;
        }
        queue.serial_number += 1;
        queue.insert((0, Reverse(queue.serial_number)), claim);
        // The timer rests while there is no news. A random delay stands for the phase of a timer that never rests.
        if !queue.is_timer_armed && options.gossip_interval > 0 {
            queue.is_timer_armed = true;
            ctx.set_timer_within(Timer::Gossip, 0, options.gossip_interval);
        }
    }

    /// Selects the news for one message, and counts the transmission.
    pub(super) fn take_news(&mut self, ctx: &Ctx<'_>) -> Vec<Claim> {
        let (options, queue) = (ctx.options(), &mut self.news);
        let Some((_, first)) = queue.claims.first_key_value() else { return Vec::new() };
        let capacity = options.udp_buffer_size / first.wire_len();
        let taken: Vec<_> = (0..capacity).map_while(|_| queue.claims.pop_first()).collect();
        let limit = options.retransmit_limit(self.list.listed_count());
        for &((transmissions, serial_number), claim) in &taken {
            if transmissions + 1 < limit {
                queue.insert((transmissions + 1, serial_number), claim);
            } else {
                queue.priorities.remove(&claim.member);
            }
        }
        taken.into_iter().map(|(_, claim)| claim).collect()
    }

    pub(super) fn gossip(&mut self, ctx: &mut Ctx<'_>) {
        let (options, now) = (ctx.options(), ctx.monotonic_clock());
        let recipients = self.list.sample(ctx, options.gossip_nodes, |_, entry| {
            entry.status != Status::Dead || now < entry.changed_at + options.gossip_to_the_dead_time
        });
        for recipient in recipients {
            let news = self.take_news(ctx);
            if !news.is_empty() {
                ctx.send(recipient, Message::Gossip { news });
            }
        }
        self.news.is_timer_armed = !self.news.claims.is_empty();
        if self.news.is_timer_armed {
            ctx.set_timer(Timer::Gossip, options.gossip_interval);
        }
    }
}
