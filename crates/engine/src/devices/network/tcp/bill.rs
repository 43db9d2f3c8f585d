//! Splits the time that a message spends in its connection by cause, for the wait graph.

use crate::base::time::{Nanos, Time};

/// How long a connection has waited for each cause. A message is charged the difference between two readings.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct WaitClocks {
    pub(crate) handshake: Nanos,
    /// Bytes waited for an acknowledgement, although the connection had nothing in the sender's queues.
    pub(crate) window: Nanos,
    /// Some bytes were lost, and not yet sent again.
    pub(crate) repair: Nanos,
}

/// The parts of a message's latency. What they leave, the message has waited at the receiver for earlier ones.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Bill {
    written_at: Time,
    clocks_at_write: WaitClocks,
    pub(crate) waits: WaitClocks,
    /// Behind other bytes, of any connection.
    pub(crate) queue: Nanos,
    pub(crate) transmission: Nanos,
    pub(crate) flight: Nanos,
    pub(crate) reception: Nanos,
}

impl Bill {
    pub(super) fn new(now: Time, clocks: WaitClocks) -> Bill {
        Bill { written_at: now, clocks_at_write: clocks, ..Bill::default() }
    }

    /// Splits the time until the message is complete at `arrival`. `clocks` were read when the completing flight was sent. Each
    /// cause gets at most what those before it leave, because a connection also waits while it transmits.
    pub(super) fn settle(&mut self, arrival: Time, flight: Nanos, (transmission, reception): (Nanos, Nanos), clocks: WaitClocks) {
        let mut left = arrival.since(self.written_at);
        let mut charge = |time: Nanos| {
            let charged = time.min(left);
            left -= charged;
            charged
        };
        self.flight = charge(flight);
        self.transmission = charge(transmission);
        self.reception = charge(reception);
        self.waits = WaitClocks {
            handshake: charge(clocks.handshake.saturating_sub(self.clocks_at_write.handshake)),
            repair: charge(clocks.repair.saturating_sub(self.clocks_at_write.repair)),
            window: charge(clocks.window.saturating_sub(self.clocks_at_write.window)),
        };
        self.queue = left;
    }

    /// Charges all time until `now` to the waits of the connection, for a message that never arrives.
    pub(super) fn abandon(&mut self, now: Time, clocks: WaitClocks) {
        self.settle(now, 0, (0, 0), clocks);
    }
}
