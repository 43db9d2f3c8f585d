//! The reliable connections of a [`Library`](super::Library): at most one between two nodes, in both directions.
//!
//! Each end has a *generation*: the true time at which it created its state, which stands in for TCP's initial sequence number.
//! An end adopts a peer's later generation, and answers an earlier one with its own. That answer completes a handshake, or resets a
//! connection that this end has lost. Data flow only after both ends have the same generation, so no message is delivered twice.

use super::actor::Packet;
use crate::blocks::retransmission::Resends;
use quorate_engine::collections::ChunkMap;
use quorate_engine::{Actor, Context, Nanos, NodeId};
use std::mem::replace;
use std::rc::Rc;

/// The shortest retransmission timeout, as in Linux's TCP.
pub(super) const RESEND_INTERVAL: Nanos = 200_000_000;

/// One end of a connection. Messages are numbered from 1, and the empty message 0 opens the connection.
pub(super) struct Connection {
    peer: NodeId,
    generation: Nanos,
    is_established: bool,
    sent: u64,
    unacknowledged: ChunkMap<u64, Rc<[u8]>>,
    /// Highest number received without a gap.
    received: u64,
    unread: ChunkMap<u64, Rc<[u8]>>,
    resends: Resends<u64>,
    /// The time for which no acknowledgement has made progress, in whole intervals.
    waited: Nanos,
}

impl Connection {
    pub(super) fn new(peer: NodeId, generation: Nanos) -> Connection {
        let (unacknowledged, unread, resends) = (ChunkMap::new(), ChunkMap::new(), Resends::adaptive());
        Connection { peer, generation, is_established: false, sent: 0, unacknowledged, received: 0, unread, resends, waited: 0 }
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.unacknowledged.is_empty()
    }

    pub(super) fn send(&mut self, ctx: &mut Context<'_, impl Actor<Message = Packet>>, bytes: &[u8]) {
        self.sent += 1;
        self.unacknowledged.insert(self.sent, bytes.into());
        if self.is_established || self.sent == 1 {
            self.transmit(ctx, if self.is_established { self.sent } else { 0 });
        }
    }

    fn transmit(&mut self, ctx: &mut Context<'_, impl Actor<Message = Packet>>, number: u64) {
        self.resends.sent(ctx, self.peer, number, RESEND_INTERVAL);
        let bytes = self.unacknowledged.get(&number).cloned().unwrap_or_default();
        ctx.send(self.peer, Packet::Segment { generation: self.generation, number, bytes });
    }

    /// Handles a segment, or an acknowledgement if `bytes` is `None`. Returns whether the peer has lost the previous connection.
    pub(super) fn receive(
        &mut self,
        ctx: &mut Context<'_, impl Actor<Message = Packet>>,
        generation: Nanos,
        number: u64,
        bytes: Option<Rc<[u8]>>,
    ) -> bool {
        let is_reset = generation > self.generation && self.is_established && self.sent + self.received > 0;
        if generation > self.generation && self.is_established {
            *self = Connection::new(self.peer, generation);
        }
        self.generation = self.generation.max(generation);
        let is_current = generation == self.generation;
        if is_current && !replace(&mut self.is_established, true) {
            self.resends.answered(ctx, self.peer, 0);
            (1..=self.sent).for_each(|number| self.transmit(ctx, number));
        }
        match bytes {
            None if is_current => {
                self.resends.answered_upto(ctx, self.peer, number);
                while self.unacknowledged.first_key_value().is_some_and(|(first, _)| *first <= number) {
                    self.unacknowledged.pop_first();
                    self.waited = 0;
                }
                return is_reset;
            }
            Some(bytes) if is_current && number > self.received => drop(self.unread.insert(number, bytes)),
            _ => {}
        }
        while self.unread.contains_key(&(self.received + 1)) {
            self.received += 1;
        }
        ctx.send(self.peer, Packet::Ack { generation: self.generation, number: self.received });
        is_reset
    }

    /// The next message in order, if it has arrived.
    pub(super) fn read(&mut self) -> Option<Rc<[u8]>> {
        self.unread.first_key_value().filter(|(number, _)| **number <= self.received)?;
        self.unread.pop_first().map(|(_, bytes)| bytes)
    }

    /// Retransmits what is overdue, after each interval of waiting. Returns whether the connection has timed out instead.
    pub(super) fn tick(&mut self, ctx: &mut Context<'_, impl Actor<Message = Packet>>, timeout: Nanos) -> bool {
        self.waited += RESEND_INTERVAL;
        if self.waited >= timeout {
            *self = Connection::new(self.peer, ctx.true_time().0);
            return true;
        }
        let first = self.sent + 1 - self.unacknowledged.len() as u64;
        for number in if self.is_established { first..=self.sent } else { 0..=0 } {
            if self.resends.try_resend(ctx, self.peer, number, RESEND_INTERVAL) {
                ctx.repeating(|ctx| self.transmit(ctx, number));
            }
        }
        false
    }
}
