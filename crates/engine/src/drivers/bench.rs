//! A driver for scripted tests, such as those published with other implementations of a protocol. The caller decides which
//! messages arrive or are lost, which timers fire, when writes complete and which nodes crash. Handlers have the same effects as
//! in a normal run, but time does not advance.

use super::UntimedWorld;
use crate::base::chain::Chain;
use crate::base::id::{NodeId, OpId};
use crate::base::latency::Distribution;
use crate::base::link::LinkClass;
use crate::base::queue::Key;
use crate::base::time::SECOND;
use crate::base::timers::{Slots, Timer};
use crate::base::violation::Violation;
use crate::config::setup::{Setup, Workload};
use crate::protocol::actor::Actor;
use crate::world::schedule::Event;
use crate::world::{Envelope, NodeStatus};

/// A test bench: a cluster of replicas, with their disks, timers and messages in flight, that the caller steps by hand. A copy
/// judges no [invariants](crate::actions::Invariant).
#[derive(Clone)]
pub struct Bench<A: Actor> {
    world: UntimedWorld<A>,
}

/// A message that was sent, but not yet delivered or dropped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InFlight<M> {
    pub from: NodeId,
    /// The sender's sequence number for the message.
    pub number: u32,
    pub to: NodeId,
    pub message: M,
}

impl<A: Actor> Bench<A> {
    /// Starts one replica for each entry of `disks`, which lists the replica's initial durable records.
    pub fn new(options: &A::Options, disks: Vec<Vec<A::Record>>) -> Bench<A> {
        let latency = Distribution::Constant { ns: 0 };
        let setup = Setup { clients: 1, ..Setup::plain(1, disks.len() as u32, SECOND, latency) };
        let mut world = UntimedWorld::new(setup, options, Workload::from(Vec::new()));
        for (node, records) in (0..).map(NodeId).zip(disks) {
            world.set_initial_records(node, records);
        }
        world.start();
        Bench { world }
    }

    /// The state of a replica. A replica that is down has its initial state.
    pub fn replica(&self, node: NodeId) -> &A {
        &self.world.nodes[node.index()].actor
    }

    /// The messages in flight, ordered by sender and number.
    pub fn in_flight(&self) -> Vec<InFlight<A::Message>> {
        let messages = self.world.schedule.messages.iter();
        messages.map(|(&(from, number), sent)| InFlight { from, number, to: sent.to, message: sent.message.clone() }).collect()
    }

    /// Delivers a message in flight.
    ///
    /// # Panics
    /// If there is no such message in flight.
    pub fn deliver(&mut self, from: NodeId, number: u32) {
        let sent = self.world.schedule.messages.remove(&(from, number)).expect("the message to deliver is not in flight");
        self.world.deliver_sent(sent);
    }

    /// Drops a message in flight. Returns `false` if there is no such message.
    pub fn drop_message(&mut self, from: NodeId, number: u32) -> bool {
        self.world.schedule.messages.remove(&(from, number)).is_some()
    }

    /// Delivers a message that no replica has sent.
    pub fn inject(&mut self, from: NodeId, to: NodeId, message: A::Message) {
        let class = if from == to { LinkClass::LOCAL } else { LinkClass(0) };
        self.world.handle_arrival(
            Envelope { key: Key::new(0, from.0, u32::MAX), class, origin: from, message },
            to,
            Chain::EMPTY,
        );
    }

    pub fn is_armed(&self, node: NodeId, timer: A::Timer) -> bool {
        self.world.nodes[node.index()].timers.slots()[timer.index()].is_armed()
    }

    /// Fires a timer. Returns `false` and does nothing if the timer is not armed.
    pub fn fire_timer(&mut self, node: NodeId, timer: A::Timer) -> bool {
        let was_armed = self.is_armed(node, timer);
        if was_armed {
            self.world.handle_due_timer(node, timer.index() as u8);
        }
        was_armed
    }

    /// Completes a replica's oldest pending forced write (`fsync`). Returns `false` if no write is pending.
    pub fn complete_write(&mut self, node: NodeId) -> bool {
        self.run_first_event(|to, event| to == node && matches!(event, Event::Synced(..)))
    }

    /// Runs the next pending client event. Returns `false` if none is pending.
    pub fn run_client_event(&mut self) -> bool {
        self.run_first_event(|_, event| !matches!(event, Event::Synced(..)))
    }

    /// Runs the first pending event that `is_selected` accepts. Returns `false` if none matches.
    fn run_first_event(&mut self, is_selected: impl Fn(NodeId, Event) -> bool) -> bool {
        let events = &mut self.world.schedule.events;
        let Some(&(to, event)) = events.keys().find(|(to, event)| is_selected(*to, *event)) else { return false };
        let chain = events.remove(&(to, event)).unwrap_or(Chain::EMPTY);
        self.world.handle_event(to, chain, event);
        true
    }

    /// Sends a client's request to a replica. Redirects are followed with the next [`Bench::run_client_event`].
    pub fn send_request(&mut self, node: NodeId, request: A::Request) -> OpId {
        self.world.start_unplanned_operation(node, request)
    }

    /// Crashes a replica, discarding its unsynced records. Returns whether the replica was up.
    pub fn crash(&mut self, node: NodeId) -> bool {
        let was_up = self.world.crash(node);
        self.world.drop_pending_events(node);
        was_up
    }

    /// Restarts a replica from its durable records. Returns whether the replica was down.
    pub fn restart(&mut self, node: NodeId) -> bool {
        self.world.restart(node)
    }

    pub fn is_up(&self, node: NodeId) -> bool {
        self.world.nodes[node.index()].status == NodeStatus::Up
    }

    /// The facts (such as "elected") that replicas have reported so far. Includes only the facts retained for reports.
    pub fn facts(&self) -> impl Iterator<Item = (NodeId, &A::Fact)> {
        self.world.facts.iter().map(|(_, node, fact)| (*node, fact))
    }

    pub fn violations(&self) -> &[Violation] {
        &self.world.violations
    }
}
