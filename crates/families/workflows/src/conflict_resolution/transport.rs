//! Sends messages once the log is durable, and repeats them until they are answered.

use super::Ctx;
use super::message::{Case, Message, Timer};
use super::object::Response;
use crate::backoff::Backoff;
use quorate::deadlines::TimerQueue;
use quorate::prelude::*;
use quorate::retransmission::Resends;

/// A newer message replaces an unanswered one with the same topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Topic {
    Request(OpId),
    Replica { key: u32, peer: NodeId },
    Case(Case),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Transport {
    pub outbox: Outbox<Message, Response>,
    unanswered: ChunkMap<Topic, (NodeId, Message, Backoff)>,
    resends: TimerQueue<Topic, Timer>,
    round_trips: Resends<Topic>,
}

impl Transport {
    pub(super) fn new() -> Transport {
        Transport {
            outbox: Outbox::default(),
            unanswered: ChunkMap::new(),
            resends: TimerQueue::new(Timer::Resend),
            round_trips: Resends::default(),
        }
    }

    pub(super) fn ask(&mut self, ctx: &mut Ctx<'_>, topic: Topic, to: NodeId, message: Message) {
        self.round_trips.forget(to, topic);
        self.unanswered.insert(topic, (to, message, Backoff::default()));
        self.send(ctx, topic);
    }

    pub(super) fn is_asking(&self, topic: Topic) -> bool {
        self.unanswered.contains_key(&topic)
    }

    /// Returns whether this is the first answer.
    pub(super) fn mark_answered(&mut self, ctx: &mut Ctx<'_>, topic: Topic) -> bool {
        self.resends.cancel(ctx, topic);
        let Some((to, ..)) = self.unanswered.remove(&topic) else { return false };
        self.round_trips.answered(ctx, to, topic);
        true
    }

    pub(super) fn request_count(&self) -> usize {
        self.unanswered.keys().filter(|topic| matches!(topic, Topic::Request(_))).count()
    }

    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let topic = self.resends.pop(ctx);
        self.round_trips.repeated(ctx, self.unanswered[&topic].0, topic, ctx.options().resend);
        self.send(ctx, topic);
    }

    fn send(&mut self, ctx: &mut Ctx<'_>, topic: Topic) {
        let (to, message, backoff) = self.unanswered.get_mut(&topic).expect("an answer cancels the timeout");
        match topic {
            // A request promises nothing, so it need not wait for the disk.
            Topic::Request(_) => ctx.send(*to, message.clone()),
            _ => self.outbox.send(ctx, *to, message.clone()),
        }
        let options = ctx.options();
        let wait = backoff.next_adaptive_wait(ctx, &mut self.round_trips, (*to, topic), options.resend, options.resend_doublings);
        self.resends.set(ctx, topic, wait);
    }
}
