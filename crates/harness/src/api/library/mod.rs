//! Runs a library that takes bytes and timers, and gives bytes and timers, as a protocol.
//!
//! ```
//! # use quorate_harness as quorate;
//! use quorate::library::{Io, Library};
//! use quorate::prelude::{NodeId, Protocol};
//! use std::time::Duration;
//!
//! /// Each node passes the largest value that it knows around a ring.
//! struct Largest(u64);
//!
//! impl Library for Largest {
//!     const NAME: &'static str = "largest";
//!     type Timer = &'static str;
//!
//!     fn start(io: &mut Io<'_, '_, Self>) -> Self {
//!         io.set_timer("round", Duration::from_millis(100));
//!         Largest(io.node().0.into())
//!     }
//!
//!     fn receive(&mut self, _: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
//!         self.0 = self.0.max(u64::from_le_bytes(bytes.try_into().unwrap()));
//!     }
//!
//!     fn timer(&mut self, io: &mut Io<'_, '_, Self>, timer: &'static str) {
//!         io.send(NodeId((io.node().0 + 1) % io.nodes()), &self.0.to_le_bytes());
//!         io.set_timer(timer, Duration::from_millis(100));
//!     }
//!
//!     fn state(&self) -> impl std::fmt::Debug {
//!         self.0
//!     }
//! }
//!
//! const PROTOCOL: Protocol = Protocol::of_library::<Largest>();
//! # assert_eq!(PROTOCOL.name, "largest");
//! ```

mod actor;
mod connections;

use crate::declare::registry::Protocol;
use crate::jobs::options::{Field, Values};
use actor::{Adapter, Packet, Runtime};
use quorate_engine::{Context, NodeId};
use std::fmt::Debug;
use std::time::Duration;

/// One node of a library. It must take time and randomness only from [`Io`]. A crash drops the node with all its timers and connections.
pub trait Library: Sized + 'static {
    /// The name in scenario files: `[protocol.NAME]`.
    const NAME: &'static str;
    /// The options that a scenario can set. [`Io::options`] has their values.
    const OPTIONS: &'static [Field] = &[];

    /// Whatever the library wants back when a timer fires.
    type Timer: 'static;

    /// Creates the node, at the start of the run and after each crash.
    fn start(io: &mut Io<'_, '_, Self>) -> Self;

    /// Handles the bytes of one [`Io::send`] or [`Io::send_reliably`].
    fn receive(&mut self, io: &mut Io<'_, '_, Self>, from: NodeId, bytes: &[u8]);

    /// Handles a timer of [`Io::set_timer`].
    fn timer(&mut self, io: &mut Io<'_, '_, Self>, timer: Self::Timer);

    /// The replicated state, on which all live nodes must come to agree. Two states are equal if their `Debug` texts are, so sort
    /// what has no order of its own. This is called after every event.
    fn state(&self) -> impl Debug;

    /// Applies an update of the workload, whose `value` is unique in the run. Returns `false` to refuse it, as the default does.
    fn update(&mut self, _io: &mut Io<'_, '_, Self>, _key: u32, _value: u64) -> bool {
        false
    }

    /// The values of the updates that the state includes, or has overwritten. With these, `propagation.*` follows each update.
    /// Otherwise it has a value only if few updates overlap. This is called whenever the state has changed.
    fn held_updates(&self) -> impl IntoIterator<Item = u64> {
        []
    }

    /// Handles the loss of the connection of [`Io::send_reliably`]: it has timed out here, or `peer` has turned out to have lost its
    /// end. The last messages in both directions may be lost. The next message opens a new connection.
    fn connection_lost(&mut self, _io: &mut Io<'_, '_, Self>, _peer: NodeId) {}

    /// How long a connection waits for an acknowledgement before it is lost. The default is 30 s.
    fn connection_timeout(&self) -> Duration {
        Duration::from_secs(30)
    }
}

/// A node's network, timers, clock and randomness.
pub struct Io<'h, 'c, L: Library> {
    ctx: &'h mut Context<'c, Adapter<L>>,
    runtime: &'h mut Runtime<L>,
}

impl<L: Library> Io<'_, '_, L> {
    /// This node. Nodes are numbered from 0.
    pub fn node(&self) -> NodeId {
        self.ctx.node()
    }

    /// The number of nodes.
    pub fn nodes(&self) -> u32 {
        self.ctx.nodes()
    }

    /// How often this node has restarted.
    pub fn restarts(&self) -> u32 {
        self.ctx.restarts()
    }

    /// The values of [`Library::OPTIONS`].
    pub fn options(&self) -> &Values {
        &self.ctx.options().0
    }

    /// The node's monotonic clock.
    pub fn now(&mut self) -> Duration {
        Duration::from_nanos(self.ctx.monotonic_clock())
    }

    /// A random number that the seed of the run determines. Use it to seed the library's generator.
    pub fn random(&mut self) -> u64 {
        self.ctx.choose(u64::MAX)
    }

    /// Sends one datagram, which the network may delay, lose or duplicate.
    pub fn send(&mut self, to: NodeId, bytes: &[u8]) {
        self.ctx.send(to, Packet::Datagram(bytes.into()));
    }

    /// Sends one message over a connection, as with TCP or QUIC. Messages arrive once and in order, until
    /// [`Library::connection_lost`]. Opening a connection takes a round trip.
    pub fn send_reliably(&mut self, to: NodeId, bytes: &[u8]) {
        self.runtime.with_connection(self.ctx, to, |connection, ctx| connection.send(ctx, bytes));
    }

    /// Passes `timer` to [`Library::timer`] after the delay. Any number of timers may be pending.
    pub fn set_timer(&mut self, timer: L::Timer, delay: Duration) {
        self.runtime.set_timer(self.ctx, timer, delay);
    }
}

impl Protocol {
    /// Builds the registry entry of a library. It has the check `converges`, and cannot be explored.
    pub const fn of_library<L: Library>() -> Protocol {
        Protocol::on_shared_engine::<Adapter<L>>()
    }
}
